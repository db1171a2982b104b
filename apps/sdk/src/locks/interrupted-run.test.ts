import { expect, it } from 'vitest';
import { LockNotHeldError, SessionLostError, type LockContext } from '../index.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';
import { whenAborted } from '../waiting/races.js';

/** Runs `afterLoss` in a function whose session has expired, and returns the error of its `run`. */
async function errorOf(afterLoss: (context: LockContext) => unknown) {
  const cluster = await startVirtualCluster();
  const client = await cluster.connect();
  let reason: unknown;
  const running = client.lock('import').run(async (context) => {
    await whenAborted(context.signal);
    reason = context.signal.reason;
    return afterLoss(context);
  });
  const failure = running.catch((error) => error);
  await cluster.advanceTime(20);
  await cluster.expireSession(client);
  return { error: Object(await failure), reason };
}

it('rejects with a copy of the reason, whose result stays out of logs', async () => {
  const { error, reason } = await errorOf(({ lock }) => lock.release().then(() => 'imported'));
  expect(error).toBeInstanceOf(SessionLostError);
  expect([error.hasRun, error.result, Object(reason).hasRun]).toEqual([true, 'imported', undefined]);
  expect(JSON.stringify(error)).not.toContain('imported');
});

it('gives the reason in place of an AbortError', async () => {
  const { error } = await errorOf(() => Promise.reject(new DOMException('aborted', 'AbortError')));
  expect(error).toMatchObject({ code: 'SESSION_LOST', hasRun: true });
});

it("marks the function's own error", async () => {
  const own = new Error('own');
  const { error } = await errorOf(() => Promise.reject(own));
  expect([error === own, error.hasRun]).toEqual([true, true]);
});

it('resolves if the function had released the lock before the loss', async () => {
  const cluster = await startVirtualCluster();
  const client = await cluster.connect();
  const work = ({ lock }: LockContext) => lock.release().then(() => cluster.expireSession(client));
  await expect(client.lock('import').run(work)).resolves.toBeUndefined();
});

it('rejects if only the release shows that the lock was taken away', async () => {
  const cluster = await startVirtualCluster();
  const [client, operator] = [await cluster.connect(), await cluster.connect()];
  let wasTold = true;
  const running = client.lock('import').run(async ({ signal }) => {
    await cluster.partition(client);
    await operator.lock('import').forceRelease();
    wasTold = signal.aborted;
  });
  const failure = running.catch((error) => error);
  await cluster.advanceTime(500);
  await cluster.heal();
  await cluster.advanceTime(4_000);
  expect(await failure).toBeInstanceOf(LockNotHeldError);
  expect([wasTold, (await failure).hasRun]).toEqual([false, true]);
});

it('lets close() go on without a hung function whose timed lock has run out', async () => {
  const cluster = await startVirtualCluster();
  const client = await cluster.connect();
  void client.timedLock('report', { ttlMs: 1_000 }).run(() => new Promise(() => undefined));
  await cluster.advanceTime(2_000);
  expect(await Promise.race([client.close().then(() => 'closed'), cluster.advanceTime(5_000)])).toBe('closed');
});
