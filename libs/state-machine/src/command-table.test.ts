import { expect, it } from 'vitest';
import { COMMANDS } from './command-table.js';

/**
 * The tag of every command, by the cluster version that added it. Never edit a released version: its builds skip a
 * command that they cannot read, and diverge.
 */
const TAGS = {
  4: {
    put: 0,
    delete: 1,
    transaction: 3,
    leaseGrant: 4,
    leaseRevoke: 5,
    leaseExpire: 6,
    leaseCheckpoint: 7,
    leaseRenew: 8,
    queueEnter: 9,
    queueLeave: 10,
    queueEvict: 11,
    compact: 12,
  },
  5: {
    clusterUpdate: 24,
    lockEnter: 32,
    lockLeave: 33,
    configChange: 48,
    schemaChecked: 49,
    configSchema: 50,
    configPurge: 51,
    configRetention: 52,
    authIssue: 64,
    authRevoke: 65,
    authRole: 66,
    auditNote: 67,
  },
  6: {
    instanceRegister: 53,
    readerReport: 55,
    rolloutStart: 56,
    rolloutReport: 57,
    rolloutAdvance: 58,
    rolloutEnd: 59,
  },
  7: { checkStart: 60, rolloutAnswer: 61 },
  8: { syncCommit: 62, syncPlan: 63 },
  9: { revisionJump: 25, timedEnter: 34, timedEnd: 35, leaseRetime: 36, syncStep: 68 },
  10: { lockOverrun: 37, authLogin: 69, authIssuerKeys: 70 },
};

it('has exactly the recorded commands, with their tags and cluster versions', () => {
  const tags: Record<number, Record<string, number>> = {};
  for (const [type, { tag, since }] of Object.entries(COMMANDS)) (tags[since] ??= {})[type] = tag;
  expect(tags).toEqual(TAGS);
});
