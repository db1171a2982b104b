import { describe, expect, it, vi } from 'vitest';
import type { Credentials } from '../ports/credentials.js';
import { Latchkey } from '../latchkey.js';
import { ClientWorld, NODE_1, SESSION_TTL_MS, track } from '../test-support/client-world.js';
import { refusal } from '../test-support/fake-store.js';
import { DeferredHeartbeat } from './deferred-heartbeat.js';
import { MainThreadHeartbeat } from './main-thread-heartbeat.js';

const NODE_OF_HEARTBEAT = 'http://n3';

async function deferredClient(sessionTtlMs = SESSION_TTL_MS, canConnect = true) {
  const world = new ClientWorld({ sessionTtlMs });
  const { clock, cluster } = world;
  if (!canConnect) cluster.kill(NODE_OF_HEARTBEAT);
  const parts = { endpoints: [NODE_OF_HEARTBEAT], connector: cluster, clock, random: () => 0 };
  const create = vi.fn<(credentials: Credentials) => MainThreadHeartbeat>(() => new MainThreadHeartbeat(parts));
  const core = world.makeCore(new DeferredHeartbeat(create, {}));
  await world.finish(core.open());
  return { world, core, create, client: new Latchkey(core) };
}

const USES: Record<string, (client: Latchkey) => Promise<unknown>> = {
  'a lock': (client) => client.lock('l').acquire(),
  'a campaign': (client) => client.election('e').campaign('me'),
  'a write': (client) => client.kv.put('k', 'v'),
  'a lease': (client) => client.lease({ ttlMs: 60_000 }),
  'status()': async (client) => expect((await client.status()).session).not.toBeNull(),
  'a session listener': async (client) => client.on('sessionLost', () => undefined),
};

describe('a deferred heartbeat', () => {
  it('is not created for reads and watches, whose session survives a failover', async () => {
    const { world, core, client, create } = await deferredClient();
    const id = core.session?.id ?? '';
    await world.finish(Promise.all([client.kv.get('k'), client.kv.watch('k').opened]));
    world.cluster.kill(NODE_1);
    await world.clock.advance(3 * SESSION_TTL_MS);
    expect(core.session?.id).toBe(id);
    expect(world.cluster.store.leases.has(id)).toBe(true);
    await world.finish(client.close());
    await client.status();
    expect(create).not.toHaveBeenCalled();
  });

  describe.each([0, 0.9, 3])('after the event loop was blocked for %s TTLs', (ttls) => {
    it.each(Object.entries(USES))('starts for %s, with a fresh session and no event', async (_, use) => {
      const { world, core, client, create } = await deferredClient();
      const lost = vi.fn<() => void>();
      core.events.on('sessionLost', lost);
      world.cluster.kill(NODE_OF_HEARTBEAT);
      world.clock.freeze(ttls * SESSION_TTL_MS);
      await world.finish(use(client));
      expect(create).toHaveBeenCalledTimes(1);
      expect(core.session?.remainingMs).toBeGreaterThan(SESSION_TTL_MS / 2);
      expect(lost).not.toHaveBeenCalled();
    });
  });

  it('keeps the lock while it cannot connect, and reports a later loss', async () => {
    const { world, client } = await deferredClient();
    world.cluster.kill(NODE_OF_HEARTBEAT);
    const lock = await world.finish(client.lock('l').acquire());
    const lost = vi.fn<() => void>();
    client.on('sessionLost', lost);
    await world.clock.advance(3 * SESSION_TTL_MS);
    lock.assertHeld();
    world.blackhole();
    await world.clock.advance(SESSION_TTL_MS);
    expect(lost).toHaveBeenCalledTimes(1);
  });

  it('starts with the newest credentials', async () => {
    const { world, client, create } = await deferredClient();
    await world.finish(client.setToken('rotated'));
    await world.finish(client.lock('l').acquire(), 1_000);
    expect(create.mock.calls).toEqual([[{ token: 'rotated' }]]);
  });

  it('starts at once for a short session', async () => {
    expect((await deferredClient(2_000)).create).toHaveBeenCalledTimes(1);
  });

  it('is not needed to keep a short session while it starts', async () => {
    const { world, core } = await deferredClient(2_000, false);
    const id = core.session?.id ?? '';
    await world.clock.advance(6_000);
    expect(core.session?.id).toBe(id);
  });

  it('works before a short lease is granted', async () => {
    const { world, client } = await deferredClient();
    world.cluster.kill(NODE_OF_HEARTBEAT);
    const lease = track(client.lease({ ttlMs: 500 }));
    await world.clock.advance(1_000);
    expect(lease.state).toBe('pending');
    world.heal();
    await world.clock.advance(2_000);
    expect(lease.state).toBe('resolved');
  });
});

describe('an overdue renewal in a takeover', () => {
  it('is in the first frame of whichever connection opens first, and keeps the lock while all others are refused', async () => {
    const { world, client } = await deferredClient();
    const lock = await world.finish(client.lock('l').acquire());
    await world.finish(client.kv.watch('k').opened);
    const node = world.cluster.node(NODE_1);
    for (const endpoint of [NODE_1, 'http://n2', NODE_OF_HEARTBEAT]) world.cluster.kill(endpoint);
    await world.clock.advance(SESSION_TTL_MS / 2);
    node.frames.length = 0;
    node.refuse = ({ op }) => (op === 'leaseKeepAlive' ? null : refusal('OVERLOADED'));
    node.state = 'up';
    await world.clock.advance(0.7 * SESSION_TTL_MS);
    const first = node.frames[0]?.[2].map(([, { op }]) => op).join();
    expect([first, lock.signal.aborted]).toEqual([expect.stringMatching(/leaseKeepAlive,watch/), false]);
  });
});

describe('the renewals of a client that only follows a setting', () => {
  /** The operations of each frame in the first minute. */
  async function idleMinute(sessionTtlMs: number) {
    const { world, core } = await deferredClient(sessionTtlMs);
    const { contact } = core.watches;
    contact.follow(() => void contact.confirm());
    const node = world.cluster.node(NODE_1);
    node.refuse = ({ op }) => (op === 'leaseInfo' ? refusal('LEASE_NOT_FOUND') : null);
    const { frames } = node;
    frames.length = 0;
    await world.clock.advance(60_000);
    return frames.map(([, , requests]) => requests.map(([, { op }]) => op).join());
  }

  it('share the frames of its confirmations, except the first', async () => {
    const shared = Array<string>(19).fill('leaseInfo,leaseKeepAlive');
    expect(await idleMinute(SESSION_TTL_MS)).toEqual(['leaseInfo', 'leaseKeepAlive', ...shared]);
  });

  it('need no frame of their own with a long session', async () => {
    expect(await idleMinute(60_000)).not.toContain('leaseKeepAlive');
  });
});
