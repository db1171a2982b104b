import { fields, times, type LimitCase } from '../limit-case.js';
import { denseJson, leaseOf } from './read-data.js';

export const FRONT_CASES: readonly LimitCase[] = [
  {
    name: 'unknown-fields',
    drives: ['PUT /v1/kv/{}'],
    unit: 'fields',
    sizes: { tenfold: 50, limit: 250_000 },
    prepare:
      ({ caller }, size) =>
      () =>
        caller.http('PUT /v1/kv/{a}', fields(size, 0), { status: 400 }),
  },
  {
    name: 'dense-bodies',
    drives: ['PUT /v1/config/{}/{}', 'POST /v1/txn', 'config:set'],
    unit: 'bytes',
    sizes: { tenfold: 10_000, limit: 2_200_000 },
    prepare: async ({ caller }, size) => {
      const sockets = [await caller.socket('websocket'), await caller.socket('polling')];
      const isTooLarge = size > 512 * 1024;
      const distinct = times(3, () => fields(Math.floor(size / 33), 0));
      const values: unknown[] = [
        JSON.parse(denseJson(size / 2)),
        distinct,
        times(Math.floor(size / 21), (index) => 0.1 + index / 7),
      ];
      return async () => {
        for (const value of values) {
          await caller.http('PUT /v1/config/{app}/{k}', { value }, { status: isTooLarge ? 413 : 200 });
          await caller.http('POST /v1/txn', { compare: value }, { status: 400 });
          for (const socket of sockets)
            await caller.emit(
              socket,
              'config:set',
              { namespace: 'app', key: 'k', value },
              isTooLarge ? 'TOO_LARGE' : 'ok',
            );
        }
      };
    },
  },
  {
    name: 'dense-frames',
    drives: ['acquire'],
    unit: 'bytes',
    sizes: { tenfold: 10_000, limit: 4_000_000 },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      const acquire = (partCount: number) =>
        ({ op: 'acquire', space: 'locks', name: 'a', lease: leaseOf(0), owner: times(partCount, () => []) }) as const;
      return async () => {
        await Promise.allSettled(wire.frame([acquire(size)]));
        await Promise.allSettled(wire.frame(times(1_000, () => acquire(Math.min(1_300, size / 1_000)))));
        // The connection is still open.
        await wire.ask({ op: 'status' });
      };
    },
  },
  {
    name: 'event-burst',
    drives: ['config:get'],
    unit: 'events',
    sizes: { tenfold: 100, limit: 8_000 },
    prepare: async ({ caller }, size) => {
      const sockets = [await caller.socket('websocket'), await caller.socket('polling')];
      await caller.http('PUT /v1/config/{app}/{k}', { value: 1 });
      return async () => {
        for (const socket of sockets)
          await Promise.all(times(size, () => caller.emit(socket, 'config:get', { namespace: 'app', key: 'k' })));
      };
    },
  },
];
