import { describe, expect, it } from 'vitest';
import { MAX_SNAPSHOT_CHUNK_BYTES, MAX_SNAPSHOT_CHUNKS_IN_FLIGHT, MAX_SNAPSHOT_CHUNKS_TO_STAGE } from '../limits.js';
import { chances } from '../../../../test/support/chances.js';
import {
  GIVE_UP_MS,
  MANY_ROWS,
  ended,
  expectClean,
  expectSame,
  installed,
  rowsOf,
  untilEnded,
  worldWith,
} from '../test-support/snapshot-story.js';

describe('snapshots on a bad link', () => {
  const SEEDS = 120;
  const MAX_ROWS = 24;
  const MAX_DELAY_MS = 60;

  async function story(seed: number): Promise<boolean> {
    const chance = chances(seed);
    const rows = rowsOf(chance(MAX_ROWS), 1).map(({ key }, number) => ({
      key,
      value: Buffer.alloc(chance(3) === 0 ? chance(2 * MAX_SNAPSHOT_CHUNK_BYTES) : chance(500), seed + number),
    }));
    const world = worldWith(rows);
    const lostOf100 = chance(3) * 15;
    const repeatedOf100 = chance(40);
    const isReordering = chance(2) === 0;
    const delayMs = (): number => 1 + chance(isReordering ? MAX_DELAY_MS : 3);
    world.fateOf = () => {
      if (chance(100) < lostOf100) return [];
      return chance(100) < repeatedOf100 ? [delayMs(), delayMs() * 4] : [delayMs()];
    };
    world.peer.store.delayMs = chance(3) * 10;
    world.leader.store.delayMs = chance(3) * 10;
    if (chance(4) === 0) world.peer.store.worksFor = chance(30);
    const disconnections = chance(4);
    for (let number = 0; number < disconnections; number += 1) {
      const atMs = chance(1_500);
      world.clock.setTimer(atMs, () => world.setConnected(false));
      world.clock.setTimer(atMs + chance(2 * GIVE_UP_MS), () => world.setConnected(true));
    }
    world.begin();
    const [delivered] = await untilEnded(world);
    world.setConnected(true);
    const arrived = installed(world);
    if (delivered === true) expect(arrived).toBeDefined();
    if (arrived !== undefined) expectSame(arrived, rows);
    await expectClean(world);
    expect(ended(world)).toHaveLength(1);
    return delivered === true;
  }

  it(`bring exactly the rows that were sent, or fail, and always end (${SEEDS} seeds)`, async () => {
    let delivered = 0;
    for (let seed = 1; seed <= SEEDS; seed += 1) if (await story(seed)) delivered += 1;
    // A property that only ever saw failures would prove nothing, and one that saw none little.
    expect(delivered).toBeGreaterThan(SEEDS / 2);
    expect(delivered).toBeLessThan(SEEDS);
  });

  it.each([1, 2, 3, 4, 5])('never have more unacknowledged chunks than the window (seed %d)', async (seed) => {
    const chance = chances(seed);
    const world = worldWith(rowsOf(MANY_ROWS));
    world.peer.store.delayMs = 10;
    let stagedCount = 0;
    let mostAhead = 0;
    world.fateOf = (message) => {
      if (message.type === 'snapshotProgress') stagedCount = message.nextSequence;
      if (message.type === 'snapshotChunk') mostAhead = Math.max(mostAhead, message.sequence + 1 - stagedCount);
      return chance(10) === 0 ? [] : [1 + chance(3), 1 + chance(MAX_DELAY_MS)];
    };
    world.begin();
    expect(await untilEnded(world)).toEqual([true]);
    expect(mostAhead).toBe(MAX_SNAPSHOT_CHUNKS_IN_FLIGHT);
  });

  it('never queue more chunks before the store than the limit, even if the sender ignores the window', async () => {
    const recorded = worldWith(rowsOf(MANY_ROWS));
    recorded.begin();
    await untilEnded(recorded);
    expect(recorded.chunks.length).toBeGreaterThan(2 * MAX_SNAPSHOT_CHUNKS_TO_STAGE);

    const world = worldWith([]);
    for (const chunk of recorded.chunks) world.deliverToPeer(chunk);
    await world.clock.advance(1);
    expect(world.answers.at(-1)).toMatchObject({ state: 'receiving', nextSequence: MAX_SNAPSHOT_CHUNKS_TO_STAGE });
    // An orderly sender loses none.
    expect(MAX_SNAPSHOT_CHUNKS_TO_STAGE).toBeGreaterThanOrEqual(MAX_SNAPSHOT_CHUNKS_IN_FLIGHT);
  });
});
