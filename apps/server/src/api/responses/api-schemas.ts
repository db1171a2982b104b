import type * as z from 'zod';
import * as auth from './auth.schemas.js';
import * as cluster from './cluster.schemas.js';
import * as config from './config.schemas.js';
import * as browse from './browse.schemas.js';
import * as elections from './elections.schemas.js';
import * as instances from './instances.schemas.js';
import type { LazyItems } from '../../json/json-chunks.js';
import * as kv from './kv.schemas.js';
import * as leases from './leases.schemas.js';
import * as locks from './locks.schemas.js';
import * as problems from './problems.schemas.js';
import * as rollouts from './rollouts.schemas.js';
import { ApiError, Deleted, SettingWarning, Written } from './shared-schemas.js';

/**
 * The document's components, apart from the DTOs. The name of each export of a `*.schemas.ts` is a type name in generated
 * clients: never rename one. Routes import only types from here, so a node loads zod when the document is first requested.
 */
export const API_SCHEMAS = {
  ApiError,
  Deleted,
  SettingWarning,
  Written,
  ...auth,
  ...browse,
  ...cluster,
  ...config,
  ...elections,
  ...instances,
  ...kv,
  ...leases,
  ...locks,
  ...problems,
  ...rollouts,
};

export type SchemaName = keyof typeof API_SCHEMAS;

/** A value that is written as the JSON of this schema. */
export type Json<Name extends SchemaName> = Writable<z.output<(typeof API_SCHEMAS)[Name]>>;

type Writable<Value> = Value extends readonly (infer Item)[]
  ? readonly Writable<Item>[] | LazyItems<Writable<Item>>
  : Value extends object
    ? { readonly [Field in keyof Value]: Writable<Value[Field]> }
    : Value;
