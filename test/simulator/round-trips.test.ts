import { expect, it } from 'vitest';
import { Cluster } from './test-support/cluster.js';

/** Long enough that the simulated disks do not count, and short of any time-out. */
const ROUND_TRIP_MS = 100;

/** Counts the sequential round trips on one kind of link, from the virtual time that calls take if only it is slow. */
async function roundTrips(links: 'client' | 'peer', role: 'leader' | 'follower'): Promise<Record<string, number>> {
  const cluster = new Cluster(1, 3);
  const { world } = cluster;
  await cluster.pass(3_000);
  cluster.clientLinks = { latencyMs: links === 'client' ? ROUND_TRIP_MS / 2 : 0 };
  world.behaviour = { ...world.behaviour, latencyMs: () => (links === 'peer' ? ROUND_TRIP_MS / 2 : 0) };
  const nodes = world.nodes.filter((node) => (node === cluster.leader) === (role === 'leader')).slice(0, 1);
  const counts: Record<string, number> = {};
  /** Keeps the least count, because a read that meets another node's routine one waits for its round. */
  const count = async <Result>(name: string, call: () => Promise<Result>): Promise<Result> => {
    await cluster.pass(730);
    const startMs = world.nowMs;
    const note = (): void => {
      counts[name] = Math.min(counts[name] ?? Infinity, Math.round((2 * (world.nowMs - startMs)) / ROUND_TRIP_MS) / 2);
    };
    return cluster.finish(call().finally(note));
  };
  const one = await count('connect', () => cluster.connect(nodes));
  const other = await count('connect', () => cluster.connect(nodes));
  for (let round = 0; round < 5; round += 1) {
    await count('lockPair', async () => (await one.lock('pair').acquire()).release());
    const held = await cluster.finish(one.lock(`passed ${round}`).acquire());
    const waiting = other.lock(`passed ${round}`).acquire();
    await count('handoff', () => Promise.all([held.release(), waiting]));
    await count('read', () => one.kv.get('key'));
  }
  return counts;
}

// A simulated connection opens in one round trip. `test/e2e/cluster/slow-network.test.ts` counts those of a real one.
it.each([
  ['client', 'leader', { connect: 2, lockPair: 2, handoff: 1, read: 1 }],
  ['peer', 'leader', { connect: 1, lockPair: 2, handoff: 1, read: 1 }],
  ['client', 'follower', { connect: 2, lockPair: 2, handoff: 1, read: 1 }],
  ['peer', 'follower', { connect: 2, lockPair: 4, handoff: 2, read: 2 }],
] as const)('takes these round trips on %s links at the %s: %j', async (links, role, expected) => {
  expect(await roundTrips(links, role)).toEqual(expected);
});
