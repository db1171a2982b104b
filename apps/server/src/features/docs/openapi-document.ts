import type { INestApplication } from '@nestjs/common';
import { DocumentBuilder, getSchemaPath, SwaggerModule, type OpenAPIObject } from '@nestjs/swagger';
import { ERROR_TRAITS, type ErrorCode } from '@latchkey/contracts';
import { VERSION } from '@latchkey/node-service';
import type { Steps } from '@latchkey/scheduler';
import RESPONSE_SCHEMAS from './response-schemas.json' with { type: 'json' };

type Operation = NonNullable<OpenAPIObject['paths'][string]['get']>;

const TAGS = {
  Settings: 'JSON values in namespaces, with their history.',
  Namespaces: 'Atomic changes, diffs, files and schemas of a whole namespace.',
  'Roll-outs': 'Running instances report which settings they use, and check and try a change before it is stored.',
  Leases: 'A lease expires unless it is renewed, and its locks and keys end with it.',
  Locks: 'Exclusive locks, read-write locks and semaphores, with fencing tokens.',
  Elections: 'One leader among the instances of an application.',
  Keys: 'The versioned key space on which settings and locks are built.',
  Browse:
    "Paged listings of what the caller may read. They come from one node's state, need no leader and may be stale.",
  Cluster: 'Health, membership and backups.',
  Access:
    'Tokens, roles, client certificates and the audit log. All but GET /v1/auth and the login need the admin permission.',
  Secrets: 'Rotation of the keys that encrypt secret settings.',
  Documentation: 'This document and its viewer.',
};
const METHODS = ['get', 'put', 'post', 'patch', 'delete'] as const;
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
const READ_PRECONDITIONS = [
  { name: 'if-match', description: 'Returns 412 unless the ETag is one of these.' },
  { name: 'if-none-match', description: 'Returns 304 if the ETag is one of these.' },
].map((header) => ({ ...header, in: 'header' as const, required: false, schema: { type: 'string' } }));
const ETAG = { ETag: { description: 'For If-Match and If-None-Match.', required: true, schema: { type: 'string' } } };
const RETRY_AFTER = { 'Retry-After': { description: 'Seconds to wait.', schema: { type: 'integer' } } };

/** Routes and DTOs describe themselves. This adds what the global guards, interceptors and filter do for every route. */
export function* buildOpenApiDocument(app: INestApplication): Steps<OpenAPIObject> {
  const builder = new DocumentBuilder()
    .setOpenAPIVersion('3.0.3')
    .setTitle('Latchkey')
    .setDescription(
      'Locks with fencing tokens, elections, leases and live configuration. Errors are {code, message, retry, details}. ' +
        'Keys and lock names may contain slashes. To pass any name unambiguously, put - in the path and the name in ?key= (locks and elections: ?name=).',
    )
    .setVersion(VERSION)
    .addServer('..', 'The node that serves this document')
    .addSecurity('bearer', {
      type: 'http',
      scheme: 'bearer',
      description: 'Required when authentication is on, unless the client presents a certificate.',
    });
  for (const [tag, description] of Object.entries(TAGS)) builder.addTag(tag, description);
  const document = SwaggerModule.createDocument(app, builder.build(), { autoTagControllers: false });
  for (const item of Object.values(document.paths))
    for (const method of METHODS) {
      yield;
      const operation = item[method];
      if (operation !== undefined) item[method] = withErrors(method === 'get' ? withEntityTag(operation) : operation);
    }
  const schemas = { ...document.components?.schemas, ...(RESPONSE_SCHEMAS as Record<string, object>) };
  return { ...document, components: { ...document.components, schemas } };
}

/** A read has an ETag unless it streams events or sends a file. */
function withEntityTag(operation: Operation): Operation {
  const ok = operation.responses[200];
  if (ok === undefined || '$ref' in ok || !('$ref' in (ok.content?.['application/json']?.schema ?? {})))
    return operation;
  const responses = { 200: { ...ok, headers: ETAG }, 304: { description: 'Not modified', headers: ETAG } };
  return {
    ...operation,
    parameters: [...(operation.parameters ?? []), ...READ_PRECONDITIONS],
    responses: { ...operation.responses, ...responses },
  };
}

/** One response for each status, whose description lists its error codes. */
function withErrors(operation: Operation): Operation {
  const { parameters = [], security = [] } = operation;
  // Swagger joins the descriptions of a status with blank lines.
  const own = Object.values(operation.responses)
    .flatMap((response) =>
      response !== undefined && 'description' in response ? response.description.split('\n\n') : [],
    )
    .filter((text): text is ErrorCode => text in ERROR_TRAITS);
  const codes = new Set([
    ...ANY_ROUTE,
    ...own,
    ...(security.every((scheme) => 'bearer' in scheme) ? PROTECTED_ROUTE : []),
    ...parameters.flatMap((parameter) => ('name' in parameter ? (ERROR_OF_PARAMETER[parameter.name] ?? []) : [])),
  ]);
  const content = { 'application/json': { schema: { $ref: getSchemaPath('ApiError') } } };
  const responses: Operation['responses'] = {
    ...operation.responses,
    default: { description: 'The request did not arrive in time (408), or its headers are too large (431).', content },
  };
  for (const code of codes) {
    const status = ERROR_TRAITS[code].httpStatus;
    const description = [...codes].filter((other) => ERROR_TRAITS[other].httpStatus === status).join(', ');
    responses[status] = { description, content, ...(code === 'TOO_MANY' ? { headers: RETRY_AFTER } : {}) };
  }
  return { ...operation, responses };
}
