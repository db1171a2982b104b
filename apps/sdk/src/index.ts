export { connect } from './connect.js';
export type { ConnectOptions } from './connect-options.js';
export type { TlsOptions } from './ports/credentials.js';
export type { ClientStatus } from './latchkey.js';
export { Latchkey } from './latchkey.js';
export type { InstanceInfo, ListedInstance } from '@latchkey/contracts';
export type { ClientEvents } from './client-events.js';

export type { AcquireOptions, FencedContext, LockContext, SemaphoreAcquireOptions } from './locks/lock-handle.js';
export type { LockOptions, ReadWriteLock, SemaphoreOptions } from './locks/lock-kinds.js';
export type { LockHold } from '@latchkey/contracts';
export type { Blocker } from '@latchkey/contracts';
export type {
  Around,
  ConfigLiveEvent,
  ConfigWriteEvent,
  CronRunEvent,
  DiagnosticEvents,
  LockHoldEvent,
  LockWaitEvent,
  PartitionMemberEvent,
  PartitionRunEvent,
  PartitionState,
} from './diagnostics/events.js';
export { detached } from './locks/call-chain.js';
export { LockHandle } from './locks/lock-handle.js';
export { Lock } from './locks/lock.js';
export { TimedHold, type ExtendOptions } from './locks/timed/timed-hold.js';
export { TimedLockHandle, type TimedLockContext, type TimedLockOptions } from './locks/timed/timed-lock-handle.js';

export type { CampaignOptions, ElectionRunOptions } from './elections/election-handle.js';
export { ElectionHandle } from './elections/election-handle.js';
export type { Leader } from './elections/election-observer.js';
export { Leadership, type RunLeadership } from './elections/leadership.js';

export { PartitionGroup, type PartitionOwner } from './partitions/partition-group.js';
export type { PartitionContext, PartitionHandler } from './partitions/partition-context.js';
export type { PartitionOptions } from './partitions/partition-options.js';
export type { CronContext, CronFunction, CronProgress, CronRetry } from './cron/cron-definition.js';
export type { JobHandle } from './cron/job-handle.js';
export type {
  ControlOptions,
  DismissOptions,
  JobControlResult,
  MoveOptions,
  MoveResult,
  JobEvent,
  JobProblem,
  JobRun,
  JobStatus,
  RunJobOptions,
} from '@latchkey/job-status';
export type { CronCallOptions, CronJob, CronOptions } from './cron/cron-job.js';
export type { AsJson, RunOnceResult } from './once/once-result.js';
export type { RecordedRun, RunOnceContext, RunOnceOptions } from './once/run-once.js';
export type { JobLogger } from './jobs/job-logger.js';

export type { ConfigImportResult } from './config/config-client.js';
export type { ConfigSetOptions, ConfigWriteOptions, StatusOptions } from './config/config-options.js';
export type { ConfigWritten } from './config/config-writer.js';
export { ConfigClient } from './config/config-client.js';
export type { ConfigEntry, ConfigVersion } from './config/config-entry.js';
export type { ConfigChange, ConfigWatchOptions } from './config/config-watch.js';
export { LayeredConfig, type LayeredChange } from './config/layers/layered-config.js';
export type { LayeredEntry } from './config/layers/layers-feed.js';
export { ListenerError, LiveConfig } from './config/live-config.js';
export { HookError } from './config/live/hooks.js';
export type { LiveOptions } from './config/live/live-options.js';
export type { ConfigValidator } from './config/live/validation.js';
export { Rollout, RolloutAbortedError, type RolloutOptions, type StartedRollout } from './config/rollouts/rollout.js';
export {
  NotAcceptedError,
  type ConfigStatus,
  type NotAcceptedProblem,
  type WaitForInstancesOptions,
} from './config/rollouts/wait-for-instances.js';
export type {
  ParticipantState,
  ReaderStatus,
  RolloutAbort,
  RolloutAbortCause,
  RolloutPhase,
  RolloutPlan,
  RolloutStage,
  RolloutStatus,
  RolloutSummary,
} from '@latchkey/contracts';

export type { KvEvent, KvWatchOptions, RangeOptions, ReadOptions, ScanOptions } from './kv/kv-client.js';
export { KvClient } from './kv/kv-client.js';
export { KvEntry } from './kv/kv-entry.js';
export type { Comparable, KeyComparisons } from './kv/comparison.js';
export { compare } from './kv/comparison.js';
export type { DeleteOptions, OperationRangeOptions, PutOptions, TransactionParts } from './kv/operation.js';
export { operation } from './kv/operation.js';
export type { KvDeleteResult, KvOperationResult, KvPutResult, KvRangeResult, KvTxnResult } from './kv/kv-results.js';
export { Transaction } from './kv/transaction.js';
export type { ValueInput } from './kv/text-codec.js';
export type { WatchStream } from './watch/watch-stream.js';

export { Lease } from './leases/lease.js';

export type { FencedClient } from './fencing/connections.js';
export type { Fence } from './fencing/fence-guard.js';
export { FENCE_TABLE_SQL, StaleFencingTokenError, fencedWrite, guardFence } from './fencing/fence-guard.js';
export { fenceSql, isStaleFencingToken } from './fencing/fence-sql.js';
export type { FencedTransaction } from './fencing/lock-fence.js';
export type { SqlRunner } from './fencing/sql-runner.js';

export type { LatchkeyErrorCode } from './errors/latchkey-error.js';
export {
  ClientClosedError,
  CompactedError,
  DeadlockError,
  InvalidArgumentError,
  LatchkeyError,
  LockHeldError,
  LockNotHeldError,
  OutcomeUnknownError,
  PermissionDeniedError,
  RevisionMismatchError,
  SchemaViolationError,
  SessionLostError,
  UnauthenticatedError,
  UnavailableError,
} from './errors/latchkey-error.js';
export type {
  ConfigChangeOptions,
  ConfigDiff,
  ConfigDifference,
  ConfigImportOptions,
  ConfigPlan,
  ConfigRollbackOptions,
  ConfigUndoOptions,
  ConfigWrite,
  ReviewedDiff,
} from './config/config-changes.js';
export type {
  ConfigFileFormat,
  ConfigFormat,
  ConfigNote,
  ConfigWarning,
  EnvNames,
  InstanceVerdict,
  ReviewOptions,
  RecordedChange,
  SchemaViolation,
} from '@latchkey/contracts';
export type { ConsistencyOptions } from './requests/read-consistency.js';
export type { RevealOptions } from './config/secrets/reveal.js';
export type { MaskOptions } from './config/secrets/withheld.js';
export { SECRET_MASK } from '@latchkey/contracts';
export type { ShutdownOptions, ShutdownResult } from './shutdown/client-shutdown.js';
