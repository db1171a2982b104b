import type { Socket } from 'socket.io-client';
import type { Caller } from '../caller.js';
import { times, type LimitCase } from '../limit-case.js';
import { putKeys } from '../sample-data.js';
import { denseJson, leaseOf, LONG_TTL_MS, putDense, readUntil, settingKeys } from './read-data.js';

const nextEvent = (socket: Socket, event: string, count: number = 1): Promise<void> =>
  new Promise((resolve, reject) => {
    let left = count;
    socket.on(event, () => (--left === 0 ? resolve() : undefined));
    socket.once('watch:ended', (ended) => reject(new Error(JSON.stringify(ended)))).once('disconnect', reject);
  });

/** Opens a watch on a connection of its own. `events` resolves with its first events. */
async function wireWatch(
  caller: Caller,
  prefix: string,
  fromRevision?: number,
): Promise<{ readonly events: Promise<void> }> {
  const wire = await caller.wire();
  const events = new Promise<void>((resolve, reject) => {
    wire.onWatch = (frame) => {
      for (const [, message] of frame) {
        if (message.type === 'events') resolve();
        if (message.type === 'ended') reject(new Error(message.error.message));
      }
    };
  });
  await wire.ask({ op: 'watch', range: { prefix }, ...(fromRevision === undefined ? {} : { fromRevision }) });
  return { events };
}

export const WATCH_CASES: readonly LimitCase[] = [
  {
    name: 'watch-fan-out',
    drives: ['put'],
    unit: 'watchers of a 500 KB value',
    sizes: { tenfold: 30, limit: 4_500 },
    prepare: async ({ caller }, size) => {
      const waits: Promise<void>[] = [];
      for (let count = 0; count < size / 3; count += 1) {
        waits.push((await wireWatch(caller, 'config/app/')).events);
        waits.push(readUntil(await caller.open('GET /v1/config/{app}/watch'), 'updatedAt'));
        const socket = await caller.socket();
        await caller.emit(socket, 'config:watch', { namespace: 'app' });
        waits.push(nextEvent(socket, 'config:changes'));
      }
      const wire = await caller.wire();
      const value = Buffer.from(JSON.stringify('x'.repeat(500_000)));
      return () => Promise.all([...waits, wire.ask({ op: 'put', key: 'config/app/k', value })]);
    },
  },
  {
    name: 'watch-large-revision',
    drives: ['delete', 'watch', 'unwatch', 'GET /v1/watch'],
    unit: 'deleted keys',
    sizes: { tenfold: 1_000, limit: 500_000 },
    prepare: async ({ caller }, size) => {
      await putKeys(caller, 'k/', size, 1);
      const [wire, live] = [await caller.wire(), await wireWatch(caller, 'k/')];
      await Promise.all(wire.frame(times(1_000, (index) => ({ op: 'watch', range: { prefix: `j${index}` } }))));
      return async () => {
        const { revision } = await wire.ask({ op: 'delete', range: { prefix: 'k/' } });
        await live.events;
        await (
          await wireWatch(caller, 'k/', revision)
        ).events;
        await readUntil(caller.open(`GET /v1/watch?prefix=k/&fromRevision=${revision}`), `id: ${revision}`);
        await wire.ask({ op: 'unwatch', watchId: 1 });
      };
    },
  },
  {
    name: 'watch-leader',
    drives: ['GET /v1/elections/{}/watch', 'election:watch'],
    unit: 'watchers of a dense value',
    sizes: { tenfold: 10, limit: 200 },
    prepare: async ({ caller }, size) => {
      const [wire, lease, value] = [await caller.wire(), leaseOf(0), Buffer.from(denseJson(500_000))];
      await wire.ask({ op: 'leaseGrant', id: lease, ttlMs: LONG_TTL_MS });
      return async () => {
        const streams = await Promise.all(times(size, () => caller.open('GET /v1/elections/{e}/watch')));
        const socket = await caller.socket();
        await caller.emit(socket, 'election:watch', { name: 'e' });
        await Promise.all([
          nextEvent(socket, 'election:leader'),
          ...streams.map((stream) => readUntil(stream, ']]}}')),
          wire.ask({ op: 'acquire', space: 'elections', name: 'e', lease, value }),
        ]);
      };
    },
  },
  {
    name: 'watch-reset',
    drives: ['GET /v1/config/{}/watch', 'GET /v1/layers/watch', 'config:watch'],
    unit: 'dense values of 500 KB',
    sizes: { tenfold: 1, limit: 32 },
    prepare: async ({ caller }, size) => {
      await putDense(caller, settingKeys(size), 500_000);
      const socket = await caller.socket();
      return async () => {
        await readUntil(caller.open('GET /v1/config/{app}/watch?historyId=0'), '}]}\n\n');
        await readUntil(caller.open('GET /v1/layers/watch?namespaces=app&prefix=k3'), ']}\n\n');
        await Promise.all([
          nextEvent(socket, 'config:reset'),
          caller.emit(socket, 'config:watch', { namespace: 'app', snapshot: true }),
        ]);
      };
    },
  },
];
