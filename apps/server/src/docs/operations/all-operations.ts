import { BROWSE } from './browse.js';
import { CLUSTER, DOCUMENTATION } from './cluster.js';
import { NAMESPACES, SETTINGS_GROUP } from './configuration.js';
import { ELECTIONS, LEASES, LOCKS } from './coordination.js';
import { KEYS } from './keys.js';
import type { OperationGroup } from './operation.js';
import { ACCESS, SECRETS } from './security.js';

/** Kept apart from the controllers, where decorators would load Swagger at every start of a node. */
export const OPERATION_GROUPS: readonly OperationGroup[] = [
  SETTINGS_GROUP,
  NAMESPACES,
  LEASES,
  LOCKS,
  ELECTIONS,
  KEYS,
  BROWSE,
  CLUSTER,
  ACCESS,
  SECRETS,
  DOCUMENTATION,
];
