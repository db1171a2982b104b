import { describe, expect, it } from 'vitest';
import { stallDisk } from './faults/node-faults.js';
import type { SimulatedNode } from './node/simulated-node.js';
import { Cluster } from './test-support/cluster.js';
import { Random } from './world/random.js';

const SEEDS = Array.from({ length: Number(process.env['SLOW_NETWORK_SEEDS'] ?? 2) }, (_, index) => index + 1);
const TTL_MS = 10_000;
const MAX_DELAY_MS = TTL_MS / 4;
/** A change of leader takes up to ten writes in a row if the vote splits, and a lock may have only two thirds of its TTL left. */
const MAX_ELECTION_DELAY_MS = 600;
const STALL_TIMEOUT_MS = 3_000;

/** The leader comes first. */
type Nodes = readonly SimulatedNode[];
const SLOW_STORES: Record<string, (nodes: Nodes) => Nodes> = {
  'all stores': (nodes) => nodes,
  'a majority with the leader': (nodes) => nodes.slice(0, (nodes.length + 1) / 2),
  'a majority of followers': (nodes) => nodes.slice((nodes.length - 1) / 2),
  "the leader's store": (nodes) => nodes.slice(0, 1),
  "a follower's store": (nodes) => nodes.slice(-1),
};

const replicaOf = (node: SimulatedNode) => node.incarnation?.replica ?? expect.fail(`${node.id} is down`);

const CHANGES: Record<string, (leader: SimulatedNode) => void> = {
  crash: (leader) => leader.crash({ peersLearn: true }),
  restart: (leader) => leader.stop(() => leader.start()),
  // After a sudden delay, the call can time out although the transfer goes on.
  transfer: (leader) => void Promise.allSettled([replicaOf(leader).transferLeadership(null)]),
};

/** A client holds a lock, at a random point of its renewal interval. The first seed gets the documented limits. */
async function started(seed: number, nodeCount: number = seed % 2 === 1 ? 3 : 5) {
  const random = new Random(seed, 'slowness');
  const cluster = new Cluster(seed, nodeCount);
  const { world } = cluster;
  await cluster.pass(3_000);
  const client = await cluster.finish(cluster.connect());
  const { signal } = await cluster.finish(client.lock('held').acquire());
  await cluster.pass(random.between(500, 4_000));
  const { leader } = cluster;
  const nodes = [leader, ...world.nodes.filter((node) => node !== leader)];
  const latestTerm = (): number => Math.max(...nodes.map(({ disk }) => disk.image.hardState.currentTerm));
  const firstTerm = latestTerm();
  const leastShare = seed === 1 ? 1 : random.between(0.3, 1);
  const slow = (slowed: Nodes, maxMs: number, share: number = leastShare): void => {
    for (const { disk } of slowed) disk.health.latencyMs = () => maxMs * random.between(share, 1);
  };
  const write = () => cluster.finish(client.kv.put('key', 'value'));
  return {
    cluster,
    world,
    random,
    client,
    signal,
    leader,
    nodes,
    slow,
    write,
    elections: () => latestTerm() - firstTerm,
  };
}

describe.each(SEEDS)('slow stores, seed %i', (seed) => {
  describe.each(Object.entries(SLOW_STORES))('a delay at %s', (_, choose) => {
    it('costs no call, lock or election, up to a quarter of the TTL', async () => {
      const { cluster, random, signal, nodes, slow, elections } = await started(seed);
      slow(choose(nodes), MAX_DELAY_MS);
      for (let round = 0; round < 2; round += 1) {
        await cluster.finish(cluster.work());
        await cluster.pass(random.between(1_000, 4_000));
      }
      expect([signal.aborted, elections()]).toEqual([false, 0]);
    });

    it('costs no election if a large write crosses 1 Mbit/s', async () => {
      const { cluster, client, nodes, elections } = await started(seed);
      for (const { disk } of choose(nodes)) disk.health.bytesPerMs = 125;
      await cluster.finish(client.kv.put('large', new Uint8Array(512 * 1024)));
      await cluster.pass(TTL_MS / 2);
      expect(elections()).toBe(0);
    });

    it('lets a transfer succeed', async () => {
      const { cluster, leader, nodes, slow, write, elections } = await started(seed);
      slow(choose(nodes), MAX_DELAY_MS, 0.8);
      await write();
      await cluster.pass(2 * MAX_DELAY_MS);
      expect(await cluster.finish(replicaOf(leader).transferLeadership(null))).not.toBe(leader.id);
      expect(elections()).toBe(1);
    });

    describe.each(Object.entries(CHANGES))("with the leader's %s", (_name, change) => {
      async function changed(delayMs: number) {
        const story = await started(seed);
        const { cluster, random } = story;
        story.slow(choose(story.nodes), delayMs);
        if (random.chance(0.5)) await story.write();
        await cluster.pass(random.pick([0, random.between(0, 5_000)]));
        change(story.leader);
        await cluster.pass(Math.max(TTL_MS, 10 * delayMs));
        await cluster.finish(cluster.work());
        return story;
      }

      it('ends in a leader that serves', async () => {
        expect((await changed(MAX_DELAY_MS)).elections()).toBeLessThanOrEqual(2);
      });

      it('costs no lock if the election fits into the TTL', async () => {
        expect((await changed(MAX_ELECTION_DELAY_MS)).signal.aborted).toBe(false);
      });
    });
  });

  it('keeps every node ready while all stores are slow', async () => {
    const { cluster, world, client, nodes, slow, write } = await started(seed);
    slow(nodes, MAX_DELAY_MS, 0.8);
    await write();
    for (let round = 0; round < 10; round += 1) {
      const written = client.kv.put('key', 'value');
      const isAnyUnready = (): boolean => nodes.some((node) => node.incarnation?.service.node.isReady !== true);
      expect(await world.runUntil(world.nowMs + 1_700, isAnyUnready)).toBe(false);
      if (round % 3 === 0) await cluster.finish(written);
    }
  });

  it('keeps its leader when 512 KiB cross links of 1 Mbit/s to the peers and to the stores', async () => {
    const { cluster, world, signal, leader, nodes, elections } = await started(seed, 3);
    const writer = await cluster.finish(cluster.connect([leader]));
    world.behaviour = { ...world.behaviour, bytesPerMs: 125 };
    for (const { disk } of nodes) disk.health.bytesPerMs = 125;
    leader.disk.health.bytesPerMs = 55;
    await cluster.finish(writer.kv.put('large', new Uint8Array(512 * 1024)));
    await cluster.pass(TTL_MS);
    expect([signal.aborted, elections()]).toEqual([false, 0]);
  });

  it('replaces a leader whose store dies under large writes before calls time out', async () => {
    const { cluster, world, client, signal, leader } = await started(seed);
    await cluster.finish(client.kv.put('first', 'value'));
    stallDisk(world, leader, Infinity);
    const written = Promise.all(['a', 'b'].map((key) => client.kv.put(key, new Uint8Array(512 * 1024))));
    await cluster.pass(2 * STALL_TIMEOUT_MS + 100);
    expect(replicaOf(leader).status().role).toBe('follower');
    await cluster.finish(written);
    expect(signal.aborted).toBe(false);
  });

  it('deposes a leader whose store alone is dead after the stall timeout', async () => {
    const { cluster, world, client, signal, leader } = await started(seed);
    stallDisk(world, leader, Infinity);
    const written = client.kv.put('key', 'value');
    await cluster.pass(STALL_TIMEOUT_MS + 100);
    expect(replicaOf(leader).status().role).toBe('follower');
    await cluster.finish(written);
    await cluster.pass(TTL_MS);
    expect(signal.aborted).toBe(false);
  });
});
