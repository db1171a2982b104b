import { describe, expect, it } from 'vitest';
import type { NodeId } from '@latchkey/raft';
import { seededRandom } from '../../../libs/raft/src/random-source.js';
import {
  ELECTION_TIMEOUT_MS,
  FAST_ELECTION_RETRY_MS,
  HEARTBEAT_INTERVAL_MS,
} from '../../../libs/raft/src/test-support/raft-builders.js';
import { ReplicaCluster, type TestNode } from '../../../libs/replica/src/test-support/replica-cluster.js';

type Range = readonly [from: number, to: number];
type Machines = { readonly latencyMs: Range; readonly writeMs: Range };

const FAST: Machines = { latencyMs: [0.2, 0.5], writeMs: [0.5, 1] };
const TIMING_SEEDS = 200;
const FAULT_SEEDS = 20;
const STALL_TIMEOUT_MS = 2 * ELECTION_TIMEOUT_MS;

describe('virtual time without a leader, Raft §9.3', () => {
  it('is tens of milliseconds after a crash that closes the connections', async () => {
    const quantile = await timesToElect(async (cluster, seed) =>
      closeLinks(cluster, await cluster.agreedLeader(), seed, 2),
    );
    expect(quantile(0.5)).toBeLessThan(20);
    expect(quantile(0.9)).toBeLessThan(30);
    expect(quantile(1)).toBeLessThan(ELECTION_TIMEOUT_MS / 2);
  });

  it('is tens of milliseconds after all nodes restart', async () => {
    const quantile = await timesToElect(async ({ nodes }) => {
      for (const node of nodes) node.crash();
      await Promise.all(nodes.map((node) => node.restart()));
      return nodes;
    });
    expect(quantile(0.5)).toBeLessThan(20);
    expect(quantile(0.9)).toBeLessThan(80);
    expect(quantile(1)).toBeLessThan(ELECTION_TIMEOUT_MS / 2);
  });

  it('is a few election timeouts when the leader goes silent', async () => {
    const quantile = await timesToElect(async (cluster) => {
      const leader = await cluster.agreedLeader();
      drop(cluster, (...ends) => ends.includes(leader.id));
      return cluster.followersOf(leader);
    });
    expect(quantile(0.5)).toBeLessThan(2 * ELECTION_TIMEOUT_MS);
    expect(quantile(0.99)).toBeLessThan(4 * ELECTION_TIMEOUT_MS);
    expect(quantile(1)).toBeLessThan(10 * ELECTION_TIMEOUT_MS);
  });

  it.each([5, 9])('includes no split vote when messages take %d ms, so that pre-votes cross', async (delayMs) => {
    const slow: Machines = { latencyMs: [delayMs, delayMs], writeMs: [3, 10] };
    for await (const { cluster, leader, seed } of clusters(3, TIMING_SEEDS, slow)) {
      const term = termOf(leader);
      const next = await cluster.agreedLeader(closeLinks(cluster, leader, seed, 5));
      expect(termOf(next), `seed ${seed}`).toBe(term + 1);
    }
  });
});

describe('five nodes in a partial partition (FAILURE-MODES 12, 13)', () => {
  const LIMIT_MS = 5 * ELECTION_TIMEOUT_MS;

  it.each([
    ['a bridge', ['n1 n3', 'n1 n4', 'n2 n3', 'n2 n4']],
    ['a chain', ['n1 n3', 'n1 n4', 'n1 n5', 'n2 n4', 'n2 n5', 'n3 n5']],
    ['a ring', ['n1 n3', 'n1 n4', 'n2 n4', 'n2 n5', 'n3 n5']],
  ])('keep writing when their links form %s', async (_, cuts) => {
    for await (const { cluster } of clusters(5, FAULT_SEEDS)) {
      drop(cluster, (...ends) => cuts.includes(ends.toSorted().join(' ')));
      await cluster.clock.advance(LIMIT_MS);
      await writeAtLeader(cluster);
    }
  });

  it('replace a leader that can send but not receive', async () => {
    for await (const { cluster, leader } of clusters(5, FAULT_SEEDS)) {
      drop(cluster, (_from, to) => to === leader.id);
      await cluster.clock.advance(LIMIT_MS);
      expect((await writeAtLeader(cluster)).id).not.toBe(leader.id);
    }
  });
});

describe('a cluster in which one disk hangs', () => {
  /** The other nodes may split the vote once or twice. */
  const LIMIT_MS = STALL_TIMEOUT_MS + 7 * ELECTION_TIMEOUT_MS;

  it('replaces the leader once, and counts on that node again when its disk recovers', async () => {
    for await (const { cluster, leader: stalled } of clusters(3, FAULT_SEEDS)) {
      stalled.store.stall();
      stalled.propose('stalled').catch(() => undefined);
      await cluster.clock.advance(LIMIT_MS);
      const next = await writeAtLeader(cluster);
      await cluster.clock.advance(10 * ELECTION_TIMEOUT_MS);
      expect((await writeAtLeader(cluster)).id).toBe(next.id);

      stalled.store.release();
      await cluster.clock.advance(ELECTION_TIMEOUT_MS);
      expect(stalled.machine.texts).toEqual(next.machine.texts);
      next.crash();
      await cluster.clock.advance(8 * ELECTION_TIMEOUT_MS);
      await writeAtLeader(cluster);
    }
  });

  it('replaces a leader that reaches no majority without that disk', async () => {
    for await (const { cluster, leader } of clusters(5, FAULT_SEEDS)) {
      const [stalled, bridge] = cluster.followersOf(leader);
      stalled.store.stall();
      drop(cluster, (...ends) => ends.includes(leader.id) && !ends.includes(stalled.id) && !ends.includes(bridge.id));
      leader.propose('stalled').catch(() => undefined);
      await cluster.clock.advance(LIMIT_MS + 7 * ELECTION_TIMEOUT_MS);
      await writeAtLeader(cluster);
    }
  });
});

/** Yields a cluster with a leader for each seed. Its nodes share that seed, and must still draw different timeouts. */
async function* clusters(size: number, seeds: number, { latencyMs, writeMs }: Machines = FAST) {
  for (let seed = 1; seed <= seeds; seed += 1) {
    const random = seededRandom(seed, 'machines');
    const draw = ([from, to]: Range): number => from + random() * (to - from);
    const cluster = new ReplicaCluster(size, null, false, {
      raft: {
        seed,
        heartbeatIntervalMs: HEARTBEAT_INTERVAL_MS,
        electionTimeoutMs: ELECTION_TIMEOUT_MS,
        fastElectionRetryMs: FAST_ELECTION_RETRY_MS,
        diskStallTimeoutMs: STALL_TIMEOUT_MS,
      },
      latencyMs: draw(latencyMs),
      writeMs: () => draw(writeMs),
    });
    await cluster.start();
    // The leader's position matters to a partition, so the seeds cover every one.
    const first = await cluster.agreedLeader();
    const target = cluster.ids[seed % size] ?? first.id;
    if (target !== first.id) await cluster.outcome(first.replica.transferLeadership(target));
    await cluster.clock.advance(2 * HEARTBEAT_INTERVAL_MS);
    yield { cluster, leader: await cluster.agreedLeader(), seed };
    expect(cluster.nodes.flatMap(({ failure }) => failure ?? [])).toEqual([]);
  }
}

/** Returns the quantiles of the time from `fault` until the nodes that it returns have a leader that can commit. */
async function timesToElect(fault: (cluster: ReplicaCluster, seed: number) => Promise<readonly TestNode[]>) {
  const timesMs: number[] = [];
  for await (const { cluster, seed } of clusters(3, TIMING_SEEDS)) {
    const startMs = cluster.clock.nowMs();
    await cluster.agreedLeader(await fault(cluster, seed));
    timesMs.push(cluster.clock.nowMs() - startMs);
  }
  timesMs.sort((left, right) => left - right);
  return (share: number) => timesMs[Math.min(Math.floor(share * TIMING_SEEDS), TIMING_SEEDS - 1)];
}

/** Silences the leader, and returns its followers. Each sees the connection close at its own moment. */
function closeLinks(cluster: ReplicaCluster, leader: TestNode, seed: number, withinMs: number): readonly TestNode[] {
  const { clock, network } = cluster;
  const random = seededRandom(seed, 'links');
  const followers = cluster.followersOf(leader);
  drop(cluster, (...ends) => ends.includes(leader.id));
  for (const { id } of followers) {
    clock.setTimer(network.latencyMs + random() * withinMs, () => network.setCut(leader.id, id, true));
  }
  return followers;
}

/** Loses messages without closing a connection. */
function drop({ network }: ReplicaCluster, isLost: (from: NodeId, to: NodeId) => boolean): void {
  network.fateOf = (from, to) => (isLost(from, to) ? 'drop' : 'deliver');
}

async function writeAtLeader(cluster: ReplicaCluster): Promise<TestNode> {
  const leader = cluster.nodes.find((node) => !node.hasCrashed && node.replica.status().role === 'leader');
  if (leader === undefined) throw new Error('there is no leader');
  const startMs = cluster.clock.nowMs();
  await cluster.outcome(leader.propose('write'));
  expect(cluster.clock.nowMs() - startMs).toBeLessThan(HEARTBEAT_INTERVAL_MS);
  return leader;
}

const termOf = (node: TestNode): number => node.replica.status().currentTerm;
