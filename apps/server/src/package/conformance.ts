// The public entry point `latchkey/conformance` (docs/reference/plugins.md).
export {
  checkpointStoreChecks,
  damagedIdentityStoreChecks,
  delayedResponseChecks,
  identityStoreChecks,
  interruptedCheckpointChecks,
  interruptedPersistChecks,
  logStoreChecks,
  peerTransportChecks,
  registerConformance,
} from '@latchkey/conformance';
export type {
  CheckpointStorePlace,
  ConformanceCheck,
  IdentityStorePlace,
  LogStorePlace,
  TransportCluster,
} from '@latchkey/conformance';
