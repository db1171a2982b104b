import { readFileSync } from 'node:fs';
import { maxHeaderSize } from 'node:http';
import { fileURLToPath } from 'node:url';
import * as contracts from '@latchkey/contracts';
import { MAX_LEARNERS, MAX_VOTERS } from '@latchkey/raft';
import { Environment } from '../../../apps/server/src/settings/environment.js';
import { SERVER_OPTIONS } from '../../../apps/server/src/transport/socket-io/server-options.js';
import { REPLICA_LIMITS } from '../../../libs/node-service/src/cluster/replica-options.js';
import * as replica from '../../../libs/replica/src/limits.js';
import * as state from '../../../libs/state-machine/src/limits.js';
import { sourceUnderTest } from '../../../tools/mutation/apply-mutant.mjs';
import { KIB, MIB } from './limit-case.js';

/** Evaluates constants of a module, which need not export them. Each name is a pattern for the text before `=` or `:`. */
const constantsIn =
  (folder: string) =>
  (module: string, ...names: readonly string[]): number[] => {
    const file = fileURLToPath(new URL(`../../../${folder}/${module}.ts`, import.meta.url));
    const source = sourceUnderTest(file, readFileSync(file, 'utf8'));
    return names.map((name) => {
      const [match, second] = source.matchAll(new RegExp(`(?<=\\b${name}(?: =|:) )\\d[\\d_ *]*(?=[;,])`, 'g'));
      if (match === undefined || second !== undefined) throw new Error(`${file} must set ${name} to a number, once`);
      return match[0].split('*').reduce((product, factor) => product * Number(factor.replaceAll('_', '')), 1);
    });
  };

const libs = constantsIn('libs');
const machine = constantsIn('libs/state-machine/src');
const service = constantsIn('libs/node-service/src');
const server = constantsIn('apps/server/src');
const transport = constantsIn('apps/server/src/transport');
const sdk = constantsIn('apps/sdk/src');
const defaults = new Environment();

/** For one figure that several parts define. */
const shared = <Figure>(...figures: readonly Figure[][]): Figure[] => [...new Set(figures.flat())];

/**
 * The product's values for the figures of each row, in the row's order, except those that a `LimitCase` sends to a node.
 * A literal has no constant; the row's test has the same literal.
 */
export const PRODUCT_FIGURES: Readonly<Record<string, readonly unknown[]>> = {
  'Data: One page': service('kv/reads', 'MAX_RANGE_RECORDS', 'MAX_RANGE_BYTES'),
  'Data: All current': [defaults.LATCHKEY_QUOTA_BYTES],
  'History: Revisions': [defaults.LATCHKEY_HISTORY_REVISIONS],
  'History: Age': [defaults.LATCHKEY_HISTORY_MAX_AGE_MS],
  'History: Keys and values': service('create-node-service', 'MAX_HISTORY_BYTES'),
  'Config: Versions kept': machine('config/config-history', 'DEFAULT_RETENTION.* keptVersions'),
  'Config: Settings read': service('config/snapshots', 'MAX_SNAPSHOT_KEYS'),
  'Config: Diffs, rollbacks': service('config/handlers', 'MAX_RUNNING_REQUESTS'),
  'Config: Exported file': libs('config/src/jobs/file-jobs', 'MAX_EXPORT_BYTES'),
  'Config: Reading or writing': [
    server('config/forked-config-jobs', 'slow:.* limitMs', 'slow:.* heapMib'),
    server('config/forked-config-jobs', 'MAX_HEAP_MIB').map((size) => size * MIB),
  ],
  'Config: Schemas': machine('config/config-schemas', 'MAX_SCHEMAS'),
  'Config: Values that wait': [
    service('config/schema-checker', 'MAX_WAITING_BYTES'),
    32 * MIB,
    service('config/schema-checker', 'MAX_JOB_BYTES'),
  ],
  'Config: A secret': [383 * KIB],
  'Config: Encryption keys': server('settings/encryption-keys', 'MAX_KEYS'),
  'Config: Such a view when merged': server('config/layer-views', 'MAX_MERGED_FIELDS', 'MAX_MERGED_CHARACTERS'),
  'Roll-outs: Running in one': [1, machine('rollouts/rollouts', 'MAX_RUNNING_ROLLOUTS')],
  'Roll-outs: Keys and instances': machine('rollouts/rollouts', 'MAX_ROLLOUT_PARTS'),
  'Roll-outs: Reporting': machine('rollouts/readers', 'MAX_READERS_PER_SESSION', 'MAX_READERS'),
  'Roll-outs: `live` settings in one': service('rollouts/reader-status', 'MAX_LISTED_READERS'),
  'Roll-outs: Kept': machine('rollouts/rollouts', 'KEPT_ROLLOUTS_PER_NAMESPACE', 'KEPT_ROLLOUTS'),
  'Roll-outs: Keys; instances listed': [
    machine('rollouts/start', 'KEPT_KEYS'),
    service('rollouts/wire-rollout', 'MAX_LISTED_PARTICIPANTS'),
  ],
  'Roll-outs: Old and new values': service('rollouts/candidate-diff', 'MAX_DIFF_VALUE_BYTES'),
  'Plans: Running in one': machine(
    'rollouts/rollouts',
    'MAX_PLANS_PER_NAMESPACE',
    'MAX_RUNNING_PLANS',
    'MAX_ROLLOUT_PARTS',
  ),
  'Lock: One listing': service('locks/lock-view', 'MAX_LISTED_LOCKS', 'MAX_LISTED_BYTES'),
  'Lock: Deadlock search': machine('locks/deadlock', 'MAX_SEARCH_STEPS'),
  'Lock: Names in a reported cycle': machine('locks/deadlock', 'MAX_REPORTED_NAMES'),
  'Lock: History': machine('locks/lock-history', 'MAX_HOLDS_PER_LOCK', 'MAX_HOLDS', 'MAX_OWNER_BYTES'),
  'Lock: Holders that a traced': [contracts.MAX_BLOCKERS],
  'Instance: Labels': libs('contracts/src/limits', 'MAX_LABELS', 'MAX_LABEL_NAME_BYTES', 'MAX_LABEL_VALUE_BYTES'),
  'Instance: One page': [contracts.MAX_LISTED_INSTANCES],
  'Instance: Instances in a listing': service('instances/wire-instance', 'MAX_LISTED_INSTANCE_BYTES'),
  'Instance: Ended sessions': [state.MAX_ENDED_LEASES],
  'Watch: Lag': service('watch/watch-hub', 'MAX_BEHIND_MS', 'MAX_BEHIND_REVISIONS'),
  'Watch: Events of one revision': service('watch/shared-message', 'MAX_WATCH_MESSAGE_BYTES'),
  'Watch: Unread messages': service('watch/large-sends', 'MAX_LARGE_SEND_BYTES', 'MAX_HOLD_MS'),
  'Cluster: Leases': [state.MAX_LEASES],
  'Cluster: Members': [MAX_VOTERS, MAX_LEARNERS],
  'Cluster: Remembered': [state.MAX_IDEMPOTENCY_KEYS, state.MAX_IDEMPOTENCY_OUTCOME_BYTES],
  'Cluster: Responses kept': [state.MAX_ALL_SESSIONS_OUTCOME_BYTES],
  'Cluster: Uncommitted': service('cluster/replica-options', 'MAX_UNCOMMITTED_BYTES'),
  'Cluster: Entries that the leader': [replica.MAX_LEADER_BACKLOG_BYTES],
  'Node: Client connections': [defaults.LATCHKEY_MAX_CONNECTIONS],
  'Node: [Unauthenticated': [
    defaults.LATCHKEY_MAX_UNAUTHENTICATED_CONNECTIONS,
    service('limits/connection-slots', 'UNAUTHENTICATED_TIMEOUT_MS'),
  ],
  "Node: Time for a client's TLS": server('tls/client-tls', 'HANDSHAKE_TIMEOUT_MS'),
  'Node: [Uploads': [transport('uploads/upload-limit', 'maxBytes'), contracts.MAX_FRAME_BYTES],
  'Node: Server-sent': [defaults.LATCHKEY_MAX_EVENT_STREAMS],
  'Node: Pending proposals': [REPLICA_LIMITS.maxPendingProposals, replica.MAX_PENDING_BYTES],
  'Node: Pending linearizable': [REPLICA_LIMITS.maxQueuedInputs],
  'Node: Pending lease': [replica.MAX_LEADER_REQUESTS],
  'Node: Pending membership': [replica.MAX_MEMBERSHIP_REQUESTS],
  'Node: Concurrent backups': server('backup/backups', 'MAX_CONCURRENT_BACKUPS'),
  'Node: Checkpoint readers': shared(
    libs('storage-lmdb/src/checkpoint/lmdb-checkpoint-view', 'MAX_OPEN_VIEWS', 'MAX_VIEW_IDLE_MS'),
    libs('storage-key-value/src/limits', 'MAX_OPEN_VIEWS', 'MAX_VIEW_IDLE_MS'),
    libs('storage-postgres/src/postgres-checkpoint-store', 'MAX_OPEN_VIEWS'),
  ),
  'HTTP: Request line': [maxHeaderSize],
  'HTTP: Request body': transport('http/request-body', 'MAX_BODY_BYTES'),
  'HTTP: Time to send the headers': transport('http/limits/incomplete-requests', 'MAX_STALL_MS'),
  'HTTP: Time to send a whole request': transport('http/limits/incomplete-requests', 'MAX_REQUEST_MS'),
  'HTTP: Idle time': transport('http/http-adapter', 'KEEP_ALIVE_TIMEOUT_MS'),
  'HTTP: Pause in reading': shared(
    transport('http/unread-answers', 'MAX_SILENCE_MS'),
    server('backup/send-backup', 'MAX_STALL_MS'),
  ),
  'HTTP: Unread responses': transport('http/unread-answers', 'MAX_UNREAD_BYTES'),
  'Socket.IO: One message': [SERVER_OPTIONS.maxHttpBufferSize],
  'Socket.IO: Packets in one polling': transport('socket-io/paced-input', 'MAX_POLLED_PACKETS'),
  'Socket.IO: Time for the handshake': shared([SERVER_OPTIONS.connectTimeout, SERVER_OPTIONS.pingTimeout]),
  'Socket.IO: Pending requests': [contracts.MAX_PENDING_REQUESTS_PER_CONNECTION],
  'Socket.IO: Watches': [contracts.MAX_WATCHES_PER_CONNECTION],
  'Socket.IO: Data queued': service('requests/unread-output', 'REFUSE_READS_BYTES', 'DISCONNECT_BYTES'),
  'SDK: Watches': [contracts.MAX_WATCHES_PER_CONNECTION],
  'SDK: Pending requests': sdk('requests/request-pipeline', 'MAX_PENDING_REQUESTS'),
  'SDK: One request': sdk('requests/request-size', 'MAX_REQUEST_ESTIMATED_BYTES'),
  'Nest: [Delay of a cron run': sdk('cron/cron-scheduler', 'MAX_DELAY_MS'),
  'Nest: [Running work': sdk('nest/application/shutdown', 'DEFAULT_SHUTDOWN_TIMEOUT_MS'),
  'Access: Tokens and subjects': machine('auth/command-types', 'MAX_CREDENTIALS', 'MAX_ROLES'),
  'Access: Bootstrap': [32, 256],
  'Audit: [Entries kept': machine('auth/audit-log', 'MAX_AUDIT_ENTRIES'),
  'Audit: Targets': machine('auth/audit-trail', 'MAX_ENTRIES_PER_COMMAND', 'MAX_DETAIL_BYTES'),
  'Audit: Entries per response': service('auth/auth-administration', 'DEFAULT_AUDIT_LIMIT'),
  'Test kit: [Nodes': [MAX_VOTERS, libs('testing/src/in-process-cluster', 'MAX_ADVANCE_MS')],
  'Client wire: Frame': [
    contracts.MAX_FRAME_BYTES,
    contracts.MAX_REQUESTS_PER_FRAME,
    transport('sdk-wire/frame-decoder', 'MAX_DEPTH'),
  ],
  'Client wire: Values in one request': transport('sdk-wire/dense-frame', 'MAX_REQUEST_PARTS'),
  'Client wire: Client name': [contracts.MAX_CLIENT_NAME_CHARACTERS],
  'Client wire: Pending requests': [contracts.MAX_PENDING_REQUESTS_PER_CONNECTION],
  'Client wire: Unacknowledged': [state.MAX_SESSION_OUTCOMES, state.MAX_SESSION_OUTCOME_BYTES],
  'Client wire: Unread responses': service('requests/unread-output', 'REFUSE_READS_BYTES'),
  'Plug-ins: Options': server('settings/plugin-settings', 'MAX_OPTIONS_BYTES'),
  'Plug-ins: Command': server('embedding/custom-replica', 'MAX_COMMAND_BYTES'),
};
