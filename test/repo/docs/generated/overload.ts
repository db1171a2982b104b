import { MAX_PENDING_REQUESTS } from '../../../../apps/sdk/src/requests/request-limits.js';
import { MAX_CONCURRENT_BACKUPS } from '../../../../apps/server/src/backup/backups.js';
import { MAX_STALL_MS as MAX_BACKUP_STALL_MS } from '../../../../apps/server/src/backup/send-backup.js';
import { HANDSHAKE_TIMEOUT_MS } from '../../../../apps/server/src/admission/client-tls.js';
import {
  BODY_BYTES_PER_SECOND,
  MAX_REQUEST_MS,
  MAX_STALL_MS,
} from '../../../../apps/server/src/connections/uploads/incomplete-requests.js';
import { MAX_SILENCE_MS, MAX_UNREAD_BYTES } from '../../../../apps/server/src/connections/limits/unread-answers.js';
import { MAX_REQUEST_PARTS } from '../../../../apps/server/src/transport/sdk-wire/dense-frame.js';
import { MAX_DEPTH } from '../../../../apps/server/src/transport/sdk-wire/frame-decoder.js';
import { MAX_POLLED_PACKETS } from '../../../../apps/server/src/transport/socket-io/paced-input.js';
import { MAX_POLLED_CHUNKS, SERVER_OPTIONS } from '../../../../apps/server/src/transport/socket-io/server-options.js';
import {
  MAX_UPLOADING_BYTES,
  SMALL_UPLOAD_BYTES,
} from '../../../../apps/server/src/connections/uploads/upload-limit.js';
import { MAX_WAIT_MS } from '../../../../apps/server/src/connections/uploads/upload-pool.js';
import * as contracts from '../../../../libs/contracts/src/limits.js';
import * as protocol from '../../../../libs/contracts/src/protocol.js';
import { MAX_UNCOMMITTED_BYTES, REPLICA_LIMITS } from '../../../../libs/node-service/src/cluster/replica-options.js';
import { MAX_RUNNING_REQUESTS } from '../../../../libs/node-service/src/handlers/config-handlers.js';
import { MAX_JOB_BYTES, MAX_WAITING_BYTES } from '../../../../libs/node-service/src/config/commit/schema-checker.js';
import { UNAUTHENTICATED_TIMEOUT_MS } from '../../../../libs/node-service/src/limits/connection-slots.js';
import { DISCONNECT_BYTES, REFUSE_READS_BYTES } from '../../../../libs/node-service/src/call/unread-output.js';
import { MAX_HOLD_MS, MAX_LARGE_SEND_BYTES } from '../../../../libs/node-service/src/watch/large-sends.js';
import { LARGE_MESSAGE_BYTES } from '../../../../libs/node-service/src/watch/shared-message.js';
import { MAX_BEHIND_MS, MAX_BEHIND_REVISIONS } from '../../../../libs/node-service/src/watch/watch-hub.js';
import * as replica from '../../../../libs/replica/src/limits.js';
import * as state from '../../../../libs/state-machine/src/limits.js';
import { MAX_OPEN_VIEWS, MAX_VIEW_IDLE_MS } from '../../../../libs/storage-key-value/src/limits.js';
import {
  MAX_OPEN_VIEWS as LMDB_VIEWS,
  MAX_VIEW_IDLE_MS as LMDB_IDLE_MS,
} from '../../../../libs/storage-lmdb/src/checkpoint/lmdb-checkpoint-view.js';
import { MAX_OPEN_VIEWS as POSTGRES_VIEWS } from '../../../../libs/storage-postgres/src/postgres-checkpoint-store.js';
import { count, defaults, limit, same, size, time, type Limit } from './figures.js';
import { code, table } from './markdown.js';

/** The first table of docs/reference/overload.md. Each row needs a test in `test/contracts/limits`. */
export const LOAD_LIMITS: readonly Limit[] = [
  limit`Config | Diffs, rollbacks, imports, exports and schema requests on one node | ${MAX_RUNNING_REQUESTS} at a time | OVERLOADED`,
  limit`Config | Values that wait for validation on one node | ${size(MAX_WAITING_BYTES)}; ${size(MAX_WAITING_BYTES / 2)} for writes over ${size(MAX_JOB_BYTES)} | OVERLOADED`,
  limit`Config | Secrets decrypted by one socket request | ${contracts.MAX_REVEALED_SECRETS}; the SDK splits larger reads | TOO_LARGE`,
  limit`Watch | Lag of a slow reader | ${time(MAX_BEHIND_MS)} or ${MAX_BEHIND_REVISIONS} revisions | Ends with OVERLOADED; resume it`,
  limit`Watch | Unread messages of over ${size(LARGE_MESSAGE_BYTES)} on one node | ${size(MAX_LARGE_SEND_BYTES)}, each counted for ${time(MAX_HOLD_MS)} | Further such messages wait`,
  limit`Cluster | Responses kept for retries by sessions | ${size(state.MAX_ALL_SESSIONS_OUTCOME_BYTES)} | A retry may get OUTCOME_UNKNOWN`,
  limit`Cluster | Uncommitted log entries | ${size(MAX_UNCOMMITTED_BYTES)} | OVERLOADED`,
  limit`Cluster | Entries that the leader has not applied; not written | ${size(replica.MAX_LEADER_BACKLOG_BYTES)} each | OVERLOADED`,
  limit`Node | Client connections of all kinds | ${defaults.LATCHKEY_MAX_CONNECTIONS} (LATCHKEY_MAX_CONNECTIONS) | OVERLOADED; see [below](#connections)`,
  limit`Node | [Unauthenticated connections](#unauthenticated-connections) | ${defaults.LATCHKEY_MAX_UNAUTHENTICATED_CONNECTIONS}, for ${time(UNAUTHENTICATED_TIMEOUT_MS)} each | Connection closed`,
  limit`Node | Time for a client's TLS handshake | ${time(2 * HANDSHAKE_TIMEOUT_MS)} | Connection closed`,
  limit`Node | [Uploads](#large-uploads) of over ${size(SMALL_UPLOAD_BYTES)} in flight | ${size(MAX_UPLOADING_BYTES)}; ${size(protocol.MAX_FRAME_BYTES)} without credentials | Wait for up to ${time(MAX_WAIT_MS)}, then OVERLOADED`,
  limit`Node | Server-sent event streams and Socket.IO API watches | ${defaults.LATCHKEY_MAX_EVENT_STREAMS} (LATCHKEY_MAX_EVENT_STREAMS) | TOO_MANY`,
  limit`Node | Pending proposals (batches of writes) | ${REPLICA_LIMITS.maxPendingProposals} or ${size(replica.MAX_PENDING_BYTES)} | OVERLOADED`,
  limit`Node | Pending linearizable reads | ${REPLICA_LIMITS.maxQueuedInputs} | OVERLOADED`,
  limit`Node | Pending lease and member requests to the leader | ${replica.MAX_LEADER_REQUESTS} | OVERLOADED`,
  limit`Node | Pending membership changes | ${replica.MAX_MEMBERSHIP_REQUESTS} | OVERLOADED`,
  limit`Node | Concurrent backups | ${MAX_CONCURRENT_BACKUPS} | OVERLOADED`,
  limit`Node | Checkpoint readers (backups and snapshots) | ${same(MAX_OPEN_VIEWS, LMDB_VIEWS, POSTGRES_VIEWS)}, each idle for at most ${time(same(MAX_VIEW_IDLE_MS, LMDB_IDLE_MS))} | The transfer fails`,
  limit`HTTP | Time to send the headers; pause within a body | ${time(MAX_STALL_MS)} | 408, connection closed`,
  limit`HTTP | Time to send a whole request | ${time(MAX_REQUEST_MS)}, plus 1 s per ${size(BODY_BYTES_PER_SECOND)} | 408, connection closed`,
  limit`HTTP | Pause in reading a response or backup | ${time(same(MAX_SILENCE_MS, MAX_BACKUP_STALL_MS))} | Connection closed`,
  limit`HTTP | Unread responses on one node | ${size(MAX_UNREAD_BYTES)} | Reads get OVERLOADED`,
  limit`Socket.IO | Packets in one polling request | ${MAX_POLLED_PACKETS} | Connection closed`,
  limit`Socket.IO | Chunks in which the body of a polling request arrives | ${MAX_POLLED_CHUNKS} | 413, session closed`,
  limit`Socket.IO | Time for the handshake, or to answer a ping | ${time(same(Number(SERVER_OPTIONS.connectTimeout), Number(SERVER_OPTIONS.pingTimeout)))} | Connection closed`,
  limit`Socket.IO | Pending requests; waiting acquires | ${protocol.MAX_PENDING_REQUESTS_PER_CONNECTION} each per connection | OVERLOADED`,
  limit`Socket.IO | Data queued for one client | ${size(REFUSE_READS_BYTES)}; ${size(DISCONNECT_BYTES)} | Reads get OVERLOADED; closed`,
  limit`SDK | Pending requests per client | ${MAX_PENDING_REQUESTS} | OVERLOADED`,
  limit`Identity | Connections, leases, watches and request rate | See [below](#limits-per-identity) | TOO_MANY`,
  limit`Client wire | Frame | ${size(protocol.MAX_FRAME_BYTES)}, ${protocol.MAX_REQUESTS_PER_FRAME} requests, ${MAX_DEPTH} levels | Connection closed`,
  limit`Client wire | Values in one request | ${MAX_REQUEST_PARTS}, more than any valid one has | The limit it breaks, or TOO_LARGE`,
  limit`Client wire | Pending requests; waiting acquires | ${protocol.MAX_PENDING_REQUESTS_PER_CONNECTION} each per connection | OVERLOADED; the SDK retries`,
  limit`Client wire | Unacknowledged writes per session | ${state.MAX_SESSION_OUTCOMES}, or ${size(state.MAX_SESSION_OUTCOME_BYTES)} of responses | TOO_MANY; the SDK retries`,
  limit`Client wire | Unread responses per connection | ${size(REFUSE_READS_BYTES)} | Reads get OVERLOADED; closed at ${size(DISCONNECT_BYTES)}`,
];

const IDENTITY_LIMITS = [
  ['connections', 'Connections to one node', 'LATCHKEY_IDENTITY_MAX_CONNECTIONS'],
  ['leases', 'Leases in the cluster, SDK sessions included', 'LATCHKEY_IDENTITY_MAX_LEASES'],
  [
    'reports',
    'Live objects in the cluster; one per 512 bytes of its report, and at most an eighth of the quota',
    'LATCHKEY_IDENTITY_MAX_REPORTS',
  ],
  ['watches', 'Watches and event streams on one node', 'LATCHKEY_IDENTITY_MAX_WATCHES'],
  ['requestRate', 'Requests per second to one node, in bursts of up to as many', 'LATCHKEY_IDENTITY_MAX_REQUEST_RATE'],
] as const;

export function identityTable(): string {
  const missing = Object.keys(defaults).find(
    (name) => name.startsWith('LATCHKEY_IDENTITY_') && !IDENTITY_LIMITS.some(([, , setting]) => setting === name),
  );
  if (missing !== undefined) throw new Error(`add ${missing} to IDENTITY_LIMITS`);
  return table(
    ['`details.limit`', 'Counts', 'Default', 'Setting'],
    IDENTITY_LIMITS.map(([name, counts, setting]) => [code(name), counts, count(defaults[setting]), code(setting)]),
  );
}
