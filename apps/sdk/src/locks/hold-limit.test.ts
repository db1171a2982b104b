// The law: at maxHoldMs a hold ends as a forced release would end it, and its holder is told before another is granted the lock.
import { once } from 'node:events';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { InvalidArgumentError, LockNotHeldError, type Latchkey, type LockHandle } from '../index.js';
import { A_MOMENT_MS, track } from '../test-support/client-world.js';
import { LOCK, twoClients } from '../test-support/two-clients.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';

const LIMIT_MS = 3_000;
const LIMITED = { maxHoldMs: LIMIT_MS };
const never = (): Promise<never> => new Promise(() => undefined);

const KINDS: Record<string, (client: Latchkey, name: string) => LockHandle> = {
  lock: (client, name) => client.lock(name),
  delayed: (client, name) => client.lock(name, { lockDelayMs: 60_000 }),
  write: (client, name) => client.rwLock(name).write(),
  semaphore: (client, name) => client.semaphore(name, { permits: 1 }),
  lockAll: (client, name) => client.lockAll([name, `${name}/other`]),
};

async function start(nodes = 1) {
  const cluster = await startVirtualCluster({ nodes });
  return { cluster, a: await cluster.connect(), b: await cluster.connect() };
}

it('generated callers hold one at a time, until their end or their limit, and are told of the limit', async () => {
  const { cluster, a, b } = await start(3);
  const caller = fc.record({
    client: fc.constantFrom(0, 1),
    kind: fc.constantFrom(...Object.keys(KINDS)),
    workSteps: fc.constantFrom(1, 3, 7, 15),
    limitSteps: fc.constantFrom(2, 4, 8, Infinity),
  });
  const STEP_MS = 50;
  let runCount = 0;
  const law = fc.property(fc.array(caller, { minLength: 2, maxLength: 5 }), async (callers) => {
    const name = `orders/${(runCount += 1)}`;
    let [step, isDone] = [0, false];
    const signals: AbortSignal[] = [];
    const sleepers = new Map<() => void, number>();
    const calls = callers.map(({ client, kind, workSteps, limitSteps }, index) =>
      (KINDS[kind] ?? expect.fail(kind))(client === 0 ? a : b, name)
        .run(
          async ({ signal }) => {
            expect(signals.every(({ aborted }) => aborted)).toBe(true);
            signals.push(signal);
            await new Promise<void>((resolve) => sleepers.set(resolve, step + workSteps));
            return { index, isCutOff: false };
          },
          { maxHoldMs: limitSteps * STEP_MS },
        )
        .catch((error) => (error instanceof LockNotHeldError && error.hasRun ? { index, isCutOff: true } : error)),
    );
    const results = Promise.all(calls).finally(() => (isDone = true));
    // oxlint-disable-next-line no-unmodified-loop-condition -- the calls set it
    while (!isDone && step < 200) {
      step += 1;
      await cluster.advanceTime(STEP_MS);
      for (const [wake, dueStep] of sleepers) if (dueStep < step) wake();
    }
    expect(isDone).toBe(true);
    const expected = callers.map(({ workSteps, limitSteps }, index) => ({
      index,
      isCutOff: workSteps + 1 === limitSteps ? expect.any(Boolean) : workSteps > limitSteps,
    }));
    expect(await results).toEqual(expected);
    expect((await a.lock(name).inspect()).holders).toEqual([]);
  });
  await fc.assert(law, { numRuns: 40 });
});

describe.each(Object.entries({ ...KINDS, read: (client: Latchkey, name: string) => client.rwLock(name).read() }))(
  'a hold of the kind %s',
  (_, handleOf) => {
    it.each(['acquire', 'tryAcquire'] as const)('from %s ends at its limit, and not its next one', async (method) => {
      const { cluster, a } = await start();
      const first = (await handleOf(a, LOCK)[method](LIMITED)) ?? expect.fail('not free');
      await cluster.advanceTime(LIMIT_MS - 1);
      expect([first.signal.aborted, first.remainingMs]).toEqual([false, 1]);
      const again = once(first.signal, 'abort').then(() => handleOf(a, LOCK).tryAcquire());
      await cluster.advanceTime(1);
      expect(first.signal.reason).toMatchObject({ name: 'LockNotHeldError', details: { reason: 'maxHoldMs' } });
      expect(() => first.assertHeld()).toThrow(first.signal.reason);

      const second = (await again) ?? expect.fail('not free again');
      await first.release();
      await cluster.advanceTime(2 * LIMIT_MS);
      expect((await a.lock(LOCK).inspect()).holders).toMatchObject([{ fencingToken: second.fencingToken }]);
    });
  },
);

it('counts from the grant, not from the call', async () => {
  const { cluster, a, b } = await start();
  const first = await a.lock(LOCK).acquire();
  const waiting = b.rwLock(LOCK).write(LIMITED).acquire();
  await cluster.advanceTime(2 * LIMIT_MS);
  await first.release();
  expect((await waiting).remainingMs).toBe(LIMIT_MS);
});

it.each(['is held', 'was lost'])('rejects at the limit although the function hangs, and its lock %s', async (state) => {
  const { cluster, a } = await start();
  const call = track(a.lock(LOCK).run(never, LIMITED));
  await cluster.advanceTime(A_MOMENT_MS);
  if (state === 'was lost') await a.lock(LOCK).forceRelease();
  await cluster.advanceTime(LIMIT_MS);
  expect(call).toMatchObject({ state: 'rejected', value: { code: 'LOCK_NOT_HELD', hasRun: true } });
  const closed = track(a.close());
  await cluster.advanceTime(A_MOMENT_MS);
  expect(closed.state).toBe('resolved');
});

it('does not limit a function that has released its lock', async () => {
  const { cluster, a } = await start();
  const call = a.lock(LOCK).run(({ lock }) => lock.release().then(() => cluster.advanceTime(2 * LIMIT_MS)), LIMITED);
  await expect(call).resolves.toBeUndefined();
});

it('does nothing after a release, a forced release or close()', async () => {
  const { cluster, a, b } = await start();
  await (await a.lock('released').acquire(LIMITED)).release();
  await a.lock('forced').acquire(LIMITED);
  await b.lock('forced').forceRelease();
  await b.lock('closed').acquire(LIMITED);
  await b.close();
  const next = await Promise.all([a.lock('released').acquire(), a.lock('forced').acquire()]);
  await cluster.advanceTime(2 * LIMIT_MS);
  expect(next.map(({ signal }) => signal.aborted)).toEqual([false, false]);
});

it('tells a holder that is cut off, and releases when it is back', async () => {
  const { cluster, a, b } = await start();
  const lock = await a.lock(LOCK).acquire({ maxHoldMs: 500 });
  const next = track(b.lock(LOCK).acquire());
  await cluster.partition(a);
  await cluster.advanceTime(1_000);
  expect([lock.signal.aborted, next.state]).toEqual([true, 'pending']);
  await cluster.heal();
  await cluster.advanceTime(3_000);
  expect(next.value).toMatchObject({ name: LOCK });
});

it('is noticed by assertHeld() before a late timer', async () => {
  const { world, a } = await twoClients();
  const lock = await world.finish(a.lock(LOCK).acquire({ maxHoldMs: 500 }));
  world.clock.freeze(500);
  expect(() => lock.assertHeld()).toThrow('maxHoldMs');
});

describe('with re-entrance', () => {
  it.each([
    ['the outer call', LIMITED, { maxHoldMs: 10 * LIMIT_MS }],
    ['an inner call', {}, LIMITED],
  ])('the limit of %s ends the shared hold', async (_, outer, inner) => {
    const { cluster, a, b } = await start();
    const lock = a.lock(LOCK, { reentrant: true });
    const call = track(lock.run(() => lock.run(never, inner), outer));
    await cluster.advanceTime(LIMIT_MS + A_MOMENT_MS);
    expect([await b.lock(LOCK).tryAcquire(), call.value]).toMatchObject([{ name: LOCK }, { hasRun: true }]);
  });

  it('the limit of an inner call ends with that call', async () => {
    const { cluster, a } = await start();
    const handle = a.lock(LOCK, { reentrant: true });
    await handle.run(async ({ signal }) => {
      await handle.run(() => undefined, LIMITED);
      await cluster.advanceTime(2 * LIMIT_MS);
      expect(signal.aborted).toBe(false);
    });
  });
});

it('frees the lock during a shutdown, which waits for the function until its own timeout', async () => {
  const { cluster, a, b } = await start();
  track(a.lock(LOCK).run(never, LIMITED));
  await cluster.advanceTime(A_MOMENT_MS);
  const shutdown = track(a.shutdown({ timeoutMs: 2 * LIMIT_MS }));
  await cluster.advanceTime(LIMIT_MS);
  expect([await b.lock(LOCK).tryAcquire(), shutdown.state]).toMatchObject([{ name: LOCK }, 'pending']);
  await cluster.advanceTime(2 * LIMIT_MS);
  expect(shutdown.value).toEqual({ unfinished: [LOCK] });
});

it.each([0, -1, Number.NaN, 'soon', '5s', '', '0', null])('refuses %j before it takes the lock', async (value) => {
  const { a } = await start();
  const options = { maxHoldMs: value as number };
  const lock = a.lock(LOCK);
  for (const call of [lock.run(never, options), lock.acquire(options), lock.tryAcquire(options)])
    await expect(call).rejects.toThrow(InvalidArgumentError);
  expect(await lock.history()).toEqual([]);
});

it.each([Infinity, 2 ** 32, undefined])('does not end a hold early with %s', async (maxHoldMs) => {
  const { cluster, a } = await start();
  const lock = await a.lock(LOCK).acquire({ maxHoldMs });
  await cluster.advanceTime(LIMIT_MS);
  expect(lock.signal.aborted).toBe(false);
});
