import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ClientWorld, NODE_1, NODE_2, NODE_3, SESSION_TTL_MS } from '../test-support/client-world.js';
import type { Connection } from '../ports/connector.js';
import { Latchkey } from '../latchkey.js';

const TIMEOUT_MS = 60_000;
const RUNS = { numRuns: 25 };

/** A connection reaches its node after `link.connectMs`, and each request after `link.delayMs`. */
function slowWorld(endpointCount = 3) {
  const world = new ClientWorld({ requestTimeoutMs: TIMEOUT_MS });
  const { clock, cluster } = world;
  world.endpoints.length = endpointCount;
  cluster.leader = world.endpoints.at(-1) ?? null;
  const link = { connectMs: 0, delayMs: 0, open: new Set<unknown>() };
  const open = cluster.open.bind(cluster);
  cluster.open = (endpoint, listener) => {
    let inner: Connection | null = null;
    const timer = clock.setTimer(link.connectMs, () => (inner = open(endpoint, listener)));
    link.open.add(timer);
    return {
      progress: 'waiting for the DNS look-up',
      send: (frame) => void clock.setTimer(link.delayMs, () => inner?.send(frame)),
      close: () => {
        link.open.delete(timer);
        timer.cancel();
        inner?.close();
      },
    };
  };
  return { world, link };
}

const endpointCounts = fc.constantFrom(1, 3);

it('connects as soon as the first attempt finishes, with a whole session, and ends the other attempts', () =>
  fc.assert(
    fc.property(endpointCounts, fc.nat(50_000), async (count, connectMs) => {
      const { world, link } = slowWorld(count);
      link.connectMs = connectMs;
      const core = world.makeCore();
      await world.finish(core.open(), connectMs + 20);
      expect(world.cluster.arrivals('leaseGrant')).toHaveLength(1);
      // The client's and its heartbeat's.
      expect(link.open.size).toBe(2);
    }),
    RUNS,
  ));

it('stays connected, and sends a write once, when the round trip grows to a quarter of the TTL', () =>
  fc.assert(
    fc.property(endpointCounts, fc.nat(SESSION_TTL_MS / 4), fc.nat(4_000), async (count, delayMs, startMs) => {
      const { world, link } = slowWorld(count);
      const { core, client } = await world.connect();
      const lock = await world.finish(client.lock('l').acquire(), 500 + startMs);
      const disconnects: unknown[] = [];
      core.events.on('disconnected', (event) => disconnects.push(event));
      Object.assign(link, { delayMs, connectMs: 4 * delayMs });
      await world.finish(client.kv.put('k', 'v'), delayMs + 20);
      await world.clock.advance(4 * SESSION_TTL_MS);
      expect([lock.signal.aborted, disconnects, world.cluster.arrivals('put').length]).toEqual([false, [], 1]);
    }),
    RUNS,
  ));

it('keeps a lock and finishes a read when responses take up to 6 s, however long connecting takes', () =>
  fc.assert(
    fc.property(endpointCounts, fc.nat(6_000), fc.nat(8_000), async (count, delayMs, connectMs) => {
      const { world, link } = slowWorld(count);
      const { client } = await world.connect();
      const lock = await world.finish(client.lock('l').acquire());
      Object.assign(link, { delayMs, connectMs });
      await world.finish(client.kv.get('k'), TIMEOUT_MS);
      expect(lock.signal.aborted).toBe(false);
    }),
    { numRuns: 100 },
  ));

it('does not blame a follower for a slow link', async () => {
  const { world, link } = slowWorld();
  const { core, client } = await world.connect();
  Object.assign(link, { delayMs: 2_500, connectMs: 10_000 });
  await world.finish(client.kv.get('k'), 5_000);
  expect(core.endpoint).toBe(NODE_1);
});

it('finds the leader although connecting is slow', async () => {
  const { world, link } = slowWorld();
  link.connectMs = 3_000;
  const core = world.makeCore();
  await world.finish(core.open(), 3_100);
  await world.finish(new Latchkey(core).kv.put('k', 'v'), 6_100);
  expect(core.endpoint).toBe(NODE_3);
});

it('passes over a silent endpoint after a second', async () => {
  const { world } = slowWorld();
  world.cluster.node(NODE_1).state = 'silent';
  const core = world.makeCore();
  await world.finish(core.open(), 1_020);
  expect(core.endpoint).toBe(NODE_2);
});

it('keeps few attempts, names their step in the time-out, and ends them', async () => {
  const { world, link } = slowWorld(1);
  link.connectMs = 2 * TIMEOUT_MS;
  const failure = world
    .makeCore()
    .open()
    .catch((error) => error.details.endpoints);
  await world.clock.advance(TIMEOUT_MS / 2);
  expect(link.open.size).toBeLessThanOrEqual(2 * 4);
  expect(await world.finish(failure, TIMEOUT_MS)).toContain('60000 ms (waiting for the DNS look-up)');
  expect(link.open.size).toBe(0);
});
