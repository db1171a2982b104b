import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { collectWholeHeap, heapGrowthBytes } from '../../../../test/support/heap.js';
import { commandEntry, membershipOf, N1, NO_BASE, position } from '../test-support/raft-builders.js';
import { RaftLog } from './raft-log.js';

const ENTRIES = 200_000;

it('keeps no memory for the entries that it has compacted', () => {
  const log = new RaftLog(NO_BASE, membershipOf([N1]), [commandEntry(1, 1)]);
  const data = new Uint8Array(0);
  const growthBytes = heapGrowthBytes(() => {
    for (let index = 1; index <= ENTRIES; index += 1) {
      log.append([commandEntry(index + 1, 1, data)]);
      log.compactTo(position(index, 1));
    }
  });
  expect(growthBytes / ENTRIES).toBeLessThan(4);
  expect(log.baseIndex).toBe(ENTRIES);
});

it('lets a compacted entry be collected while most of the log remains', async () => {
  const log = new RaftLog(NO_BASE, membershipOf([N1]), []);
  const entries = [1, 2, 3, 4, 5].map((index) => {
    const entry = commandEntry(index, 1);
    log.append([entry]);
    return new WeakRef(entry);
  });
  log.compactTo(position(2, 1));
  // A new WeakRef keeps its target until the end of the turn.
  await setImmediate();
  collectWholeHeap();
  expect(entries.map((entry) => entry.deref()?.index)).toEqual([undefined, undefined, 3, 4, log.lastIndex]);
});
