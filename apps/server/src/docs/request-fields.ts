import { componentUri } from './operations/operation.js';

const listOf = (id: string): object => ({ type: 'array', items: { $ref: componentUri(id) } });

/** Fields whose contents the node service validates, so that their DTO says only "a list" or "an object". */
export const NESTED_FIELDS: Readonly<Record<string, object>> = {
  compare: listOf('TxnComparison'),
  success: listOf('TxnOperation'),
  failure: listOf('TxnOperation'),
  changes: listOf('SettingWrite'),
  grants: listOf('RoleGrant'),
  roles: { type: 'array', items: { type: 'string' } },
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
  'BrowseQueueQuery.name': 'The lock or election.',
  'ConfigDiffQuery.from': 'The earlier revision.',
  'ConfigDiffQuery.to': 'The later revision. Default: the current one.',
  'GetConfigQuery.revision': 'Reads the state at this revision.',
  'GetKeyQuery.revision': 'Reads the state at this revision.',
  'GrantLeaseBody.id': 'Default: chosen by the node.',
  'ListKeysQuery.revision': 'Reads the state at this revision.',
  'TransferLeadershipBody.to': 'Default: the voter with the longest log.',
  action: 'Only actions that start with this text, such as `token`.',
  author: 'Recorded in the history.',
  before: 'Only entries before this position, for the next page.',
  caller: 'Tells several holders under one lease apart.',
  comment: 'Recorded in the history.',
  consistency: 'Default: linearizable. A serializable read needs no leader and may be stale.',
  contentBase64: 'In place of `content`, for a file in any encoding.',
  documents: 'Selects documents of a file that has several.',
  dryRun: 'Returns the changes without applying them.',
  fileName: 'Its extension selects the format if `format` is absent.',
  folder: 'A path that ends with a slash. Default: the root, whose folders are the namespaces.',
  force: 'Proceeds even if no admin credential would remain.',
  format: 'The file format.',
  fromRevision: 'The first revision to send. Default: only future changes.',
  historyId: 'From /v1/status. Detects a cluster that was recreated or restored since.',
  holding: 'Fencing tokens of the locks that the caller keeps while it waits, for deadlock detection.',
  identity: 'The name of a user or service.',
  keysOnly: 'Omits the values.',
  lease: 'The id of a lease.',
  limit: 'The most entries to return.',
  lockDelayMs: 'Keeps the lock unavailable for this long if the lease expires while it is held.',
  mode: 'Default: semaphore if `permits` is given, otherwise exclusive.',
  namespaces: 'Separated by commas. For each key, the last namespace that has it wins.',
  offset: 'The entries to skip.',
  owner: 'Any JSON, shown when the lock is inspected.',
  path: 'The namespace and key, joined by a slash.',
  peerUrl: 'Where the other nodes reach the member.',
  permits: 'The size of the semaphore.',
  prefix: 'Only names that start with this text.',
  prune: 'Deletes the settings that the file lacks.',
  reveal: 'Returns secrets in plain text. Needs the reveal permission.',
  schema: 'A JSON Schema, or null to remove it.',
  search: 'Only names that contain this text, in any case.',
  secret: 'true encrypts the value. Replacing a secret with plain text takes an explicit false.',
  space: 'The kind of queue.',
  subject: 'The subject of a client certificate.',
  ttlMs: 'How long it stays valid. A renewal restarts that time for a lease.',
  waitMs: 'Default: 0, which fails with LOCK_HELD instead of waiting.',
  weight: 'The permits to take. Default: 1.',
};
