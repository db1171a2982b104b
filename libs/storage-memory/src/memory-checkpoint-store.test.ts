import { setImmediate } from 'node:timers/promises';
import { logIndex, term } from '@latchkey/raft';
import { expect, it } from 'vitest';
import { MemoryCheckpointStore, MemoryDisk, MemoryLogStore } from './index.js';

const POSITION = { index: logIndex(1), term: term(1) };
const META = { ...POSITION, membership: { voters: [], votersOutgoing: [], learners: [] } };
const [PAGES, PAGE_ROWS] = [100, 500];
const keyOf = (row: number) => Uint8Array.of(row >> 8, row & 0xff);

it('saves many rows over many turns, and shows none of them before the last', async () => {
  const disk = Object.assign(new MemoryDisk(), { base: POSITION, checkpoint: { meta: META, rows: new Map() } });
  const store = new MemoryCheckpointStore(disk);
  await new MemoryLogStore(disk).load();
  let takenPages = 0;
  function* pages() {
    for (; takenPages < PAGES; takenPages += 1)
      yield Array.from({ length: PAGE_ROWS }, (_, row) => ({
        key: keyOf(takenPages * PAGE_ROWS + row),
        value: keyOf(0),
      }));
  }
  const saving = store.save({ meta: META, changes: pages() });
  const takenByTurn: number[] = [];
  for (; disk.checkpoint.rows.size === 0; await setImmediate()) takenByTurn.push(takenPages);
  expect(disk.checkpoint.rows.size).toBe(PAGES * PAGE_ROWS);
  await saving;
  expect(takenByTurn.filter((count) => count < PAGES).length).toBeGreaterThan(3);
  expect(takenByTurn.filter((count) => count === PAGES).length).toBeGreaterThan(3);
});
