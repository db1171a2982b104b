import { parseRequest } from '@latchkey/contracts';
import { getMetadataStorage } from 'class-validator';
import * as config from '../../../../apps/server/src/features/config/config.dto.js';
import * as elections from '../../../../apps/server/src/features/elections/elections.dto.js';
import * as leases from '../../../../apps/server/src/features/leases/leases.dto.js';
import * as locks from '../../../../apps/server/src/features/locks/locks.dto.js';
import * as connection from '../../../../apps/server/src/transport/socket-io/connection.dto.js';
import type { Call } from './calls.js';

type Schema = {
  readonly $ref?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
} & Readonly<Partial<Record<'allOf' | 'oneOf' | 'anyOf', readonly Schema[]>>>;

type Route = {
  readonly parameters?: readonly { readonly in: string; readonly name: string }[];
  readonly requestBody?: { readonly content: Readonly<Record<string, { readonly schema: Schema }>> };
};

export type OpenApi = {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Route>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
};

/** Something that a call could say. `path` leads to an operation of a transaction, or to a write of a change. */
export type Option = {
  readonly place: 'header' | 'query' | 'field' | 'frame';
  readonly path: readonly string[];
  readonly name: string;
};

const NESTED_LISTS = new Set(['success', 'failure', 'changes']);
/** Every read takes these, so the OpenAPI document does not list them. */
const READ_HEADERS = ['if-match', 'if-none-match', 'accept'];

/** Of all events: the node's "unknown field" sorts out those of other events. */
const MESSAGE_FIELDS = new Set(
  Object.values({ ...config, ...connection, ...elections, ...leases, ...locks })
    .filter((each) => typeof each === 'function')
    .filter(({ name }) => name.endsWith('Message'))
    .flatMap((dto) =>
      getMetadataStorage()
        .getTargetValidationMetadatas(dto, '', true, false)
        .map(({ propertyName }) => propertyName),
    ),
);

/** What the call leaves out, by the product's own declarations: the OpenAPI document, the message classes and the wire's validation. */
export function optionsOf(call: Call, api: OpenApi): readonly Option[] {
  if (call.front === 'binary') return [{ place: 'frame', path: [], name: 'session' }, ...wireOptions(call.request)];
  if (call.front === 'socket.io') return absentFields(call.payload, [...MESSAGE_FIELDS], []);
  const [, methods] = Object.entries(api.paths).find(([path]) => call.id.endsWith(` ${bare(path)}`)) ?? [];
  const { parameters = [], requestBody } = methods?.[call.method.toLowerCase()] ?? {};
  const named = (place: string): string[] => parameters.filter((each) => each.in === place).map(({ name }) => name);
  const query = new URLSearchParams(call.path.split('?')[1]);
  const headers = [...named('header'), ...(call.method === 'GET' ? READ_HEADERS : [])];
  return [
    ...headers.map((name): Option => ({ place: 'header', path: [], name })),
    ...named('query').flatMap((name): Option[] => (query.has(name) ? [] : [{ place: 'query', path: [], name }])),
    ...bodyOptions(call.body ?? {}, requestBody?.content['application/json']?.schema ?? {}, api, []),
  ];
}

const bare = (path: string): string => path.replaceAll(/\{\w+\}/g, '{}');

const absentFields = (fields: object, names: readonly string[], path: readonly string[]): Option[] =>
  names.filter((name) => !(name in fields)).map((name) => ({ place: 'field', path, name }));

function bodyOptions(body: object, schema: Schema, api: OpenApi, path: readonly string[]): Option[] {
  const properties = propertiesOf(schema, api);
  return [
    ...absentFields(body, Object.keys(properties), path),
    ...Object.entries(body).flatMap(([name, list]) =>
      NESTED_LISTS.has(name) ? bodyOptions(list[0], properties[name]?.items ?? {}, api, [...path, name, '0']) : [],
    ),
  ];
}

function propertiesOf(schema: Schema, api: OpenApi): Readonly<Record<string, Schema>> {
  const { $ref, allOf = [], oneOf = [], anyOf = [], properties } = schema;
  const referred = api.components.schemas[$ref?.split('/').at(-1) ?? ''] ?? [];
  return Object.assign(
    {},
    properties,
    ...[referred, allOf, oneOf, anyOf].flat().map((part) => propertiesOf(part, api)),
  );
}

/** The absent fields that validation looks at. */
function wireOptions(request: object): Option[] {
  const options = new Map<string, Option>();
  const watched = (target: object, path: readonly string[]): object =>
    new Proxy(target, {
      get(_target, name): unknown {
        const value = Reflect.get(target, name);
        if (typeof name !== 'string') return value;
        if (value === undefined) options.set([...path, name].join(), { place: 'field', path, name });
        const isNested = NESTED_LISTS.has(name) || (Array.isArray(target) && typeof value === 'object');
        return isNested ? watched(value, [...path, name]) : value;
      },
    });
  parseRequest(watched(request, []), { maxValueBytes: 1_024 });
  return [...options.values()];
}
