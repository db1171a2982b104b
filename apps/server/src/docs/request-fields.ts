import { componentUri } from './operations/operation.js';

const listOf = (id: string): object => ({ type: 'array', items: { $ref: componentUri(id) } });

/** Fields whose contents the node service validates, so that their DTO says only "a list" or "an object". */
export const NESTED_FIELDS: Readonly<Record<string, object>> = {
  compare: listOf('TxnComparison'),
  success: listOf('TxnOperation'),
  failure: listOf('TxnOperation'),
  changes: listOf('SettingWrite'),
  ifLockHeld: { allOf: [{ $ref: componentUri('LockGuard') }] },
  documents: { type: 'array', items: { type: 'integer' } },
};

export const PATH_DESCRIPTIONS: Readonly<Record<string, string>> = {
  namespace: 'Any text without a slash.',
  key: 'Percent-encoded. May contain slashes.',
  name: 'Percent-encoded.',
  id: 'As returned when it was created or listed.',
  file: 'Such as `openapi.json`.',
};

/** Of query and body fields: by `Dto.field`, or by `field` where it means the same in every DTO. */
export const FIELD_DESCRIPTIONS: Readonly<Record<string, string>> = {
  'BrowseQueueQuery.name': 'The name of the lock or election.',
  'BrowseQueueQuery.space': 'The kind of queue.',
  'BrowseSettingQuery.path': '`<namespace>/<key>`',
  'ConfigDiffQuery.from': 'The earlier revision.',
  'ConfigDiffQuery.to': 'The later revision. Default: the current one.',
  'GetKeyQuery.revision': 'Reads the state at this revision.',
  'GrantLeaseBody.id': 'Default: chosen by the node.',
  'ListKeysQuery.revision': 'Reads the state at this revision.',
  'TransferLeadershipBody.to': 'Default: the voter with the longest log.',
  author: 'Recorded in the history.',
  before: 'Only entries before this position, for the next page.',
  caller: 'Tells several holders under one lease apart.',
  comment: 'Recorded in the history.',
  consistency: 'Default: linearizable. A serializable read needs no leader and may be stale.',
  contentBase64: 'In place of `content`, for a file in any encoding.',
  documents: 'Selects documents of a file that has several.',
  dryRun: 'Returns the changes without applying them.',
  fileName: 'Its extension selects the format if `format` is absent.',
  folder: 'A path that ends in a slash. Default: the root, whose folders are the namespaces.',
  format: 'The file format.',
  fromRevision: 'The first revision to send. Default: only future changes.',
  historyId: 'From /v1/status. Detects a cluster that was recreated or restored since.',
  holding: 'Fencing tokens of the locks that the caller keeps while it waits, for deadlock detection.',
  keysOnly: 'Omits the values.',
  lease: 'The id of a lease.',
  limit: 'The most entries to return.',
  lockDelayMs: 'Keeps the lock unavailable for this long if the lease expires while it is held.',
  mode: 'Default: semaphore if `permits` is given, otherwise exclusive.',
  namespaces: 'Separated by commas. For each key, the last namespace that has it wins.',
  offset: 'The number of matches to skip.',
  owner: 'Any JSON, shown when the lock is inspected.',
  peerUrl: 'Where the other nodes reach the member.',
  permits: 'The size of the semaphore.',
  prefix: 'Only names that start with this text.',
  prune: 'Deletes the settings that the file lacks.',
  schema: 'A JSON Schema, or null to remove it.',
  search: 'Only names that contain this text, in any case.',
  ttlMs: 'The lease expires this long after its last renewal.',
  waitMs: 'Default: 0, which fails with LOCK_HELD instead of waiting.',
  weight: 'The permits to take. Default: 1.',
};
