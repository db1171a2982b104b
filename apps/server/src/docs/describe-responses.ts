import type { OpenAPIObject } from '@nestjs/swagger';
import * as z from 'zod';
import { ERROR_TRAITS, type ErrorCode } from '@latchkey/contracts';
import { COMPONENTS, componentUri, named, type Operation } from './operations/operation.js';
import { ApiError } from './operations/shared-schemas.js';

export type OperationObject = NonNullable<OpenAPIObject['paths'][string]['get']>;
type Responses = OperationObject['responses'];

const ANY_ROUTE: readonly ErrorCode[] = [
  'INVALID_ARGUMENT',
  'UNAUTHENTICATED',
  'TOO_LARGE',
  'TOO_MANY',
  'INTERNAL',
  'UNAVAILABLE',
  'OVERLOADED',
];
const PROTECTED_ROUTE: readonly ErrorCode[] = ['PERMISSION_DENIED', 'UPGRADE_REQUIRED', 'OUTCOME_UNKNOWN'];
const ERROR_OF_PARAMETER: Readonly<Record<string, ErrorCode>> = {
  'if-match': 'REVISION_MISMATCH',
  'idempotency-key': 'IDEMPOTENCY_KEY_REUSED',
  reveal: 'SECRET_UNAVAILABLE',
};
const ETAG = { ETag: { description: 'For If-Match and If-None-Match.', required: true, schema: { type: 'string' } } };
const RETRY_AFTER = { 'Retry-After': { description: 'Seconds to wait.', schema: { type: 'integer' } } };

export function successResponses(operation: Operation, hasEntityTag: boolean): Responses {
  if ('mediaTypes' in operation) {
    const content = Object.fromEntries(operation.mediaTypes.map((type) => [type, { schema: schemaOfMedia(type) }]));
    return { 200: { description: 'OK', content } };
  }
  if ('events' in operation) {
    // OpenAPI 3.0 cannot describe the items of a stream.
    const event = reference(operation.events, operation.id);
    const stream = { schema: { type: 'string' }, 'x-event-data': event };
    const description = `Server-sent events whose data is a ${COMPONENTS.get(operation.events)?.id}. The data of a final \`ended\` event is an ApiError.`;
    return { 200: { description, content: { 'text/event-stream': stream } } };
  }
  const ok = {
    description: 'OK',
    content: { 'application/json': { schema: reference(operation.response, operation.id) } },
  };
  return hasEntityTag
    ? { 200: { ...ok, headers: ETAG }, 304: { description: 'Not modified', headers: ETAG } }
    : { 200: ok };
}

/** One response for each status, whose description lists its error codes. */
export function errorResponses({ id, errors = [], isPublic }: Operation, parameterNames: readonly string[]): Responses {
  const codes = new Set([
    ...ANY_ROUTE,
    ...errors,
    ...(isPublic ? [] : PROTECTED_ROUTE),
    ...parameterNames.flatMap((name) => ERROR_OF_PARAMETER[name] ?? []),
  ]);
  const content = { 'application/json': { schema: reference(ApiError, id) } };
  const responses: Responses = {
    default: { description: 'The request did not arrive in time (408), or its headers are too large (431).', content },
  };
  for (const code of codes) {
    const status = ERROR_TRAITS[code].httpStatus;
    const description = [...codes].filter((other) => ERROR_TRAITS[other].httpStatus === status).join(', ');
    responses[status] ??= { description, content, ...(code === 'TOO_MANY' ? { headers: RETRY_AFTER } : {}) };
  }
  return responses;
}

/** Call after all responses are described. */
export function componentSchemas(): Record<string, object> {
  const { schemas } = z.toJSONSchema(COMPONENTS, {
    target: 'openapi-3.0',
    // Leaves objects open, so that a generated client accepts fields that a later release adds.
    io: 'input',
    uri: componentUri,
    override: ({ jsonSchema }) => {
      // In OpenAPI 3.0, `nullable` does not extend an enumeration.
      if (jsonSchema.nullable === true && jsonSchema.enum !== undefined)
        jsonSchema.enum = [...new Set([...jsonSchema.enum, null])];
      if (jsonSchema.type !== 'integer') return;
      // Without a format, generators for typed languages choose 32 bits.
      jsonSchema.format = 'int64';
      delete jsonSchema.minimum;
      delete jsonSchema.maximum;
    },
  });
  return Object.fromEntries(Object.entries(schemas).map(([id, { $id: _uri, ...schema }]) => [id, schema]));
}

/** A schema without a name of its own is named after its operation. */
function reference(schema: z.ZodType, operationId: string): { readonly $ref: string } {
  const id = COMPONENTS.get(schema)?.id ?? `${operationId.replace(/^./, (first) => first.toUpperCase())}Response`;
  named(id, schema);
  return { $ref: componentUri(id) };
}

function schemaOfMedia(type: string): object {
  if (type === 'application/json') return { type: 'object', additionalProperties: true };
  return type.startsWith('text/') ? { type: 'string' } : { type: 'string', format: 'binary' };
}
