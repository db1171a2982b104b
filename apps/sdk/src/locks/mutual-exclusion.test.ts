import { describe, expect, it, vi } from 'vitest';
import { A_MOMENT_MS, ClientWorld, SESSION_TTL_MS } from '../test-support/client-world.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';

describe('the belief in a lease', () => {
  const SLOW_MS = 1_000;
  /** Never renews, so that only the grant and confirmations count. */
  async function connectWithoutRenewals() {
    const world = new ClientWorld();
    const drop = vi.fn<() => void>();
    const keep = () => ({ lastSentAtMs: () => -Infinity });
    const core = world.makeCore({ onGone: null, thread: 'main', keep, drop, setCredentials() {}, close() {} });
    const opening = core.open();
    while (world.cluster.arrivals('leaseGrant').length === 0) await world.clock.advance(1);
    world.clock.freeze(SLOW_MS);
    await world.finish(opening);
    return { world, drop, lease: await core.sessions.whenReady() };
  }

  it('counts from the request for its grant, and for a confirmation', async () => {
    const { world, lease } = await connectWithoutRenewals();
    expect(lease.remainingMs).toBeLessThan(SESSION_TTL_MS - SLOW_MS);
    await lease.reconfirm(() => world.clock.advance(SLOW_MS));
    expect(lease.remainingMs).toBeLessThan(SESSION_TTL_MS - SLOW_MS);
  });

  it('ends with its loss, and so do its renewals', async () => {
    const { lease, drop } = await connectWithoutRenewals();
    lease.lose('it was revoked');
    expect([lease.remainingMs, drop.mock.calls]).toEqual([0, [[lease.id]]]);
  });

  it('is checked again when a grant arrives', async () => {
    const world = new ClientWorld();
    const { core } = await world.connect();
    const first = core.session;
    const granted = vi.fn<() => void>().mockImplementationOnce(() => world.clock.freeze(SESSION_TTL_MS));
    const trace = { traceparent: `00-${'1'.repeat(32)}-${'1'.repeat(16)}-01`, asked() {}, granted, failed() {} };
    const acquiring = core.queues.acquire({ space: 'locks', name: 'l', trace });
    await world.clock.advance(A_MOMENT_MS);
    const entry = await world.finish(acquiring, 2 * SESSION_TTL_MS);
    expect(entry.parts.lease.id).not.toBe(first?.id);
  });
});

describe('the callers of one client', () => {
  it('exclude each other as writers, and a reader cannot re-enter as a writer', async () => {
    const rw = (await (await startVirtualCluster()).connect()).rwLock('l', { reentrant: true });
    expect(await rw.read().run(() => rw.write().tryAcquire())).toBeNull();
    await rw.write();
    expect(await rw.write().tryAcquire()).toBeNull();
  });

  it('keep a re-entered lock until the outer call ends', async () => {
    const lock = (await (await startVirtualCluster()).connect()).lock('l', { reentrant: true });
    const { holders } = await lock.run(() => lock.run(() => undefined).then(() => lock.inspect()));
    expect(holders).toHaveLength(1);
  });
});

it("aborts a cut-off holder's signal before the next one gets the lock", async () => {
  const cluster = await startVirtualCluster();
  const [holder, next] = [await cluster.connect({ sessionTtlMs: 1_000 }), await cluster.connect()];
  const order: string[] = [];
  (await holder.lock('l').acquire()).signal.addEventListener('abort', () => order.push('aborted'));
  void next
    .lock('l')
    .acquire()
    .then(() => order.push('granted'));
  await cluster.partition(holder);
  await cluster.advanceTime(1_500);
  expect(order).toEqual(['aborted', 'granted']);
});

it.each(['connected', 'cut off'])(
  'aborts the signal of a lock that is forced while its holder is %s',
  async (state) => {
    const cluster = await startVirtualCluster();
    const [holder, operator] = [await cluster.connect(), await cluster.connect()];
    const lock = await holder.lock('l').acquire();
    await cluster.advanceTime(A_MOMENT_MS);
    if (state === 'cut off') await cluster.partition(holder);
    await operator.kv.delete({ prefix: 'locks/l/' });
    await cluster.heal();
    await cluster.advanceTime(3_000);
    expect(lock.signal.reason).toMatchObject({ code: 'LOCK_NOT_HELD' });
  },
);
