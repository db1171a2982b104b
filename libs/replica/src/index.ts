export type {
  Checkpoint,
  CheckpointStore,
  CheckpointView,
  SnapshotInstallation,
  SnapshotStaging,
  StateChanges,
  StateRow,
  StateRowChange,
} from './ports/checkpoint-store.js';
export type { Clock, Timer } from './ports/clock.js';
export type { FounderStore, IdentityMessage, StoreClaim, StoreVerdict } from './ports/identity-messages.js';
export type {
  ClaimMark,
  IdentityStore,
  LossReason,
  NewHistory,
  PeerRecord,
  StoreId,
  StoreIdentity,
} from './ports/identity-store.js';
export type { DurableState, LogStore, LogStoreErrorCode, PersistBatch } from './ports/log-store.js';
export { MAX_READ_ROWS } from './ports/checkpoint-store.js';
export { LogStoreError } from './ports/log-store.js';
export type { ReplicaObserver } from './ports/observer.js';
export type {
  BulkMessage,
  PeerAddress,
  PeerMessage,
  PeerTransport,
  PeerTransportHandlers,
} from './ports/peer-transport.js';
export type {
  CheckpointedStateMachine,
  CommittedCommand,
  StateMachine,
  StateRestore,
  StepwiseApply,
} from './ports/state-machine.js';
export type { StoppedStore } from './ports/stopped-store.js';
export type { StorePreview } from './ports/store-preview.js';
export type { ConfirmedPosition, StoreWitness } from './ports/store-witness.js';
export type { StoreVerifier, VerifiedPage } from './ports/store-verifier.js';
export type { RejoinReason } from './ports/identity-store.js';
export { HistoryLostError } from './identity/history-lost-error.js';
export type { IdentityOptions } from './identity/identity-options.js';
export type {
  CheckpointOptions,
  CheckpointPatience,
  ProposeOptions,
  Replica,
  ReplicaOptions,
  ReplicaPhase,
  ReplicaStatus,
} from './replica-api.js';
export { ADMISSION_CALLERS_MS, MAX_KEPT_CLAIMS, MAX_REMEMBERED_CLAIMS, MAX_SNAPSHOT_CHUNK_BYTES } from './limits.js';
export type { RememberedClaim } from './identity/remembered-claims.js';
export { markOf, rememberedClaims } from './identity/remembered-claims.js';
export {
  commandOf as commandOfEnvelope,
  envelopeOfStoppedNode,
  proposedAtMsOf as proposedAtMsOfEnvelope,
} from './proposals/proposal-envelope.js';
export { isACopy } from './copies/copy-errors.js';
export { CopyWatch, type CopyWatchOptions, type StoreRepairs } from './copies/copy-watch.js';
export { settleAlone } from './copies/settle-origin.js';
export type { FoundCopy, OriginCheck, StoreOrigin } from './ports/store-origin.js';
export { judgeStore, type Change, type Verdict } from './copies/verdict.js';
export type {
  CopySession,
  LogEnd,
  Origin,
  OwnerSession,
  ServerFingerprint,
  Sighting,
  StoreFacts,
} from './ports/copy-database.js';
export { together } from './together.js';
export { createReplica } from './create-replica.js';
export type { ReplicaErrorCode, RetryClass } from './replica-error.js';
export { ReplicaError } from './replica-error.js';
export { ENTRY_COST_MS } from './apply/apply-job.js';
export { ByteSlab } from './proposals/byte-slab.js';
export { StateRestorer } from './snapshots/state-restorer.js';
export type {
  Contact,
  DataFacts,
  ListedProcess,
  ProcessEntry,
  ProcessState,
  Roster,
  RosterView,
} from './ports/roster.js';
