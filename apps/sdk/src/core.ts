/**
 * The parts of the client that do not need Node: everything except sockets, worker threads and the real clock. For code
 * that brings its own platform, as the simulator does.
 */
export type { ClientPlatform } from './client-platform.js';
export { ClientCore } from './client-core.js';
export type { ClientSettings } from './client-settings.js';
export type { LiveConfig } from './config/live-config.js';
export type { Rollout } from './config/rollouts/rollout.js';
export { isSecretValue } from './config/secrets/secret-value.js';
export {
  commitFiles,
  planFiles,
  relabel,
  syncFile,
  undoAll,
  type PlannedFolder,
  type SettingEdit,
  type SyncedFile,
} from './sync/sync-file.js';
export type { Credentials } from './ports/credentials.js';
export { credentialText, readTls, readToken } from './credentials/read-credentials.js';
export { hangUpHint, tlsFailure } from './credentials/tls-failure.js';
export type { LatchkeyErrorCode } from './errors/latchkey-error.js';
export { hasCode, LatchkeyError, throttleDelayMs } from './errors/latchkey-error.js';
export { differentClusters, SURVEY_PATIENCE_MS } from './connection/endpoint-survey.js';
export { notAcceptedText } from './config/rollouts/wait-for-instances.js';
export { Latchkey } from './latchkey.js';
export type { Lock } from './locks/lock.js';
export { CHECKED_LATER, DURATION, FLAG, optionCheck, REQUIRED_LIST, TEXT } from './options/option-checks.js';
export type { Clock, Timer } from './ports/clock.js';
export type { Connection, ConnectionListener, Connector } from './ports/connector.js';
export type { Heartbeat } from './ports/heartbeat.js';
export { MainThreadHeartbeat } from './session/main-thread-heartbeat.js';
export { GLOBAL_CLOCK } from './waiting/job-clock.js';
export { clusterNowMs } from './jobs/corrected-clock.js';
export { addGrantCommands } from './jobs/grant-commands.js';
