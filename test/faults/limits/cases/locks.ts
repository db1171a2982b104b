import type { AcquireRequest, ClientRequest } from '@latchkey/contracts';
import { waitFor } from '../../../support/wait-for.js';
import type { Caller } from '../caller.js';
import { times, type LimitCase } from '../limit-case.js';
import { keyOf } from '../sample-data.js';
import { DAY_MS, FRAME_REQUESTS, grantLease, keyCountOf, leaseIdOf, untilRemoved } from './write-data.js';

const WAITERS_PER_CONNECTION = 8_000;
const WAITERS = { tenfold: 1_000, limit: 100_000 };
const QUEUE_LIMIT_MS = 60_000;
const LOCK = { space: 'locks', name: 'shared' } as const;

type Waiting = { readonly answers: Promise<PromiseSettledResult<unknown>[]> };

/** Resolves once all requests stand in their queues. */
async function enqueue(caller: Caller, count: number, requestOf: (index: number) => AcquireRequest): Promise<Waiting> {
  const answers: Promise<PromiseSettledResult<unknown>[]>[] = [];
  const before = await keyCountOf(caller);
  let wire = await caller.wire();
  for (let from = 0; from < count; from += 1_000) {
    if (from > 0 && from % WAITERS_PER_CONNECTION === 0) wire = await caller.wire();
    const requests = times(Math.min(1_000, count - from), (at) => ({
      op: 'acquire' as const,
      ...requestOf(from + at),
    }));
    answers.push(Promise.allSettled(wire.frame(requests)));
    const queued = before + from + requests.length;
    await waitFor('the waiters', async () => ((await keyCountOf(caller)) >= queued ? true : null), QUEUE_LIMIT_MS);
  }
  return { answers: Promise.all(answers).then((frames) => frames.flat()) };
}

async function expectAll({ answers }: Waiting, status: 'fulfilled' | 'rejected'): Promise<void> {
  const other = (await answers).find((answer) => answer.status !== status);
  if (other !== undefined) throw new Error(`a waiter got ${other.status === 'rejected' ? other.reason : 'the lock'}`);
}

/** One exclusive holder, with `count` shared requests of another lease behind it. */
async function blockedReaders(caller: Caller, count: number, waitMs: number = DAY_MS) {
  const wire = await caller.wire();
  const [holder, lease] = [await grantLease(wire), await grantLease(wire)];
  await wire.ask({ op: 'acquire', ...LOCK, lease: holder });
  const waiting = await enqueue(caller, count, (at) => ({ ...LOCK, lease, mode: 'shared', caller: `c${at}`, waitMs }));
  return { wire, holder, lease, waiting };
}

export const LOCK_CASES: readonly LimitCase[] = [
  {
    name: 'lock-hand-over',
    drives: ['release', 'forceRelease'],
    unit: 'shared waiters, granted and then evicted',
    sizes: WAITERS,
    prepare: async ({ caller }, size) => {
      const { wire, holder, waiting } = await blockedReaders(caller, size);
      return async () => {
        await wire.ask({ op: 'release', ...LOCK, lease: holder });
        await expectAll(waiting, 'fulfilled');
        await wire.ask({ op: 'forceRelease', ...LOCK });
      };
    },
  },
  {
    name: 'session-with-waiters',
    drives: ['leaseRevoke'],
    unit: 'waiters',
    sizes: WAITERS,
    prepare: async ({ caller }, size) => {
      const { wire, lease, waiting } = await blockedReaders(caller, size);
      return () => Promise.all([wire.ask({ op: 'leaseRevoke', id: lease }), expectAll(waiting, 'rejected')]);
    },
  },
  {
    name: 'lock-wait-timeouts',
    drives: ['acquire'],
    unit: 'waiters',
    sizes: { tenfold: 1_000, limit: 8_000 },
    prepare:
      ({ caller }, size) =>
      async () =>
        expectAll((await blockedReaders(caller, size, 5_000)).waiting, 'rejected'),
  },
  {
    name: 'lock-cancel',
    drives: ['cancel'],
    unit: 'waiters',
    sizes: { tenfold: 100, limit: FRAME_REQUESTS },
    prepare: async ({ caller }, size) => {
      const { wire, lease } = await blockedReaders(caller, 0);
      const first = wire.lastId + 1;
      const requestOf = (at: number): ClientRequest => ({ op: 'acquire', ...LOCK, lease, caller: `c${at}` });
      const answers = Promise.allSettled(wire.frame(times(size, requestOf)));
      await waitFor('the waiters', async () => ((await keyCountOf(caller)) > size ? true : null), QUEUE_LIMIT_MS);
      return async () => {
        await Promise.all(wire.frame(times(size, (at) => ({ op: 'cancel', request: first + at }))));
        await expectAll({ answers }, 'rejected');
      };
    },
  },
  {
    name: 'session-with-locks',
    drives: ['leaseRevoke'],
    unit: 'locks',
    sizes: { tenfold: 1_000, limit: 500_000 },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      const id = await grantLease(wire);
      await wire.askMany(size, (index) => ({ op: 'acquire', space: 'locks', name: keyOf('l', index), lease: id }));
      return () => untilRemoved(caller, wire.ask({ op: 'leaseRevoke', id }));
    },
  },
  {
    name: 'timed-holds',
    drives: ['acquire', 'watchHold', 'holdInfo', 'leaseRetime', 'holdRelease'],
    unit: 'holds',
    sizes: { tenfold: 10_000, limit: 89_000 },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      const terms = { space: 'locks', lease: await grantLease(wire), ttlMs: DAY_MS } as const;
      return async () => {
        await wire.askMany(size, (at) => ({ op: 'acquire', ...terms, name: keyOf('l', at), holdId: leaseIdOf(at) }));
        for (const op of ['watchHold', 'holdInfo', 'leaseRetime', 'holdRelease'] as const)
          await wire.askMany(size, (at) => ({ op, id: leaseIdOf(at) }));
      };
    },
  },
  {
    name: 'frame-of-lock-alls',
    drives: ['acquire', 'release'],
    unit: 'requests for 256 locks',
    // 65,536 keys. A full frame has four times as many, which three nodes on two busy cores do not apply within a write's 10 s.
    sizes: { tenfold: 64, limit: 256 },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      const lease = await grantLease(wire);
      const placeOf = (index: number) => ({ space: 'locks', name: `${index}-0`, lease, caller: 'c' }) as const;
      const otherNames = (index: number): string[] => times(255, (at) => `${index}-${at + 1}`);
      return async () => {
        await wire.askMany(size, (at) => ({ op: 'acquire', ...placeOf(at), otherNames: otherNames(at) }), size);
        await wire.askMany(size, (at) => ({ op: 'release', ...placeOf(at) }), size);
      };
    },
  },
];
