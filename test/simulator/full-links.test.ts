import { describe, expect, it } from 'vitest';
import { endpointOf } from './clients/client-network.js';
import { pause, stallDisk } from './faults/node-faults.js';
import type { SimulatedNode } from './node/simulated-node.js';
import { Cluster } from './test-support/cluster.js';
import { Random } from './world/random.js';

const SEEDS = Array.from({ length: Number(process.env['SLOW_NETWORK_SEEDS'] ?? 3) }, (_, index) => index + 1);
const LARGE_BYTES = 512 * 1024;
/** 1 Mbit/s. */
const NARROW_BYTES_PER_MS = 125;
const ELECTION_TIMEOUT_MS = 600;
/** Messages and writes of one election. */
const VOTING_MS = 150;

describe.each(SEEDS)('links between nodes that are full, seed %i', (seed) => {
  async function started() {
    const random = new Random(seed, 'stalls');
    const cluster = new Cluster(seed, 3);
    cluster.clientLinks = { announcing: 1 };
    const { world } = cluster;
    await cluster.pass(3_000 + random.between(0, 150));
    /** TCP delivers nothing until it has sent a lost packet again. All links at once are the worst case. */
    const stall = async (stallMs: number) => {
      for (const { id: from } of world.nodes)
        for (const { id: to } of world.nodes) world.network.clog({ from, to }, world.nowMs + stallMs);
      await cluster.pass(stallMs + random.between(200, 600));
    };
    const term = () => Math.max(...world.nodes.map(({ disk }) => disk.image.hardState.currentTerm));
    /** How long after the leader is cut off it has stepped down, and has been replaced. */
    const failover = async () => {
      const { leader } = cluster;
      const startMs = world.nowMs;
      for (const node of world.nodes) {
        cluster.block(leader, node);
        cluster.block(node, leader);
      }
      const timeUntil = async (isReached: () => boolean) => {
        expect(await world.runUntil(startMs + 10_000, isReached)).toBe(true);
        return world.nowMs - startMs;
      };
      const leads = (node: SimulatedNode) => node.incarnation?.isLeader === true;
      const stepDownMs = await timeUntil(() => !leads(leader));
      return { stepDownMs, replacedMs: await timeUntil(() => world.nodes.some(leads)) };
    };
    /** How often the busiest link has carried a large value. */
    const copies = (channel: 'main' | 'bulk', nodes = world.nodes) =>
      Math.max(...nodes.flatMap((from) => nodes.map((to) => world.network.sentBytes(from.id, to.id, channel)))) /
      LARGE_BYTES;
    return { cluster, world, random, copies, stall, term, failover };
  }

  it('sends a large entry once over narrow links that stall', async () => {
    const { cluster, world, random, stall, term, copies } = await started();
    const { leader } = cluster;
    const writer = await cluster.finish(cluster.connect([leader], 30_000));
    const before = term();
    world.behaviour = { ...world.behaviour, bytesPerMs: NARROW_BYTES_PER_MS };
    const written = writer.kv.put('large', new Uint8Array(LARGE_BYTES));
    await cluster.pass(random.between(300, 1_000));
    for (let count = 0; count < 2; count += 1) await stall(random.between(700, 1_300));
    await cluster.finish(written);
    expect(term()).toBe(before);
    expect(copies('main')).toBeCloseTo(1, 0);
  });

  it('sends a large entry once if other traffic leaves a quarter of a narrow link', async () => {
    const { cluster, world, copies } = await started();
    const writer = await cluster.finish(cluster.connect(world.nodes, 30_000));
    await cluster.finish(writer.kv.put('first', 'moves the client to the leader'));
    await cluster.pass(1_000);
    world.behaviour = { ...world.behaviour, bytesPerMs: NARROW_BYTES_PER_MS / 4 };
    const written = writer.kv.put('large', new Uint8Array(LARGE_BYTES));
    await cluster.pass(100);
    // The node refuses this read again and again, because its heartbeats wait behind the entry.
    await cluster.finish(Promise.all([written, writer.kv.get('first')]));
    expect(copies('main')).toBeCloseTo(1, 0);
  });

  it("sends a new client's large write once, whichever node it has connected to", async () => {
    const { cluster, world, copies } = await started();
    const { signal } = await cluster.finish((await cluster.finish(cluster.connect())).lock('held').acquire());
    world.behaviour = { ...world.behaviour, bytesPerMs: NARROW_BYTES_PER_MS };
    for (const count of [1, 2, 3]) {
      const writer = await cluster.finish(cluster.connect());
      await cluster.finish(writer.kv.put('large', new Uint8Array(LARGE_BYTES)));
      await cluster.pass(10_000);
      expect([Math.floor(copies('main')), signal.aborted]).toEqual([count, false]);
    }
  });

  it.each([true, false])(
    'sends a large write once more if the leader dies (noticed at once: %s)',
    async (peersLearn) => {
      const { cluster, world, random, copies } = await started();
      const writer = await cluster.finish(cluster.connect(world.nodes, 30_000));
      world.behaviour = { ...world.behaviour, bytesPerMs: NARROW_BYTES_PER_MS };
      const written = writer.kv.put('large', new Uint8Array(LARGE_BYTES));
      await cluster.pass(random.between(2_600, 4_000));
      const { leader } = cluster;
      const others = world.nodes.filter((node) => node !== leader);
      leader.crash({ peersLearn });
      for (const node of others) cluster.block(leader, node);
      await world.runUntil(world.nowMs + 10_000, () =>
        others.some(({ incarnation }) => incarnation?.isLeader === true),
      );
      // It was behind as a follower, and its clients would leave it if it still said so.
      expect(cluster.leader.incarnation?.service.node.servingLeaderId).toBe(cluster.leader.id);
      await cluster.finish(written);
      await cluster.pass(10_000);
      expect(copies('main', others)).toBeCloseTo(1, 0);
    },
  );

  it('keeps its leader when a steady transfer stalls without warning', async () => {
    const { cluster, world, term } = await started();
    const { leader } = cluster;
    const [gone, last] = world.nodes.filter((node) => node !== leader);
    const writer = await cluster.finish(cluster.connect([leader]));
    const before = term();
    gone?.crash({ peersLearn: true });
    world.behaviour = { ...world.behaviour, bytesPerMs: NARROW_BYTES_PER_MS };
    const written = writer.kv.put('large', new Uint8Array(LARGE_BYTES));
    await cluster.pass(1_000);
    world.network.clog({ from: leader.id, to: last?.id ?? expect.fail('no follower') }, world.nowMs + 2_000);
    await cluster.finish(written);
    expect(term()).toBe(before);
  });

  it.each(['nothing', 'late heartbeats', 'its own pauses', "a follower's pauses", 'a slow transfer'])(
    'replaces a leader that is cut off after %s as quickly as ever',
    async (trouble) => {
      const { cluster, world, stall, failover } = await started();
      if (trouble === 'late heartbeats') for (let count = 0; count < 8; count += 1) await stall(400);
      const paused = world.nodes.find((node) => (node === cluster.leader) === (trouble === 'its own pauses'));
      for (let count = 0; count < 8 && trouble.endsWith('pauses'); count += 1) {
        pause(world, paused ?? expect.fail('no node'), { durationMs: 400, freezesClock: false });
        await cluster.pass(1_000);
      }
      if (trouble === 'a slow transfer') {
        world.behaviour = { ...world.behaviour, bytesPerMs: NARROW_BYTES_PER_MS };
        const writer = await cluster.finish(cluster.connect());
        await cluster.finish(writer.kv.put('large', new Uint8Array(LARGE_BYTES)));
        await cluster.pass(300);
      }
      const { stepDownMs, replacedMs } = await failover();
      expect(stepDownMs).toBeLessThan(ELECTION_TIMEOUT_MS + 20);
      expect(replacedMs).toBeLessThan(2 * ELECTION_TIMEOUT_MS + VOTING_MS);
    },
  );

  it('replaces a leader whose store hangs although a follower keeps forwarding large writes to it', async () => {
    const { cluster, world } = await started();
    const { leader } = cluster;
    const others = world.nodes.filter((node) => node !== leader);
    const writer = await cluster.finish(cluster.connect(others.slice(0, 1)));
    world.behaviour = { ...world.behaviour, bytesPerMs: 1_000 * NARROW_BYTES_PER_MS };
    stallDisk(world, leader, Infinity);
    for (let waitedMs = 0; waitedMs < 7 * ELECTION_TIMEOUT_MS + VOTING_MS; waitedMs += 400) {
      writer.kv.put('state', new Uint8Array(100 * 1024)).catch(() => undefined);
      await cluster.pass(400);
    }
    expect(others).toContain(cluster.leader);
  });

  it('does not hold a lock call up to find the leader past a frozen follower', async () => {
    const { cluster, world } = await started();
    const { leader } = cluster;
    const followers = world.nodes.filter((node) => node !== leader);
    for (let count = 0; count < 6; count += 1) {
      const client = await cluster.finish(cluster.connect([...followers, leader]));
      const { endpoint } = await cluster.finish(client.status());
      const frozen = followers.find(({ id }) => endpointOf(id) !== endpoint) ?? expect.fail('no follower');
      pause(world, frozen, { durationMs: 500, freezesClock: false });
      const startMs = world.nowMs;
      const written = client.kv.put('report', new Uint8Array(100 * 1024));
      await cluster.finish(client.lock(`free-${count}`).acquire());
      expect(world.nowMs - startMs).toBeLessThan(200);
      await cluster.finish(written);
      await cluster.pass(1_000);
    }
  });

  it('replaces a leader that is cut off during a slow transfer within six election timeouts', async () => {
    const { cluster, world, failover } = await started();
    const writer = await cluster.finish(cluster.connect(world.nodes, 30_000));
    world.behaviour = { ...world.behaviour, bytesPerMs: NARROW_BYTES_PER_MS };
    const written = writer.kv.put('large', new Uint8Array(LARGE_BYTES));
    await cluster.pass(2_000);
    expect((await failover()).replacedMs).toBeLessThan(6 * ELECTION_TIMEOUT_MS + VOTING_MS);
    await cluster.finish(written);
  });
});
