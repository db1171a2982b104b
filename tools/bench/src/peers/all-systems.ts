import { etcdSystem } from './etcd-system.js';
import { embeddedSystem, latchkeySystem } from './latchkey-system.js';
import { leaseTableSystem } from './lease-table-system.js';
import { onePostgresSystem } from './one-postgres-system.js';
import { redlockSystem } from './redlock-system.js';
import type { System, SystemName } from './system.js';
import { zookeeperSystem } from './zookeeper-system.js';

export const ALL_SYSTEMS: Readonly<Record<SystemName, System>> = {
  latchkey: latchkeySystem,
  embedded: embeddedSystem,
  'one-postgres': onePostgresSystem,
  'lease-table': leaseTableSystem,
  etcd: etcdSystem,
  zookeeper: zookeeperSystem,
  redlock: redlockSystem,
};
