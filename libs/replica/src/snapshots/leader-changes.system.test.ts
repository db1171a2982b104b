import { describe, expect, it, onTestFinished } from 'vitest';
import { MAX_SNAPSHOT_CHUNK_BYTES } from '../limits.js';
import { ELECTION_TIMEOUT_MS, ReplicaCluster, type TestNode } from '../test-support/replica-cluster.js';

const CHUNKS = 12;
/** A whole transfer takes four times as long as a leader lasts. */
const CHUNKS_PER_TERM = 3;
const CHECKPOINTS = { everyEntries: 4, trailingEntries: 2 };

/** A follower has lost its disk. Each round lets a few more chunks through to it. */
async function wipeFollower() {
  const cluster = new ReplicaCluster(5, CHECKPOINTS, true);
  onTestFinished(() => cluster.stop());
  await cluster.start();
  const first = await cluster.agreedLeader();
  const [wiped, second] = cluster.followersOf(first);
  const others = cluster.nodes.filter((node) => node !== wiped);
  await cluster.outcome(wiped.replica.stop());
  for (let count = 0; count < CHUNKS; count += 1)
    await cluster.outcome(first.propose('x'.repeat(MAX_SNAPSHOT_CHUNK_BYTES)));
  const passed = new Set<string>();
  let allowed = 0;
  cluster.network.fateOf = (from, _to, message) => {
    if (message.type !== 'snapshotChunk' || message.sequence === 0) return 'deliver';
    const chunk = `${from} ${message.transferId} ${message.sequence}`;
    if (passed.size < allowed) passed.add(chunk);
    return passed.has(chunk) ? 'deliver' : 'drop';
  };
  await wiped.restartWiped();
  const round = async (): Promise<TestNode> => {
    allowed = passed.size;
    for (let count = 0; count < CHUNKS_PER_TERM; count += 1) {
      allowed += 1;
      await cluster.clock.advance(2 * ELECTION_TIMEOUT_MS);
    }
    return cluster.agreedLeader(others);
  };
  const hasCaughtUp = (): boolean => wiped.machine.stateHash === second.machine.stateHash;
  const installs = (): number => wiped.events.filter((event) => event.startsWith('snapshot at')).length;
  return { cluster, first, second, round, hasCaughtUp, installs };
}

describe('a snapshot that takes longer than a leader lasts', () => {
  it.each([0, 3 * CHECKPOINTS.everyEntries])(
    'arrives while two leaders alternate, with %i writes each',
    async (writes) => {
      const { cluster, first, second, round, hasCaughtUp, installs } = await wipeFollower();
      for (let count = 0; count < CHUNKS; count += 1) {
        const leader = await round();
        if (hasCaughtUp()) break;
        for (let number = 0; number < writes; number += 1) await cluster.outcome(leader.propose('more'));
        await cluster.outcome(leader.replica.transferLeadership((leader === first ? second : first).id));
      }
      expect(hasCaughtUp()).toBe(true);
      expect(installs()).toBe(1);
    },
  );

  it('arrives while each leader in turn is cut off', async () => {
    const { cluster, round, installs } = await wipeFollower();
    for (let count = 0; count < CHUNKS / 2 && installs() === 0; count += 1) {
      const leader = await round();
      cluster.network.isolate(leader.id);
      await cluster.clock.advance(4 * ELECTION_TIMEOUT_MS);
      cluster.network.heal(leader.id);
    }
    expect(installs()).toBe(1);
  });

  it('is sent by the next leader if its sender is gone', async () => {
    const { cluster, round, hasCaughtUp, installs } = await wipeFollower();
    cluster.network.isolate((await round()).id);
    cluster.network.fateOf = () => 'deliver';
    await cluster.clock.until(hasCaughtUp, 20 * ELECTION_TIMEOUT_MS);
    expect(installs()).toBe(1);
  });
});
