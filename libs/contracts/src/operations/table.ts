import { CLUSTER_OPERATIONS } from './cluster.js';
import { CONFIG_OPERATIONS } from './config.js';
import { SYNC_OPERATIONS } from './config-sync.js';
import { INSTANCE_OPERATIONS } from './instances.js';
import { PROBLEM_OPERATIONS } from './problems.js';
import { KV_OPERATIONS } from './kv.js';
import { LEASE_OPERATIONS } from './leases.js';
import { LOCK_OPERATIONS } from './locks.js';
import { ROLLOUT_OPERATIONS } from './rollouts.js';

/** Every operation of the client wire. docs/internals/adding-an-operation.md has the steps for adding one. */
export const OPERATIONS: typeof KV_OPERATIONS &
  typeof INSTANCE_OPERATIONS &
  typeof PROBLEM_OPERATIONS &
  typeof LEASE_OPERATIONS &
  typeof LOCK_OPERATIONS &
  typeof CONFIG_OPERATIONS &
  typeof SYNC_OPERATIONS &
  typeof ROLLOUT_OPERATIONS &
  typeof CLUSTER_OPERATIONS = {
  ...KV_OPERATIONS,
  ...INSTANCE_OPERATIONS,
  ...PROBLEM_OPERATIONS,
  ...LEASE_OPERATIONS,
  ...LOCK_OPERATIONS,
  ...CONFIG_OPERATIONS,
  ...SYNC_OPERATIONS,
  ...ROLLOUT_OPERATIONS,
  ...CLUSTER_OPERATIONS,
};

type Table = typeof OPERATIONS;

export type OperationName = keyof Table;
export type KindOf<Name extends OperationName> = Table[Name]['kind'];
export type RequestOf<Name extends OperationName> = NonNullable<Table[Name]['types']>['request'];
export type ResultOf<Name extends OperationName> = NonNullable<Table[Name]['types']>['result'];

/** A request with the name of its operation, as it is on the wire. */
export type ClientRequest<Name extends OperationName = OperationName> = {
  readonly [Each in Name]: { readonly op: Each } & RequestOf<Each>;
}[Name];
export type ClientResult = ResultOf<OperationName>;
