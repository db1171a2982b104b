export { Administration } from './administration/administration.js';
export { ClusterNode, type ReplicaFactory } from './cluster/cluster-node.js';
export { NodeEvents } from './cluster/node-events.js';
export { NodeStatus } from './monitoring/health/node-status.js';
export {
  checkpointOptions,
  knownPeers,
  raftConfig,
  randomIncarnation,
  REPLICA_LIMITS,
} from './cluster/replica-options.js';
export { SoloTransport } from './cluster/solo-transport.js';
export { SystemClock } from './runtime/system-clock.js';
export { VERSION } from './runtime/version.js';
export { createNodeService, type NodeService, type NodeServiceParts } from './assembly/create-node-service.js';
export { ClusterHealth } from './monitoring/health/cluster-health.js';
export { instanceOf } from './wire/wire-instance.js';
export { valueAtHand } from './cluster/history/past-values.js';
export { conditionalResult, conditionalTxn } from './kv/conditional-write.js';
export { Acquisition } from './locks/acquisition.js';
export { Waiters } from './locks/waiters.js';
export { DEFAULT_QUOTA_BYTES, type NodeOptions } from './options/node-options.js';
export { DISCONNECT_BYTES, PAUSE_WATCHES_BYTES, UnreadOutput } from './call/unread-output.js';
export type { LogDetails, Loggers, PartLogger } from './ports/loggers.js';
export type { RandomSource } from './ports/random.js';
export type { Stores } from './ports/stores.js';
export { answerBytes } from './requests/answer-bytes.js';
export { ClientConnection, type ClientLink } from './requests/client-connection.js';
export { RequestExecutor } from './requests/request-executor.js';
export type { RequestOrigin } from './requests/request-origin.js';
export { SafeStop } from './administration/safe-stop.js';
export { fenceStores } from './cluster/upgrade/fence-stores.js';
export { MAX_WATCH_MESSAGE_BYTES, SharedMessage } from './watch/shared-message.js';
export { MAX_BEHIND_MS, WatchHub } from './watch/watch-hub.js';
export { WatchOpener } from './watch/watch-opener.js';
export type { Watch, WatchSink } from './watch/watch.js';
export { bytesOfText, rangeOfWire, textOfBytes } from './wire/key-text.js';
export { wireRecord } from './wire/wire-record.js';
export { WireError, errorBodyOfReplica, wireError } from './wire/wire-error.js';
export type { PageRequest } from './monitoring/browse/listing.js';
export { AccessControl } from './auth/access-control.js';
export type { Admission, Logins, LoginTerms } from './auth/logins.js';
export { AuthAdministration } from './auth/auth-administration.js';
export { ANONYMOUS, principalOf, type Credentials, type Principal } from './auth/principal.js';
export type { ConnectionSlot } from './limits/connection-slots.js';
export { DEFAULT_IDENTITY_LIMITS } from './options/limit-options.js';
export { processBuildOf } from './standby/process-build.js';
export { factsOf, type NodeFacts } from './standby/node-facts.js';
export { loadForTakeover } from './standby/takeover-load.js';
export { Election } from './standby/election.js';
export type { CandidateNode, ElectionHost, Readiness, Route } from './standby/election-host.js';
export type { Standbys } from './ports/standbys.js';
export { commandLine, type Finding } from './monitoring/problems/finding.js';
export type { Findings } from './monitoring/problems/problem-finder.js';
export { MIN_CLUSTER_VERSION, UPGRADE_STEP } from './cluster/upgrade/version-floor.js';
