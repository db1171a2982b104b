// The public entry point `latchkey/replica` (docs/reference/plugins.md).
export { startReplica, type Replica, type ReplicaOptions, type ReplicaStatus } from '../embedding/custom-replica.js';
export { fromSnapshots, type SnapshotStateMachine } from '../embedding/snapshot-state-machine.js';
export type { StorageContext, StorageFactory, TransportContext, TransportFactory } from '../plugins/plugin.js';
export {
  createEmbeddedStores,
  createMemoryStores,
  createPostgresStores,
  createSocketIoTransport,
} from '../adapters/stock-adapters.js';
export { storesFromKeyValue } from '../plugins/stores-from-key-value.js';

export type {
  KeyValueChange,
  KeyValueCondition,
  KeyValuePair,
  KeyValueRange,
  KeyValueStore,
} from '@latchkey/storage-key-value';
export type { Stores } from '@latchkey/node-service';
export { InvariantViolation, logIndex, nodeId, term } from '@latchkey/raft';
export type { HardState, LogEntry, LogIndex, LogPosition, NodeId, SnapshotMeta, Term } from '@latchkey/raft';
export { LogStoreError, rememberedClaims, ReplicaError } from '@latchkey/replica';
export type {
  Checkpoint,
  CheckpointedStateMachine,
  CheckpointStore,
  CheckpointView,
  CommittedCommand,
  DurableState,
  IdentityStore,
  LogStore,
  LossReason,
  NewHistory,
  PeerAddress,
  PeerMessage,
  PeerRecord,
  PeerTransport,
  PeerTransportHandlers,
  PersistBatch,
  RememberedClaim,
  SnapshotInstallation,
  SnapshotStaging,
  StateChanges,
  StateRestore,
  StateRow,
  StoreIdentity,
  StoreVerifier,
} from '@latchkey/replica';
