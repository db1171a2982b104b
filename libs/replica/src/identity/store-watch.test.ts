import { logIndex, nodeId } from '@latchkey/raft';
import { MemoryDisk, MemoryIdentityStore, MemoryLogStore } from '@latchkey/storage-memory';
import { describe, expect, it } from 'vitest';
import type { StoreIdentity } from '../ports/identity-store.js';
import { NO_MEMBERS } from '../quorum-of.js';
import { positionOf, standingOf, wantsItsVoteBack } from './store-standing.js';
import { StoreWatch, type StoreWatchHost } from './store-watch.js';

const N1 = nodeId('n1');
const MEMBERS = { ...NO_MEMBERS, voters: [N1, nodeId('n2'), nodeId('n3')] };

async function watchOf(stored: Partial<StoreIdentity>, role = 'follower', disk = new MemoryDisk('store')) {
  const store = new MemoryIdentityStore(disk);
  const durable = await new MemoryLogStore(disk).load();
  const identity = { ...(await store.identify()), ...stored };
  const standing = standingOf(identity, durable, { nodeId: N1, configured: MEMBERS, configuredPeers: MEMBERS.voters });
  const host: StoreWatchHost = {
    view: { role, leaderId: role === 'leader' ? N1 : null } as StoreWatchHost['view'],
    connectedPeers: () => [],
    position: () => null,
    latestMembership: () => MEMBERS,
    nowMs: () => 0,
    send: () => undefined,
    forgetProgress: () => undefined,
    changeMembership: async () => undefined,
    confirmLeadership: async () => undefined,
    schedule: () => undefined,
    warn: () => undefined,
  };
  const loaded = positionOf(durable);
  return new StoreWatch({
    nodeId: N1,
    incarnation: 1,
    store,
    identity,
    standing,
    loaded,
    host,
    onVoteRegained: () => undefined,
  });
}

describe('StoreWatch', () => {
  it('does not report an unused store as new once it has recorded the founders', async () => {
    expect((await watchOf({})).claim().isNew).toBe(true);
    expect((await watchOf({ founders: MEMBERS.voters })).claim().isNew).toBe(false);
  });

  it('records a snapshot and a promotion independently', async () => {
    const disk = new MemoryDisk('store');
    disk.identity.wantsVoteBack = true;
    const watch = await watchOf({}, 'follower', disk);
    const stored = () => {
      const identity = { ...disk.identity, isNew: false, peers: [...disk.identity.peers.values()] };
      return [identity.peers[0]?.knownIndex, wantsItsVoteBack(identity, N1)];
    };
    await watch.snapshotAccepted(logIndex(9));
    expect(stored()).toEqual([9, true]);
    watch.voteGiven('store');
    await watch.idle();
    expect(stored()).toEqual([9, false]);
  });

  it.each([
    ['follower', true],
    ['leader', false],
  ])('as a %s, waits for a leader to confirm its promotion: %s', async (role, isWaiting) => {
    const watch = await watchOf({ wantsVoteBack: true }, role);
    watch.beat();
    expect(watch.wantsVoteBack).toBe(isWaiting);
  });
});
