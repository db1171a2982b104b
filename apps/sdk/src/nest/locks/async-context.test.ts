import { describe, expect, it } from 'vitest';
import { DeadlockError, detached, Latchkey, LockHeldError, UnavailableError } from '../../index.js';
import { currentLock, Locked } from '../index.js';
import { cluster, Gate, startReplica, useReplicas } from '../test-support/replicas.js';

useReplicas();

type Work = () => unknown;
const token = () => currentLock().fencingToken;

/** Starts each task from the previous one's continuation, as p-queue does. */
class Queue {
  readonly #tasks: (() => Promise<void>)[] = [];

  add(work: Work) {
    return new Promise((resolve) => {
      const task = async () => {
        const result = (async () => work())();
        resolve(result);
        await result.catch(() => undefined);
        this.#tasks.shift();
        void this.#tasks[0]?.();
      };
      if (this.#tasks.push(task) === 1) void task();
    });
  }
}

class Orders {
  @Locked('orders/:0') async write(_id: number, work: Work) {
    return work();
  }

  @Locked('orders/:0', { mode: 'read' }) async read(_id: number, work: Work) {
    return work();
  }

  @Locked('orders/:0', { permits: 1 }) async permit(_id: number, work: Work) {
    return work();
  }

  @Locked(['orders/:0', 'all']) async several(_id: number, work: Work) {
    return work();
  }

  @Locked('orders/:0', { waitMs: 5_000 }) async brief(_id: number, work: Work) {
    return work();
  }
}

const start = async () => (await startReplica({ providers: [Orders] })).get(Orders);

/** Leaves a holder inside its lock, after an unrelated call has started in its context. */
async function inheritContext(holder: (work: Work) => Promise<unknown>, unrelated: Work) {
  const [queue, inTask, afterTask] = [new Queue(), new Gate(), new Gate()];
  const held = holder(() => queue.add(inTask.pass).then(afterTask.pass).then(token));
  await inTask.reachedBy(1);
  const other = queue.add(unrelated);
  inTask.open();
  await cluster.advanceTime(2_000);
  return { held, other, release: afterTask.open };
}

describe('a caller that inherits the async context of a holder', () => {
  it.each([
    ['write', 'write'],
    ['read', 'write'],
    ['write', 'read'],
    ['permit', 'permit'],
    ['several', 'several'],
  ] as const)('waits for a holder in %s before it enters %s', async (first, second) => {
    const [orders, inside] = [await start(), new Gate()];
    inside.open();
    const { held, other, release } = await inheritContext(
      (work) => orders[first](1, work),
      () => orders[second](1, () => inside.pass().then(token)),
    );
    expect(inside.arrivals).toBe(0);
    release();
    expect(await other).toBeGreaterThan(Number(await held));
  });

  it('does not make a third caller fail with a deadlock that does not exist', async () => {
    const [a, b, gate] = [await start(), await start(), new Gate()];
    const third = b.write(2, () => gate.pass().then(() => b.write(1, token)));
    await gate.reachedBy(1);
    const { other, release } = await inheritContext(
      (work) => a.write(1, work),
      () => a.write(2, token),
    );
    gate.open();
    await cluster.advanceTime(2_000);
    release();
    expect(await other).toBeGreaterThan(0);
    expect(await third).toBeGreaterThan(0);
  });

  it('gets no lock from currentLock() once the holder has ended, or when it is detached', async () => {
    const [orders, gate] = [await start(), new Gate()];
    let late: Promise<unknown> = Promise.resolve();
    await orders.write(1, () => {
      late = gate.pass().then(token);
      expect(() => detached(token)).toThrow('outside Orders.write');
    });
    gate.open();
    await expect(late).rejects.toThrow('outside Orders.write');
  });
});

describe('a call of a @Locked method that is not granted', () => {
  const outcomeOf = (call: Promise<unknown>) => {
    const outcome: { error?: unknown } = {};
    call.catch((error: unknown) => (outcome.error = error));
    return outcome;
  };

  it('fails with DeadlockError if the cycle lasts, and the other caller goes on', async () => {
    const [a, b, gate] = [await start(), await start(), new Gate()];
    const calls = Promise.allSettled([
      a.write(1, () => gate.pass().then(() => a.write(2, token))),
      b.write(2, () => gate.pass().then(() => b.write(1, token))),
    ]);
    await gate.reachedBy(2);
    gate.open();
    await cluster.advanceTime(6_000);
    expect((await calls).flatMap((call) => (call.status === 'rejected' ? [call.reason] : []))).toEqual([
      expect.any(DeadlockError),
    ]);
  });

  it('fails after 30 s, naming the lock and its real holder to every waiter', async () => {
    const [a, b, gate] = [await start(), await start(), new Gate()];
    const held = a.write(7, gate.pass);
    await gate.reachedBy(1);
    const waiters = [b.write(7, token), b.brief(7, token), a.write(7, token), b.several(7, token)].map(outcomeOf);
    await cluster.advanceTime(29_000);
    expect(waiters.map(({ error }) => error !== undefined)).toEqual([false, true, false, false]);
    await cluster.advanceTime(1_500);
    for (const { error } of waiters) {
      expect(error).toBeInstanceOf(LockHeldError);
      expect(error).toMatchObject({ holder: { owner: 'Orders.write' }, details: { name: 'orders/7' } });
      expect(String(error)).toMatch(/lock "orders\/7".* is held by another /);
    }
    expect(waiters.map(({ error }) => String(error).includes('this client'))).toEqual([false, false, true, false]);
    gate.open();
    await held;
  });

  it.each([0, 3_000, 6_000, 9_000])('keeps its deadline %i ms into an outage that ends its session', async (ms) => {
    const app = await startReplica({ providers: [Orders] });
    const [orders, gate] = [app.get(Orders), new Gate()];
    let nested = {};
    const outer = orders.write(9, () => gate.pass().then(() => (nested = outcomeOf(orders.brief(2, token)))));
    await gate.reachedBy(1);
    await cluster.partition(app.get(Latchkey));
    await cluster.advanceTime(ms);
    const plain = outcomeOf(orders.brief(1, token));
    gate.open();
    await cluster.advanceTime(6_200);
    for (const outcome of [plain, nested]) expect(outcome).toEqual({ error: expect.any(UnavailableError) });
    expect(Object(plain.error).details.endpoints).toContain('the client is partitioned');
    await cluster.heal();
    await cluster.advanceTime(10_000);
    await outer;
  });
});
