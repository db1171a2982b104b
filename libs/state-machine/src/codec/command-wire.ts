import type { Command, Comparison, CommandOrigin, Operation, QueueSpace } from '../commands.js';

/** Numbers of the batch encoding. They stand in logs: never changed, never given twice. */
export const ORIGIN_TYPES = ['none', 'session', 'idempotencyKey'] as const satisfies readonly CommandOrigin['type'][];
/** In place of an origin type: a credential follows, and then the origin type. */
export const CREDENTIAL_TAG = 64;

export const COMMAND_TAGS = {
  put: 0,
  delete: 1,
  range: 2,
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
  // From here on, cluster version 5.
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
} as const satisfies Record<(Command | Operation)['type'], number>;

/** The inverse of `COMMAND_TAGS`; unused tags are holes. */
export const COMMAND_TYPES = namesByTag(COMMAND_TAGS);

export const QUEUE_SPACES = ['locks', 'elections'] as const satisfies readonly QueueSpace[];

export const COMPARISON_RESULTS = [
  'equal',
  'notEqual',
  'greater',
  'less',
] as const satisfies readonly Comparison['result'][];

export const COMPARISON_TARGETS = [
  'version',
  'createRevision',
  'modRevision',
  'value',
  'lease',
] as const satisfies readonly Comparison['target'][];

export const PUT_FLAGS = { lease: 1, expected: 2, wantPrevious: 4, keepValue: 8, keepLease: 16 } as const;
export const DELETE_FLAGS = { expected: 1, wantPrevious: 2 } as const;

/** How a range is written: a single key, the usual case, needs no second bound. */
export const RANGE_FORMS = { singleKey: 0, bounded: 1, unbounded: 2 } as const;

/** Nesting that a decoder follows before it gives up; more than `apply` takes, so that it is a refusal there. */
export const MAX_DECODED_DEPTH = 64;

function namesByTag<Name extends string>(tags: Readonly<Record<Name, number>>): readonly Name[] {
  const names: Name[] = [];
  for (const name in tags) names[tags[name]] = name;
  return names;
}
