import type { MemoryDisk } from '@latchkey/storage-memory';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { LogStoreError } from './ports/log-store.js';
import { backupOf, IdentityCluster, LONG_MS, MANY, phaseOf } from './test-support/identity-cluster.js';
import { ELECTION_TIMEOUT_MS, type TestNode } from './test-support/replica-cluster.js';

let cluster: IdentityCluster;
let leader: TestNode;
/** Its store is checked. */
let voter: TestNode;
/** They install a snapshot while `voter` is away, and form a majority with it. */
let laggards: TestNode[];

beforeEach(async () => {
  cluster = new IdentityCluster(5);
  leader = await cluster.begun();
  [voter] = cluster.followersOf(leader);
  laggards = cluster.others(leader).slice(2);
});

afterEach(async () => {
  await cluster.stop();
  expect(cluster.nodes.filter(({ failure }) => failure !== null)).toEqual([]);
});

async function restart(node: TestNode, disk = node.disk) {
  await cluster.stopNode(node);
  node.disk = disk;
  await node.restart();
  await cluster.clock.advance(LONG_MS);
}

async function rejoin() {
  await cluster.stopNode(voter);
  await voter.restartWiped();
  await cluster.isVoterAgain(voter);
}

async function change(type: 'demote' | 'promote', node: TestNode) {
  await cluster.outcome(leader.replica.changeMembership({ type, node: node.id }));
  await cluster.clock.advance(LONG_MS);
}

async function skipEntries(node: TestNode, meanwhile = async () => {}) {
  cluster.network.isolate(node.id);
  await meanwhile();
  // The leader keeps its log for a follower that was recently active.
  await cluster.clock.advance(3 * ELECTION_TIMEOUT_MS);
  await cluster.write(leader, MANY);
  node.events.length = 0;
  for (const { id } of cluster.others(voter)) cluster.network.setCut(node.id, id, false);
  await cluster.clock.until(() => node.events.some((event) => event.startsWith('snapshot at')));
  await cluster.clock.advance(LONG_MS);
}

async function changeMembers() {
  const [, other] = cluster.followersOf(leader);
  await change('demote', other);
  await change('promote', other);
}

type Step = (node: TestNode) => Promise<void>;
const STEPS: Step[] = [restart, skipEntries, changeMembers];
const SEQUENCES = [[], ...STEPS.flatMap((first) => [[first], ...STEPS.map((second) => [first, second])])];

/** Leaves only the laggards running, each after a snapshot and `steps`. The first of them misses `skipped`. */
async function leaveLaggards(steps: Step[], skipped: () => Promise<void>) {
  for (const node of laggards) {
    await skipEntries(node, node === laggards[0] ? skipped : undefined);
    for (const step of steps) await step(node);
  }
  await stopTheRest();
}

async function stopTheRest() {
  for (const node of cluster.others(voter)) if (!laggards.includes(node)) await cluster.stopNode(node);
  cluster.network.heal(voter.id);
}

/** What the laggards see between the backup and their snapshot. */
const LOSSES: Record<string, () => Promise<void>> = {
  entries: async () => {
    await cluster.write(leader, MANY);
    // The growth of a peer's log is saved once a minute, or with a membership.
    await cluster.clock.advance(LONG_MS);
    await changeMembers();
  },
  'a restart': () => restart(voter),
  'a rejoin': rejoin,
};

/** What a voter may properly go through in the entries that a snapshot skips. */
const SKIPPED = {
  nothing: async () => {},
  'a restart': () => restart(voter),
  'a rejoin': rejoin,
};

async function rollBackAsLearner(backup: MemoryDisk) {
  await change('demote', voter);
  await restart(voter, backup);
  await change('promote', voter);
}

async function expectQuorumWithVoter() {
  const [first] = laggards as [TestNode];
  const majority = [voter, ...laggards];
  const elected = await cluster.agreedLeader(majority);
  if (elected !== first) await cluster.outcome(elected.replica.transferLeadership(first.id));
  expect((await cluster.agreedLeader(majority)).id).toBe(first.id);
  await cluster.outcome(first.propose('last'));
  expect((await cluster.converged(MANY, majority)).at(-1)).toBe('last');
}

describe.each(SEQUENCES.map((steps) => [steps.map(({ name }) => name), steps] as const))(
  'after a snapshot and %j, FAILURE-MODES 32',
  (_names, steps) => {
    it.each(Object.entries(LOSSES))('nodes refuse a voter whose store was rolled back past %s', async (_name, loss) => {
      const backup = backupOf(voter.disk);
      await loss();
      await cluster.clock.advance(LONG_MS);
      await leaveLaggards(steps, () => cluster.stopNode(voter));
      const said = cluster.watchRaftMessages(voter, () => true);
      await restart(voter, backup);
      expect(phaseOf(voter)).toBe('rejoining');
      expect(said).toEqual([]);
    });

    it.each(Object.entries({ ...SKIPPED, 'a rollback as a learner': rollBackAsLearner }))(
      'a node that missed %s counts the running voter',
      async (_name, skipped) => {
        const backup = backupOf(voter.disk);
        await restart(voter);
        await leaveLaggards(steps, async () => {
          await skipped(backup);
          cluster.network.isolate(voter.id);
        });
        await expectQuorumWithVoter();
      },
    );

    it.each(Object.entries(SKIPPED))('a node that missed %s admits the starting voter', async (_name, skipped) => {
      await leaveLaggards(steps, async () => {
        await skipped();
        await cluster.stopNode(voter);
      });
      await voter.restart();
      await expectQuorumWithVoter();
    });
  },
);

describe('a node that installed a snapshot', () => {
  it('refuses a store from before a rejoin, however long its uncommitted tail is', async () => {
    voter = leader;
    cluster.network.isolate(voter.id);
    await cluster.outcome(Promise.allSettled(Array.from({ length: MANY }, () => voter.propose('lost'))));
    const backup = backupOf(voter.disk);
    leader = await cluster.agreedLeader(cluster.others(voter));
    laggards = cluster
      .others(voter)
      .filter((node) => node !== leader)
      .slice(1);
    cluster.network.heal(voter.id);
    await rejoin();
    await cluster.clock.advance(LONG_MS);
    await leaveLaggards([], () => cluster.stopNode(voter));
    await restart(voter, backup);
    expect(phaseOf(voter)).toBe('rejoining');
  });

  it('admits a rejoined voter that was first started on its former store', async () => {
    const [node] = laggards as [TestNode];
    const former = voter.disk;
    await skipEntries(node, rejoin);
    const current = voter.disk;
    await cluster.stopNode(voter);
    await stopTheRest();
    await restart(voter, former);
    await restart(voter, current);
    await expectQuorumWithVoter();
  });

  it.each(['a restart', 'a failed installation'])(
    'counts a learner that is wiped and promoted after %s',
    async (event) => {
      const [node] = laggards as [TestNode];
      cluster.network.isolate(node.id);
      await change('demote', voter);
      await cluster.write(leader, MANY);
      const install = vi.spyOn(node.checkpointStore, 'installSnapshot');
      if (event !== 'a restart') install.mockRejectedValueOnce(new LogStoreError('unavailable', 'the store is away'));
      cluster.network.heal(node.id);
      await cluster.converged(2 * MANY);
      await cluster.clock.advance(LONG_MS);
      expect(install).toHaveResolvedTimes(1);
      if (event === 'a restart') await restart(node);
      await cluster.stopNode(node);
      await cluster.stopNode(voter);
      await voter.restartWiped();
      await cluster.clock.advance(2 * LONG_MS);
      await change('promote', voter);
      await restart(node);
      await stopTheRest();
      await expectQuorumWithVoter();
    },
  );

  it.each([true, false])(
    'counts a rejoined voter after failing to save its records (restart: %s)',
    async (restarts) => {
      const [node] = laggards as [TestNode];
      cluster.network.isolate(node.id);
      await rejoin();
      await cluster.clock.advance(LONG_MS);
      await cluster.write(leader, MANY);
      node.peerFaults.push(
        ...Array.from({ length: 1000 }, () => new LogStoreError('unavailable', 'the store is away')),
      );
      cluster.network.heal(node.id);
      await cluster.clock.advance(LONG_MS);
      if (restarts) await cluster.stopNode(node);
      node.peerFaults.length = 0;
      if (restarts) await node.restart();
      await cluster.converged(2 * MANY);
      await stopTheRest();
      await expectQuorumWithVoter();
    },
  );
});
