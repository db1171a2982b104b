import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ELECTION_TIMEOUT_MS, ReplicaCluster, type TestNode } from './test-support/replica-cluster.js';

const MIB = 1024 * 1024;
const ENTRY = 'x'.repeat(MIB / 4);
/** `maxUncommittedBytes` and `maxInFlightBytes` of the cluster. */
const MAX_BACKLOG_BYTES = (8 + 4) * MIB;
const SMALL_COUNT = 50;
const ENTRY_COUNT = 100;

describe('a follower that applies more slowly than the cluster commits', () => {
  let cluster: ReplicaCluster;
  let leader: TestNode;
  let slow: TestNode;
  let resume: () => void;

  beforeEach(async () => {
    cluster = new ReplicaCluster(3, { everyEntries: 20, trailingEntries: 5 });
    await cluster.start();
    leader = await cluster.agreedLeader();
    // The texts would otherwise fill the checkpoints and the state hashes.
    for (const { machine } of cluster.nodes) {
      const apply = machine.apply.bind(machine);
      machine.apply = (entry) => apply({ ...entry, command: entry.command.subarray(0, 5) });
    }
    [slow] = cluster.followersOf(leader);
    // It applies nothing while it reads a snapshot back from its store, but goes on receiving entries.
    const { checkpointStore } = slow;
    const gate = new Promise<void>((resolve) => (resume = resolve));
    const openView = checkpointStore.openView.bind(checkpointStore);
    checkpointStore.openView = () => gate.then(openView);
    cluster.network.isolate(slow.id);
    await cluster.clock.advance(3 * ELECTION_TIMEOUT_MS);
    for (let count = 0; count < SMALL_COUNT; count += 1) await cluster.outcome(leader.propose('small'));
    cluster.network.heal(slow.id);
    await cluster.clock.advance(10 * ELECTION_TIMEOUT_MS);
    for (let count = 0; count < ENTRY_COUNT; count += 1) await cluster.outcome(leader.propose(ENTRY));
  });

  afterEach(async () => {
    resume();
    await cluster.stop();
  });

  it.each([
    ['the log', 0],
    ['another snapshot', 3 * ENTRY_COUNT],
  ])('holds a bounded backlog, and catches up later from %s', async (_, moreCount) => {
    for (let count = 0; count < moreCount; count += 1) await cluster.outcome(leader.propose(ENTRY));
    await cluster.clock.advance(10 * ELECTION_TIMEOUT_MS);
    const backlogBytes = (slow.replica.status().commitIndex - SMALL_COUNT) * ENTRY.length;
    expect(backlogBytes).toBeGreaterThan(MAX_BACKLOG_BYTES / 2);
    expect(backlogBytes).toBeLessThanOrEqual(MAX_BACKLOG_BYTES + 2 * ENTRY.length);
    resume();
    await cluster.clock.until(() => slow.machine.commands.length === leader.machine.commands.length);
  });

  it('delays commits while the quorum needs it, and keeps the leader in place', async () => {
    const before = leader.replica.status();
    cluster.network.isolate(cluster.followersOf(leader)[1].id);
    const proposal = leader.propose('last');
    await cluster.clock.advance(5 * ELECTION_TIMEOUT_MS);
    expect(leader.replica.status()).toMatchObject({ role: 'leader', commitIndex: before.commitIndex });
    resume();
    expect(await cluster.outcome(proposal)).toMatchObject({ text: 'last' });
  });
});
