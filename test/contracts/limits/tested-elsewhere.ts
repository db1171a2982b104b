import type { RunnerTask } from 'vitest';
import { stemOf } from '../../support/suites.js';

const COMPACTOR = 'libs/node-service/src/cluster/history/history-compactor';
const LOCKS = 'libs/state-machine/src/locks/lock-enter';
const ROLLOUTS = 'libs/state-machine/src/rollouts/rollouts';
const FLEET = 'test/contracts/limits/fleet';

/**
 * Rows that no single node reaches in seconds, or that are the same on every front because they refuse no request. Each names a test
 * file, without its suffixes, and words from the title of the test that exceeds the limit. That file's run fails unless it has such
 * a test; see `assertLimitsTested`.
 */
export const TESTED_ELSEWHERE: readonly (readonly [row: string, path: string, title: string])[] = [
  ['History: Revisions', COMPACTOR, 'is cut when a tenth too much'],
  ['History: Age', COMPACTOR, 'goes, and what is younger stays'],
  ['History: Keys and values', COMPACTOR, 'is cut by its bytes'],
  ['Access: Logins per', 'libs/state-machine/src/auth/login', 'is limited per identity, per rule and in all'],
  ['Access: Logins reserved', 'libs/state-machine/src/auth/login', 'is limited per identity, per rule and in all'],
  ['Config: Encryption keys', 'test/contracts/limits/start', '32 encryption keys'],
  ['Config: Changed files', 'test/e2e/sync/one-change', 'a folder above the limit'],
  ['Config: Exported file', 'libs/config/src/jobs/config-jobs', 'indentation makes huge'],
  ['Config: Values that wait', 'libs/node-service/src/config/commit/schema-checker', 'a limited amount of values'],
  ['Config: Reading or writing', 'apps/server/src/config-jobs/forked-config-jobs', 'names the time limit'],
  ['Roll-outs: Running in one', ROLLOUTS, 'has limits on readers and on running roll-outs'],
  ['Roll-outs: Reporting', ROLLOUTS, 'has limits on readers and on running roll-outs'],
  ['Plans: Running in one', ROLLOUTS, 'has limits on plans'],
  ['Roll-outs: Kept', ROLLOUTS, 'among the last 20 of its namespace'],
  ['Roll-outs: Keys and instances', FLEET, 'have at most 20,000 keys and instances'],
  ['Roll-outs: `live` settings in one', FLEET, 'lists at most 10,000 live settings'],
  ['Roll-outs: Keys; instances listed', FLEET, 'lists 20 keys and 200 instances'],
  ['Roll-outs: Old and new values', FLEET, 'a candidate has 2 MiB of values'],
  ['Lock: One listing', 'libs/node-service/src/locks/lock-view', 'are listed as far as they fit'],
  ['Lock: Deadlock search', LOCKS, 'too many steps'],
  ['Lock: Names in a reported cycle', LOCKS, 'the first 15 locks'],
  ['Lock: Leases at which', 'libs/state-machine/src/locks/timed-holds', 'leave room for sessions'],
  ['Lock: History', LOCKS, 'is bounded per lock'],
  ['Lock: Holders that a traced', 'test/e2e/tracing/spans', 'at most 16'],
  ['Instance: Labels', 'test/e2e/instances/instances', 'refuses wrong labels'],
  ['Instance: One page', 'test/e2e/instances/instances', 'is listed in pages'],
  ['Instance: Instances in a listing', 'libs/node-service/src/wire/wire-instance', 'once they have used their share'],
  ['Instance: Ended sessions', 'libs/state-machine/src/instances/instances', 'until the ended lease is forgotten'],
  ['Watch: Lag', 'libs/node-service/src/watch/watch-hub', 'is ended with a cursor'],
  ['Watch: Events of one revision', 'libs/node-service/src/watch/watch-hub-paced', 'ends a watch whose sink'],
  ['Watch: Unread messages', 'libs/node-service/src/watch/watch-hub-paced', 'holds back large copies'],
  ['Config: Such a view when merged', 'apps/server/src/transport/large-input', 'refuses layers whose merged view'],
  ['Socket.IO: Chunks in which', 'apps/server/src/transport/socket-io/polling-bodies', 'more chunks than the limit'],
  ['Socket.IO: Packets in one polling', 'apps/server/src/transport/large-input', 'cuts off a polling request'],
  [
    'Client wire: Values in one request',
    'apps/server/src/transport/sdk-wire/dense-frame',
    'a request with too many values',
  ],
  ['Cluster: Leases', 'libs/node-service/src/requests/lease-grant', 'that found no room'],
  ['Cluster: Members', 'libs/raft/src/membership/membership-plan', 'tooManyMembers'],
  ['Cluster: Remembered', 'libs/state-machine/src/sessions/idempotency-keys', 'forget the oldest first'],
  ['Cluster: Responses kept', 'libs/state-machine/src/sessions/sessions', 'evict from the largest sessions first'],
  ['Cluster: Uncommitted', 'libs/raft/src/replication/proposals', 'too much is uncommitted'],
  ['Cluster: Entries that the leader', 'libs/replica/src/proposals/proposals', 'while the leader has too much to'],
  ["Node: Time for a client's TLS", 'test/e2e/tls/client-port', 'stall before or during the handshake'],
  ['Node: Pending proposals', 'libs/replica/src/proposals/proposals', 'above the limits of number and size'],
  ['Node: Pending linearizable', 'libs/replica/src/requests/read-rounds', 'refuses more than its limit'],
  ['Node: Pending lease', 'libs/replica/src/requests/leader-requests', 'above their limit'],
  ['Node: Pending membership', 'libs/replica/src/membership-calls', 'above the limit'],
  ['Node: Concurrent backups', 'apps/server/src/backup/backups', 'is made for few at a time'],
  ['Node: Checkpoint readers', 'libs/storage-lmdb/src/lmdb-stores', 'limits open views'],
  ['HTTP: Pause in reading', 'apps/server/src/connections/limits/unread-answers', 'cost their client the connection'],
  ['SDK: Pending requests', 'apps/sdk/src/requests/request-pipeline', 'keep out one more'],
  ['Nest: [Delay of a cron run', 'apps/sdk/src/nest/cron/cron-once', 'that an outage delays by'],
  ['Nest: [Running work', 'apps/sdk/src/nest/locks/locked', 'outlasts shutdownTimeoutMs'],
  ['Access: Bootstrap', 'test/contracts/limits/start', '32 to 256 characters'],
  ['Audit: [Entries kept', 'libs/state-machine/src/auth/auth', 'is bounded'],
  ['Test kit: [Nodes', 'libs/testing/src/test-cluster', 'names what is wrong with an argument'],
  ['Client wire: Unacknowledged', 'libs/state-machine/src/apply/exactly-once', 'too many answers are unacknowledged'],
  ['Plug-ins: Options', 'apps/server/src/adapters/load-plugin', 'refuses a wrong setting'],
  ['Plug-ins: Command', 'apps/server/src/embedding/custom-replica', 'too large or not bytes'],
];

/** Called with each test file. Vitest has collected its tests, so a comment or dead code cannot stand in for one. CI fails on a skip. */
export function assertLimitsTested(file: Readonly<RunnerTask>): void {
  const titles = titlesOf(file);
  for (const [row, path, words] of TESTED_ELSEWHERE) {
    if (stemOf(file.name) === path && !titles.some((title) => title.includes(words)))
      throw new Error(`the limit "${row}" needs a test named "${words}"; restore it, or update tested-elsewhere.ts`);
  }
}

const titlesOf = (task: Readonly<RunnerTask>): string[] =>
  task.type === 'test' ? [task.name] : task.tasks.flatMap(titlesOf);
