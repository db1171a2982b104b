import { nodeId, term } from '@latchkey/raft';
import { describe, expect, it } from 'vitest';
import { MANY_ROWS, rowsOf, worldWith } from '../test-support/snapshot-story.js';
import { ELECTION_TIMEOUT_MS, HEARTBEAT_MS, LEADER, type TransferWorld } from '../test-support/transfer-world.js';

const NEXT_LEADER = nodeId('n3');
/** Decision 11. */
const PATIENCE_MS = 10 * ELECTION_TIMEOUT_MS;
const REPLACED = ['in begun', 'in failed', 'in begun'];

/** The peer has acknowledged so many chunks, and the sender hears no further response. */
async function deafAfter(heardCount: number): Promise<TransferWorld> {
  const world = worldWith(rowsOf(MANY_ROWS));
  world.fateOf = (message) => (message.type === 'snapshotProgress' && message.nextSequence > heardCount ? [] : [1]);
  world.begin();
  await world.clock.advance(HEARTBEAT_MS);
  return world;
}

/** The next leader sends its first chunk once. */
function elect(world: TransferWorld): void {
  const first = world.chunks[0] ?? expect.fail('no chunk');
  world.peerView = { role: 'follower', term: term(4), leaderId: NEXT_LEADER };
  world.peer.transfers.takeChunk(NEXT_LEADER, { ...first, transferId: 1, leaderTerm: term(4) }, world.peerView);
  world.peer.schedule();
}

/** Lets time pass while the transport reports bytes of the former leader, as on a narrow link. */
async function trickle(world: TransferWorld, durationMs: number): Promise<void> {
  for (let passedMs = 0; passedMs < durationMs; passedMs += HEARTBEAT_MS) {
    world.peer.transfers.transferring(LEADER);
    await world.clock.advance(HEARTBEAT_MS);
  }
}

describe("a former leader's snapshot", () => {
  it('makes way at once if its sender has heard no response', async () => {
    const world = await deafAfter(0);
    elect(world);
    expect(world.peer.observed).toEqual(REPLACED);
  });

  it.each(['is gone', 'repeats a chunk'])('makes way in time, and unasked, if its sender %s', async (how) => {
    const world = await deafAfter(3);
    if (how === 'is gone') world.fateOf = () => [];
    elect(world);
    await world.clock.advance(PATIENCE_MS - 2 * HEARTBEAT_MS);
    expect(world.peer.observed).toEqual(['in begun']);
    await world.clock.advance(3 * HEARTBEAT_MS);
    expect(world.peer.observed).toEqual(REPLACED);
    expect(world.answers).toContainEqual(expect.objectContaining({ transferId: 1, nextSequence: 1 }));
  });

  it('makes way although copies of a chunk are crossing a narrow link', async () => {
    const world = await deafAfter(3);
    elect(world);
    await trickle(world, PATIENCE_MS + ELECTION_TIMEOUT_MS);
    expect(world.peer.observed).toEqual(REPLACED);
  });

  it('stays while a new chunk is crossing a narrow link', async () => {
    const world = await deafAfter(3);
    world.fateOf = () => [];
    elect(world);
    await trickle(world, 2 * PATIENCE_MS);
    expect(world.peer.observed).toEqual(['in begun']);
  });

  it("stays while it waits for the peer's own store", async () => {
    const world = worldWith(rowsOf(MANY_ROWS));
    world.begin();
    await world.clock.until(() => world.answers.length > 1);
    world.peer.store.delayMs = 2 * PATIENCE_MS;
    await world.clock.advance(HEARTBEAT_MS);
    elect(world);
    await world.clock.advance(PATIENCE_MS + ELECTION_TIMEOUT_MS);
    expect(world.peer.observed).toEqual(['in begun']);
  });
});
