// What a cluster of replicas does beyond the stories of test/raft/mit-labs: forwarding, reads, errors and store faults.
import { afterEach, describe, expect, it } from 'vitest';
import { isolateFor, proposeOnBadNetwork, type Chance } from './test-support/bad-network.js';
import { ReplicaCluster, type ClusterCheckpoints, type TestNode } from './test-support/replica-cluster.js';

const MANY = 500;
const EVERY = 5;
const TRAILING = 3;
/** A checkpoint under way, the entries that stay behind it, and elections in between. */
const MOST_ENTRIES_KEPT = 4 * EVERY + TRAILING;
const WRITES = 60;
const CHECKPOINTS = { everyEntries: EVERY, trailingEntries: TRAILING };

let cluster: ReplicaCluster;

async function startCluster(size = 3, checkpoints: ClusterCheckpoints | null = null): Promise<TestNode> {
  cluster = new ReplicaCluster(size, checkpoints);
  await cluster.start();
  return cluster.agreedLeader();
}

async function write(node: TestNode, from: number, to: number): Promise<void> {
  for (let number = from; number <= to; number += 1) await cluster.outcome(node.propose(`p${number}`));
}

const written = (count: number): string[] => Array.from({ length: count }, (_, position) => `p${position + 1}`);

afterEach(async () => {
  const failures = cluster.nodes.map(({ failure }) => failure).filter((failure) => failure !== null);
  await cluster.stop();
  expect(failures).toEqual([]);
});

const codeOf = (error: unknown): unknown => (error as { code?: unknown }).code;

describe('a cluster of three', () => {
  it('stamps every command with the wall clock of its leader, the same on all nodes', async () => {
    const leader = await startCluster();
    const [follower] = cluster.followersOf(leader);
    await cluster.outcome(follower.propose('a'));
    await cluster.converged(1);
    const stamps = cluster.nodes.map(({ machine }) => machine.commands[0]?.proposedAtMs);
    expect(new Set(stamps).size).toBe(1);
    expect(stamps[0]).toBeGreaterThan(1_700_000_000_000);
  });

  it('keeps the order of one node’s proposals', async () => {
    const leader = await startCluster();
    const [follower] = cluster.followersOf(leader);
    const texts = Array.from({ length: MANY }, (_, number) => `p${number}`);
    await cluster.outcome(Promise.all(texts.map((text) => follower.propose(text))));
    expect(await cluster.converged(MANY)).toEqual(texts);
  });

  it('works alone, too', async () => {
    const leader = await startCluster(1);
    expect(await cluster.outcome(leader.propose('a'))).toMatchObject({ text: 'a' });
    await cluster.outcome(leader.replica.readBarrier());
    await cluster.outcome(leader.replica.confirmLeadership());
  });
});

describe('a leader that dies', () => {
  it('commits nothing in a minority, and follows when it is back', async () => {
    const leader = await startCluster();
    const [one, two] = cluster.followersOf(leader);
    await cluster.outcome(leader.propose('before'));
    cluster.network.isolate(leader.id);
    const lost = cluster.failure(leader.propose('lost'));
    expect(codeOf(await lost)).toBe('OUTCOME_UNKNOWN');
    await cluster.agreedLeader([one, two]);
    await cluster.outcome(one.propose('after'));
    expect(codeOf(await cluster.failure(leader.replica.readBarrier()))).toBe('NO_LEADER');
    expect(codeOf(await cluster.failure(leader.replica.confirmLeadership()))).toBe('NO_LEADER');
    expect(codeOf(await cluster.failure(leader.propose('refused')))).toBe('NO_LEADER');
    cluster.network.heal(leader.id);
    expect(await cluster.converged(2)).toEqual(['before', 'after']);
  });
});

describe('linearizable reads', () => {
  it('see at every node what was acknowledged anywhere before', async () => {
    const leader = await startCluster();
    for (const node of cluster.nodes) {
      const text = `written before ${node.id} reads`;
      await cluster.outcome(leader.propose(text));
      await cluster.outcome(node.replica.readBarrier());
      expect(node.machine.texts).toContain(text);
    }
  });
});

describe('a store that fails', () => {
  it.each([
    ['a leader', 'not written', true, false],
    ['a leader', 'written', true, true],
    ['a follower', 'not written', false, false],
    ['a follower', 'written', false, true],
  ] as const)(
    'under %s with the batch %s costs nothing that was acknowledged',
    async (_who, _how, atLeader, isWritten) => {
      const leader = await startCluster();
      const [follower, other] = cluster.followersOf(leader);
      const victim = atLeader ? leader : follower;
      await cluster.outcome(other.propose('before'));
      victim.store.failNextPersist({ code: 'outcomeUnknown', isWritten });
      victim.store.failNextLoad('unavailable');
      const during = await cluster.settled(other.propose('during'));
      await cluster.clock.until(() => victim.replica.status().phase === 'running');
      await cluster.agreedLeader();
      await cluster.outcome(victim.propose('after'));
      const texts = await cluster.converged(2);
      if ('value' in during) expect(texts).toContain('during');
      expect(texts.filter((text) => text !== 'during')).toEqual(['before', 'after']);
      expect(new Set(texts).size).toBe(texts.length);
    },
  );
});

describe('restarts', () => {
  it('do not mistake the proposals of the run before for own ones', async () => {
    const leader = await startCluster();
    const [victim] = cluster.followersOf(leader);
    await cluster.outcome(victim.propose('old'));
    await cluster.outcome(victim.replica.stop());
    await victim.restart();
    await cluster.agreedLeader();
    expect(await cluster.outcome(victim.propose('new'))).toMatchObject({ text: 'new' });
    expect(await cluster.converged(2)).toEqual(['old', 'new']);
  });
});

describe('questions to the leader', () => {
  it('are answered by it, from any node', async () => {
    const leader = await startCluster();
    const [follower] = cluster.followersOf(leader);
    const text = new TextDecoder();
    for (const asker of [leader, follower]) {
      const answer = await cluster.outcome(asker.replica.askLeader(new TextEncoder().encode('who?')));
      expect(text.decode(answer)).toBe(`${leader.id} answers ${asker.id}: who?`);
    }
  });
});

describe('a bad network and bad disks', () => {
  it.each([1, 2, 3, 4])('applies each proposal at most once, and everything acknowledged (seed %i)', async (seed) => {
    await startCluster();
    const disturb = (round: number, chance: Chance): void => {
      if (round % 20 === 10) isolateFor(cluster, chance(3), 150);
      if (round % 15 === 5)
        cluster.nodes[chance(3)]?.store.failNextPersist({ code: 'outcomeUnknown', isWritten: chance(2) === 0 });
    };
    await proposeOnBadNetwork(cluster, {
      seed,
      rounds: 60,
      droppedOf100: 10,
      repeatedOf100: 25,
      disturb,
    });
  });
});

describe('a cluster with checkpoints', () => {
  it('keeps its logs short, in memory and on disk, and needs no snapshot in a rolling restart', async () => {
    const leader = await startCluster(3, CHECKPOINTS);
    await write(leader, 1, WRITES);
    await cluster.converged(WRITES);
    for (const { replica, disk } of cluster.nodes) {
      const { checkpointIndex, appliedIndex, firstLogIndex, lastLogIndex } = replica.status();
      expect(appliedIndex - checkpointIndex).toBeLessThan(2 * EVERY);
      expect(lastLogIndex - firstLogIndex).toBeLessThan(MOST_ENTRIES_KEPT);
      expect(disk.entries.length).toBeLessThan(MOST_ENTRIES_KEPT);
    }
    for (const node of cluster.nodes) {
      const { checkpointIndex } = node.replica.status();
      await cluster.outcome(node.replica.stop());
      await node.restart();
      expect(node.machine.lastIndex).toBe(checkpointIndex);
      await cluster.agreedLeader();
    }
    await write(cluster.nodes[0] ?? leader, WRITES + 1, 2 * WRITES);
    expect(await cluster.converged(2 * WRITES)).toEqual(written(2 * WRITES));
    expect(cluster.nodes.flatMap(({ events }) => events).filter((event) => event.startsWith('snapshot'))).toEqual([]);
  });

  it('works on one node alone', async () => {
    cluster = new ReplicaCluster(1, { everyEntries: EVERY, trailingEntries: 0 });
    await cluster.start();
    await write(await cluster.agreedLeader(), 1, WRITES);
    await cluster.stop();
    await cluster.nodes[0]?.restart();
    await cluster.agreedLeader();
    expect(await cluster.converged(WRITES)).toEqual(written(WRITES));
  });
});

describe('a follower that was away for longer than the log reaches back, FAILURE-MODES 20', () => {
  it.each([true, false])('survives an installation of unknown outcome (written: %s)', async (isWritten) => {
    const leader = await startCluster(3, CHECKPOINTS);
    const [away] = cluster.followersOf(leader);
    cluster.network.isolate(away.id);
    await write(leader, 1, WRITES);
    away.checkpointStore.failNext('installSnapshot', { code: 'outcomeUnknown', isWritten });
    cluster.network.heal(away.id);
    expect(await cluster.converged(WRITES)).toEqual(written(WRITES));
    await write(away, WRITES + 1, 2 * WRITES);
    expect(await cluster.converged(2 * WRITES)).toEqual(written(2 * WRITES));
    await cluster.outcome(away.replica.readBarrier());
    await cluster.outcome(away.replica.stop());
    await away.restart();
    expect(await cluster.converged(2 * WRITES)).toEqual(written(2 * WRITES));
  });
});

describe('a bad network and bad disks, with a checkpoint every few entries', () => {
  async function story(seed: number) {
    await startCluster(3, CHECKPOINTS);
    const disturb = async (round: number, chance: Chance): Promise<void> => {
      if (round % 16 === 4) isolateFor(cluster, chance(3), 400);
      if (round % 9 === 5) breakStoreOf(chance(3), chance);
      if (round % 20 === 15) await restart(chance(3));
    };
    const { acknowledged, applied } = await proposeOnBadNetwork(cluster, {
      seed,
      rounds: 80,
      droppedOf100: 5,
      repeatedOf100: 10,
      disturb,
    });
    await cluster.stop();
    await Promise.all(cluster.nodes.map((node) => node.restart()));
    await cluster.agreedLeader();
    // What is on the disks is what was in memory.
    expect(await cluster.converged(acknowledged.length)).toEqual(applied);
    return { acknowledged, applied, events: cluster.nodes.flatMap(({ events }) => events) };
  }

  function breakStoreOf(position: number, chance: (below: number) => number): void {
    const node = cluster.nodes[position];
    const fault = { code: 'outcomeUnknown', isWritten: chance(2) === 0 } as const;
    const broken = (['save', 'installSnapshot', 'openView', 'compactLog', 'persist'] as const)[chance(5)] ?? 'persist';
    if (broken === 'persist') node?.store.failNextPersist(fault);
    else node?.checkpointStore.failNext(broken, { ...fault, isWritten: broken !== 'openView' && fault.isWritten });
  }

  async function restart(position: number): Promise<void> {
    const node = cluster.nodes[position];
    if (node === undefined) return;
    await cluster.outcome(node.replica.stop());
    await node.restart();
  }

  it.each([1, 2, 3, 4, 5, 6])(
    'applies each proposal at most once, and everything acknowledged (seed %i)',
    async (seed) => {
      await story(seed);
    },
  );

  it('leads to the same story from the same seed', async () => {
    const first = await story(7);
    await cluster.stop();
    expect(await story(7)).toEqual(first);
  });
});
