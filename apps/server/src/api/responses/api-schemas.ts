import type { LazyItems } from '../../json/json-chunks.js';
import type { AuthSchemas } from './auth.schemas.js';
import type { BrowseSchemas } from './browse.schemas.js';
import type { ClusterSchemas } from './cluster.schemas.js';
import type { ConfigSchemas } from './config.schemas.js';
import type { KvSchemas } from './kv.schemas.js';
import type { LockSchemas } from './locks.schemas.js';
import type { RolloutSchemas } from './rollouts.schemas.js';
import type { SharedSchemas } from './shared.schemas.js';

/**
 * The components of the OpenAPI document, apart from the DTOs. Each name is a type name in generated clients: never rename one.
 *
 * `npm run docs:reference` derives their JSON Schemas from these types, and takes the comments as descriptions. A `number` is an
 * integer unless its field has the tag `@asType number`. The tags `@format` and `@pattern` describe a string, and
 * `@openEnum` lists its choices only in the description.
 */
export type ApiSchemas = SharedSchemas &
  AuthSchemas &
  BrowseSchemas &
  ClusterSchemas &
  ConfigSchemas &
  KvSchemas &
  LockSchemas &
  RolloutSchemas;

export type SchemaName = keyof ApiSchemas;

/** A value that is written as the JSON of this schema. */
export type Json<Name extends SchemaName> = Writable<ApiSchemas[Name]>;

type Writable<Value> = Value extends readonly (infer Item)[]
  ? readonly Writable<Item>[] | LazyItems<Writable<Item>>
  : Value extends object
    ? { readonly [Field in keyof Value]: Writable<Value[Field]> | (undefined extends Value[Field] ? undefined : never) }
    : Value;
