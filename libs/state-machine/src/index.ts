export {
  BASE_CLUSTER_VERSION,
  BEHAVIOURS,
  CURRENT_BEHAVIOUR,
  isBehaviour,
  type Behaviour,
} from './migrations/behaviour-flags.js';
export { needsOfCommand, versionOfCommand } from './command-table.js';
export { versionOfBatch, versionOfRows } from './cluster/required-version.js';
export { isCold, pastValueBytes } from './mvcc/cold-record.js';
export { BatchGroup, decodeEntry } from './codec/batch-group.js';
export { encodeCommandBatch } from './codec/command-batch-codec.js';
export { MalformedCommandBatch } from './codec/byte-source.js';
export { CorruptStateRows } from './rows/corrupt-state-rows.js';
export { signOfLaterBuild } from './rows/later-rows.js';
export type {
  Command,
  CommandBatch,
  CommandOrigin,
  Comparison,
  DeleteOperation,
  Operation,
  PutOperation,
  QueueSpace,
  RangeOperation,
  TransactionOperation,
  ValueCommand,
} from './commands.js';
export type { KeyEvent, LeaseChange, PastKeyEvent, PastRevisionEvents, QueueGrant, RevisionEvents } from './events.js';
export type { Key, LeaseId, Revision } from './ids.js';
export { isLeaseId, key, leaseId, revision } from './ids.js';
export type { StoredInstance } from './instances/instance.js';
export { StateInvariantViolation } from './invariant.js';
export type { KeyRange } from './mvcc/key-range.js';
export { contains, isSingleKey, prefixRange, rangeAfter, singleKey } from './mvcc/key-range.js';
export type { ColdKeyRecord, KeyRecord, PastRecord } from './mvcc/key-record.js';
export {
  MAX_IDEMPOTENCY_KEYS,
  MAX_IDEMPOTENCY_KEY_LENGTH,
  MAX_IDEMPOTENCY_OUTCOME_BYTES,
  MAX_KEY_BYTES,
  MAX_LEASES,
  MAX_LEASES_FOR_HOLDS,
  MAX_LEASE_TTL_MS,
  MAX_READ_BYTES,
  MAX_READ_RECORDS,
  MAX_SESSION_OUTCOMES,
  MAX_SESSION_OUTCOME_BYTES,
  MAX_TRANSACTION_DEPTH,
  MAX_TRANSACTION_OPERATIONS,
  MAX_TRANSACTION_TREE_OPERATIONS,
  MAX_VALUE_BYTES,
  MIN_LEASE_TTL_MS,
} from './limits.js';
export { AttachedKeys, NewClusterRows } from './checkpoint/new-cluster-rows.js';
export type {
  DeleteOutcome,
  OperationOutcome,
  Outcome,
  PutOutcome,
  QueueHolder,
  RangeOutcome,
  Refusal,
  RefusalCode,
  TransactionOutcome,
} from './outcomes.js';
export { clockRevision, MAX_CLOCK_DIFFERENCE_MS, MAX_CLOCK_REVISION } from './mvcc/clock-revision.js';
export { revisionOfRow } from './rows/version-rows.js';
export { raiseRevisions, RESTORE_REVISION_STEP } from './checkpoint/raise-revisions.js';
export { decodeMeta, metaRow, type StateMeta } from './rows/section-rows.js';
export type {
  ApplyResult,
  EntryMeta,
  LeaseInfo,
  PastRangeResult,
  QueueEntryInfo,
  RangeQuery,
  RangeResult,
  StateMachineOptions,
  StateReader,
} from './state-machine-api.js';
export { StateMachine } from './state-machine.js';
export { MAX_PAGE_BYTES, MAX_PAGE_ROWS } from './checkpoint/state-changes.js';
export type { StateRestore } from './checkpoint/state-restore.js';
export { recordOfRow, versionKey } from './rows/version-rows.js';
export { ROW_FORMAT, SECTIONS, type StateChanges, type StateRow, type StateRowChange } from './rows/state-rows.js';
export { CONFIG_PREFIX, type ConfigChangeCommand, type SchemaVerdict } from './config/command-types.js';
export { DEFAULT_KEPT_VERSIONS } from './config/config-history.js';
export { MAX_SCHEMAS, type StoredSchema } from './config/config-schemas.js';
export { settingValuesOf, type SettingValue } from './config/schema-guard.js';
export { valueOfHold } from './locks/hold.js';
export { DEFAULT_CALLER, type LockEnterCommand } from './locks/command-types.js';
export { queueKey, type QueueEntryId } from './locks/queue-key.js';
export { isSecretValue, overwrittenSecret, SECRET_MARKER } from './config/secret-values.js';
export {
  ADMIN_ROLE,
  CERTIFICATE_PREFIX,
  CLUSTER_IDENTITY,
  MAX_CREDENTIALS,
  MAX_GRANTS_PER_ROLE,
  FEW_LOGINS,
  MAX_ISSUER_KEYS_BYTES,
  RESERVED_LOGINS,
  MAX_LOGINS,
  MAX_LOGINS_PER_IDENTITY,
  MAX_LOGINS_PER_RULE,
  MAX_ROLES,
  TOKEN_PREFIX,
  tokenIdOf,
  type AuthCommand,
  type IssueCommand,
  type IssuerKeySet,
  type LoginCommand,
  type RoleCommand,
  type StoredCredential,
  type StoredGrant,
} from './auth/command-types.js';
export type { Actor, AuthReader } from './auth/auth-state.js';
export { ADMIN_ONLY, leaseNeed, meets, queueNeed, type Need } from './auth/needs.js';
export { isChangeCommand, type ChangeCommand } from './commands.js';
export type { Audience } from './rollouts/audience.js';
export { audienceFor, needsOfAudience } from './rollouts/audience-grants.js';
export { holds } from './apply/comparisons.js';
export { namespacePrefixOf } from './config/command-types.js';
export type { StartCommand } from './rollouts/command-types.js';
export {
  ChangedNames,
  folderOf,
  namesOf,
  namesOutsideFolder,
  rangesOfPath,
  type ReaderView,
} from './rollouts/reader-view.js';
export {
  MAX_READERS,
  MAX_READERS_PER_SESSION,
  maxReportUnits,
  unitsOfReport,
  type Reader,
} from './rollouts/readers.js';
export { AWAITED_STATES, hasAllAnswers, isCanary } from './rollouts/rollout.js';
export type { FleetFindings, Participant, Rollout, RolloutAbort } from './rollouts/rollout.js';
export {
  MAX_ROLLOUT_PARTS,
  MAX_RUNNING_ROLLOUTS,
  MAX_RUNNING_PLANS,
  MAX_PLANS_PER_NAMESPACE,
  runningWithId,
  type Candidate,
  type RunningRollout,
} from './rollouts/rollouts.js';
export { mayStillRead } from './rollouts/trust.js';
export { layerCandidates } from './rollouts/layer-candidates.js';
export {
  KEPT_SYNC_STEPS,
  NO_HEAD,
  type Claim,
  type StoredSyncStep,
  type PendingClaims,
  type Stamp,
  type SyncHead,
  type SyncRecord,
} from './sync/claims.js';
export { blocksSync } from './sync/blocked-claims.js';
export type { ClaimMark, SyncCommitCommand, SyncedNamespace, SyncPlanCommand } from './sync/command-types.js';
export {
  DROPPED_HASH_CHARACTERS,
  DROPPED_MARK,
  isSyncComment,
  pendingInComment,
  recordInComments,
  SYNC_MARK,
} from './migrations/comment-claims.js';
export { LeasePreview, PREVIEW_SECTIONS } from './preview/lease-preview.js';
export { QUEUE_PREFIXES } from './preview/queue-activity.js';
