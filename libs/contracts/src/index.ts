export type { ErrorBody, ErrorCode, RetryClass } from './errors.js';
export { ERROR_TRAITS, errorBody } from './errors.js';
export {
  MAX_BLOCKERS,
  MAX_CHANGE_BYTES,
  MAX_CHANGE_KEYS,
  MAX_CLIENT_NAME_CHARACTERS,
  MAX_CONFIG_FILE_BYTES,
  MAX_HELD_TOKENS,
  MAX_IDEMPOTENCY_KEY_CHARACTERS,
  MAX_KEY_BYTES,
  MAX_LABELS,
  MAX_LABEL_VALUE_BYTES,
  MAX_COMMENT_BYTES,
  MAX_LAYERS,
  MAX_LEASE_TTL_MS,
  MAX_LISTED_INSTANCES,
  MAX_OWNER_CHARACTERS,
  MAX_QUEUE_NAME_BYTES,
  MAX_REVEALED_SECRETS,
  MAX_SYNC_FILES,
  MAX_SYNC_FOLDER_BYTES,
  MAX_SOURCE_BYTES,
  MAX_PLAN_TIMEOUT_MS,
  MIN_ROLLOUT_TIMEOUT_MS,
  MAX_TOKEN_TTL_MS,
  MAX_TXN_DEPTH,
  MAX_TXN_OPERATIONS,
  MAX_TXN_TREE_OPERATIONS,
  MAX_VALUE_BYTES,
  MAX_WAIT_MS,
  MIN_LEASE_TTL_MS,
} from './limits.js';
export type {
  ClientHandshake,
  NodeAnnouncement,
  ProtocolVersion,
  RequestFrame,
  ResponseFrame,
  WatchFrame,
} from './protocol.js';
export {
  CLIENT_EVENTS,
  CLIENT_SOCKET_PATH,
  MAX_FRAME_BYTES,
  MAX_PENDING_REQUESTS_PER_CONNECTION,
  MAX_REQUESTS_PER_FRAME,
  MAX_WATCHES_PER_CONNECTION,
  NODE_EVENT,
  PROTOCOL_VERSION,
  REQUESTS_EVENT,
  RESPONSES_EVENT,
  WATCH_EVENT,
} from './protocol.js';
export type {
  Consistency,
  WireHolder,
  WireLock,
  WireQueueEntry,
  WireRange,
  WireRecord,
  WireWaiter,
} from './records.js';
export type { OperationKind } from './operations/operation.js';
export { OPERATIONS } from './operations/table.js';
export type { ClientRequest, ClientResult, KindOf, OperationName, RequestOf, ResultOf } from './operations/table.js';
export type {
  DeleteRequest,
  DeleteResult,
  GetRequest,
  GetResult,
  HistoryRequest,
  HistoryResult,
  KV_OPERATIONS,
  PutRequest,
  PutResult,
  RangeRequest,
  RangeResult,
  TxnRequest,
  TxnResult,
  WireComparison,
  WireOperation,
  WireOperationResult,
} from './operations/kv.js';
export type { LEASE_OPERATIONS, LeaseResult } from './operations/leases.js';
export type { AcquireResult, Blocker, LockHold, LOCK_OPERATIONS, WireBlocker } from './operations/locks.js';
export { concealedPast, type WatchedRecord, type WatchMessage, type WatchRequest, type WireEvent } from './watch.js';
export { isLeaseIdText, isWellFormedText } from './validation/field-checks.js';
export { isNestedTooDeep, MAX_JSON_DEPTH } from './validation/json-depth.js';
export { InvalidRequest } from './validation/invalid-request.js';
export type { ParsedFrame } from './validation/parse-frame.js';
export { parseFrame } from './validation/parse-frame.js';
export { isOrderedWrite, type SentRequest } from './write-order.js';
export { parseRequest } from './validation/parse-request.js';
export type { RequestLimits } from './validation/request-limits.js';
export { findInexactNumber, isExactNumber } from './validation/exact-number.js';
export { CONFIG_FILE_FORMATS, CONFIG_FORMATS, ENV_NAMES } from './operations/config.js';
export type {
  ChangeContext,
  CONFIG_OPERATIONS,
  ConfigDiffResult,
  ConfigFileFormat,
  ConfigFormat,
  WireSettingWrite,
  EnvNames,
  RecordedChange,
  SchemaViolation,
  WireDifference,
} from './operations/config.js';
export type {
  HandEdit,
  HiddenSetting,
  LayerOverrides,
  JointAnswers,
  SyncContext,
  SyncFile,
  SYNC_OPERATIONS,
} from './operations/config-sync.js';
export type { LockMode } from './records.js';
export { hasLockKind, isTraceparent, LOCK_MODES } from './validation/check-locks.js';
export {
  SLOW_WRITE_MS,
  type CLUSTER_OPERATIONS,
  type ClusterHealthResult,
  type DiskLatency,
  type MemberHealth,
  type Member,
  type MembersResult,
  type NodeReport,
  type ProcessStatus,
  type StandbyStatus,
  type StatusResult,
  type TransferResult,
} from './operations/cluster.js';
export type {
  AuditEntry,
  AuditFilter,
  AuditResult,
  AuthInfo,
  Login,
  LoginOptions,
  CertificateMapping,
  Grant,
  IssuedToken,
  NewToken,
  RoleInfo,
  TokenInfo,
} from './operations/auth.js';
export { GRANT_PERMISSIONS, GRANT_RESOURCES } from './operations/auth.js';
export { checkAuditFilter, checkCertificateMapping, checkNewToken, checkRole } from './validation/check-auth.js';
export type {
  ActivityResult,
  ActivitySample,
  BrowsePage,
  HoldSummary,
  QueueDetail,
  QueueEntrySummary,
  QueueSummary,
  SessionSummary,
  SettingSummary,
  SettingTreeEntry,
  SyncedKey,
} from './browse.js';
export { SECRET_MASK, storedSecretBytes, unrevealedChanges } from './secrets.js';
export { onlyRevision, type Precondition } from './precondition.js';
export { checkPlan } from './validation/check-rollout.js';
export { isPlainWrite } from './validation/check-config.js';
export { checkLabels, STALLED_LABEL, type InstanceInfo, type Labels } from './instance.js';
export type { INSTANCE_OPERATIONS, ListedInstance } from './operations/instances.js';
export type {
  AcceptedRevisions,
  ParticipantState,
  ReaderStatus,
  RolloutAbort,
  RolloutAbortCause,
  RolloutAssignment,
  RolloutPhase,
  RolloutPlan,
  RolloutStage,
  RolloutStatus,
  RolloutSummary,
} from './rollout.js';
export type { CandidateDiff, ROLLOUT_OPERATIONS } from './operations/rollouts.js';
export {
  DEFAULT_BAKE_MS,
  DEFAULT_ROLLOUT_TIMEOUT_MS,
  MAX_WRITE_WAIT_MS,
  PROMOTION_APPLY_TIMEOUT_MS,
  MAX_FINDINGS_BYTES,
  MAX_REASON_BYTES,
} from './limits.js';
export { alteredText } from './altered-text.js';
export { needsReview, warned, WARNING_CODES } from './plan.js';
export type { ConfigNote, ConfigWarning, InstanceVerdict, ReviewOptions, Warned } from './plan.js';
export { shellWord } from './shell-word.js';
export type { PROBLEM_OPERATIONS } from './operations/problems.js';
export {
  PROBLEM_AFTER_MS,
  PROBLEM_KINDS,
  UNRETURNED_REPORT_MS,
  type Problem,
  type ProblemKind,
  type ProblemList,
} from './problems.js';
export { isLockOfJob, JOB_KINDS, jobResources, type JobKind } from './jobs/job-grants.js';
export { describeCrashes, escapePartitionName, PartitionKeys, partitionNames } from './jobs/partition-records.js';
export type {
  CrashRecord,
  FailureRecord,
  MemberRecord,
  MoveRecord,
  PartitionSet,
  ProbationRecord,
  RefreshedRecord,
} from './jobs/partition-records.js';
export { CRON_CLAIMS, CRON_RECORDS, CRONER_OPTIONS, CronKeys, isSameSchedule } from './jobs/cron-records.js';
export type {
  CronJobRecord,
  CronReplicaRecord,
  CronRequestRecord,
  CronRunRecord,
  CronSchedule,
  KnownSchedule,
  Requester,
} from './jobs/cron-records.js';
export { sourceText, takeOverFlag } from './source-text.js';
export type { AcquireRequest, LockKindFields, WireQueueSpace } from './acquire-request.js';
