import type { LimitCase } from '../limit-case.js';
import { ACCESS_CASES } from './access.js';
import { CLUSTER_CASES } from './cluster.js';
import { CONFIG_WRITE_CASES } from './config-writes.js';
import { CONNECTION_CASES } from './connections.js';
import { FILE_CASES } from './files.js';
import { FRONT_WRITE_CASES } from './front-writes.js';
import { FRONT_CASES } from './fronts.js';
import { KV_WRITE_CASES } from './kv-writes.js';
import { LEASE_CASES } from './leases.js';
import { LOCK_CASES } from './locks.js';
import { READ_CASES } from './reads.js';
import { ROLLOUT_CASES } from './rollouts.js';
import { SCHEMA_CASES } from './schemas.js';
import { UPLOAD_CASES } from './uploads.js';
import { WATCH_CASES } from './watches.js';

export const LIMIT_CASES: readonly LimitCase[] = [
  ...FRONT_CASES,
  ...FRONT_WRITE_CASES,
  ...CONNECTION_CASES,
  ...UPLOAD_CASES,
  ...READ_CASES,
  ...KV_WRITE_CASES,
  ...LEASE_CASES,
  ...LOCK_CASES,
  ...WATCH_CASES,
  ...CONFIG_WRITE_CASES,
  ...ROLLOUT_CASES,
  ...ACCESS_CASES,
  ...CLUSTER_CASES,
  ...SCHEMA_CASES,
  ...FILE_CASES,
];
