import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { waitFor } from '../../../support/wait-for.js';
import { times, type LimitCase } from '../limit-case.js';
import { fillKeys, QUOTA_KEYS } from './write-data.js';

const KEYS = { tenfold: 10_000, limit: QUOTA_KEYS };
const MAX_LEARNERS = 7;
const CATCH_UP_LIMIT_MS = 120_000;

export const CLUSTER_CASES: readonly LimitCase[] = [
  {
    name: 'backup',
    drives: ['GET /v1/backup'],
    unit: 'keys',
    sizes: KEYS,
    prepare: async ({ caller }, size) => {
      await fillKeys(await caller.wire(), size);
      return async () => (await caller.open('GET /v1/backup')).arrayBuffer();
    },
  },
  {
    name: 'snapshot',
    drives: [],
    unit: 'keys sent to a follower',
    sizes: KEYS,
    // Also bounds the log that is kept for a follower.
    settings: { LATCHKEY_SNAPSHOT_ENTRIES: '100' },
    prepare: async ({ caller, cluster }, size) => {
      const wire = await caller.wire();
      await fillKeys(wire, size);
      const [leader, follower] = [await cluster.leader(), await cluster.follower()];
      const { pid } = cluster.member(follower);
      if (pid === null) throw new Error(`${follower} is not running`);
      return async () => {
        const { commitIndex } = await cluster.status(follower);
        process.kill(pid, 'SIGSTOP');
        try {
          // The margin is for entries that wait in the follower's socket.
          await waitFor(
            'the log to be dropped',
            async () => {
              await wire.askMany(50, () => ({ op: 'put', key: 'filler', value: Buffer.alloc(64 * 1_024) }), 1);
              return (await cluster.status(leader)).firstLogIndex > commitIndex + 200 ? true : null;
            },
            CATCH_UP_LIMIT_MS,
          );
        } finally {
          process.kill(pid, 'SIGCONT');
        }
        await cluster.settled();
      };
    },
  },
  {
    name: 'members',
    drives: ['POST /v1/members', 'POST /v1/members/{}/promote', 'DELETE /v1/members/{}'],
    unit: 'learners',
    sizes: { limit: MAX_LEARNERS },
    prepare:
      ({ caller }, size) =>
      async () => {
        // No node runs there, so the promotion is refused.
        const absent = times(size, () => createServer((socket) => socket.destroy()).listen(0, '127.0.0.1'));
        try {
          await Promise.all(absent.map((server) => once(server, 'listening')));
          for (const [at, server] of absent.entries()) {
            const peerUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
            await caller.http('POST /v1/members', { id: `l${at}`, peerUrl });
          }
          await caller.http('POST /v1/members/{l0}/promote', {}, { status: 503 });
          for (let at = 0; at < size; at += 1) await caller.http(`DELETE /v1/members/{l${at}}`);
        } finally {
          for (const server of absent) server.close();
        }
      },
  },
];
