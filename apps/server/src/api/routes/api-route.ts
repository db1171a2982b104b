import { applyDecorators, HttpCode, HttpStatus } from '@nestjs/common';
import {
  ApiAcceptedResponse,
  ApiBearerAuth,
  ApiOkResponse,
  ApiOperation,
  ApiResponse,
  getSchemaPath,
} from '@nestjs/swagger';
import { ERROR_TRAITS, type ErrorCode } from '@latchkey/contracts';
import type { LazyItems } from '../../json/json-chunks.js';
import type { Json, SchemaName } from '../responses/api-schemas.js';

type Route = {
  /** The method name in generated clients. Never rename one. */
  readonly id: string;
  readonly summary: string;
  readonly description?: string;
  /** The route's error codes, in addition to those that `openapi-document.ts` derives for every route. */
  readonly errors?: readonly ErrorCode[];
};

/** The dotted path of every field, down to a depth that ends recursive types. */
type Paths<Value, Depth extends readonly 0[] = []> = Depth['length'] extends 5
  ? never
  : Value extends readonly (infer Item)[] | LazyItems<infer Item>
    ? Paths<Item, Depth>
    : Value extends object
      ? { [Key in keyof Value & string]-?: Key | `${Key}.${Paths<Value[Key], [...Depth, 0]>}` }[keyof Value & string]
      : never;

type NoOtherPaths<Others> = [Others] extends [never] ? unknown : { readonly undescribedField: Others };

/** Compiles only on a handler that returns the schema's fields and no others. */
type HandlerDecorator<Body> = <Handler extends (...parameters: never[]) => Body | Promise<Body>>(
  target: object,
  method: string,
  descriptor: TypedPropertyDescriptor<Handler> &
    NoOtherPaths<Exclude<Paths<Awaited<ReturnType<Handler>>>, Paths<Body>>>,
) => void;

/** Describes a route that responds with JSON. With `isAccepted` its status is 202: the work goes on after the response. */
export function ApiRoute<Name extends SchemaName>(
  route: Route & { readonly response: Name; readonly isAccepted?: true },
): HandlerDecorator<Json<Name>> {
  const schema = { $ref: getSchemaPath(route.response) };
  if (route.isAccepted !== true) return describe(route, ApiOkResponse({ description: 'OK', schema }));
  const accepted = ApiAcceptedResponse({ description: 'Accepted', schema });
  return describe(route, applyDecorators(accepted, HttpCode(HttpStatus.ACCEPTED)));
}

/** Describes a route that streams server-sent events, whose data is `events`. */
export function ApiStreamRoute(route: Route & { readonly events: SchemaName }): MethodDecorator {
  // OpenAPI 3.0 cannot describe the items of a stream.
  const stream = { schema: { type: 'string' }, 'x-event-data': { $ref: getSchemaPath(route.events) } };
  const description = `Server-sent events whose data is a ${route.events}. The data of a final \`ended\` event is an ApiError.`;
  return describe(route, ApiOkResponse({ description, content: { 'text/event-stream': stream } }));
}

/** Describes a route that sends a file. */
export function ApiFileRoute(route: Route & { readonly mediaTypes: readonly string[] }): MethodDecorator {
  const content = Object.fromEntries(route.mediaTypes.map((type) => [type, { schema: schemaOfMedia(type) }]));
  return describe(route, ApiOkResponse({ description: 'OK', content }));
}

const describe = ({ id, summary, description, errors = [] }: Route, success: MethodDecorator): MethodDecorator =>
  applyDecorators(
    // Nest's default for POST is 201.
    HttpCode(HttpStatus.OK),
    ApiOperation({ operationId: id, summary, ...(description === undefined ? {} : { description }) }),
    ApiBearerAuth(),
    success,
    ...errors.map((code) => ApiResponse({ status: ERROR_TRAITS[code].httpStatus, description: code })),
  );

function schemaOfMedia(type: string): object {
  if (type === 'application/json') return { type: 'object', additionalProperties: true };
  return type.startsWith('text/') ? { type: 'string' } : { type: 'string', format: 'binary' };
}
