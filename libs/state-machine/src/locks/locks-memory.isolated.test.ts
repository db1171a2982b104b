import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { collectWholeHeap, heapGrowthBytes } from '../../../../test/support/heap.js';
import { lease } from '../test-support/commands.js';
import { LockHistory, MAX_HOLDS } from './lock-history.js';
import { PLAIN_TERMS } from './command-types.js';
import { NestedWaits } from './nested-waits.js';
import { Queues } from './queues.js';

const COUNT = 50_000;
/** An entry of a map has more. */
const MAX_BYTES_EACH = 16;
const LEASE = lease(1);
const EMPTY = new Uint8Array(0);

/** What stays for each number, once `use` has filled what it may keep. */
function bytesKeptBy(use: (number: number) => void): number {
  const warmUp = 2 * MAX_HOLDS;
  for (let number = 1; number <= warmUp; number += 1) use(number);
  const growthBytes = heapGrowthBytes(() => {
    for (let number = 1; number <= COUNT; number += 1) use(warmUp + number);
  });
  // This keeps the subject alive during the measurement.
  use(warmUp + COUNT + 1);
  return growthBytes / COUNT;
}

it('the history keeps nothing of a lock whose holds it has dropped', () => {
  const history = new LockHistory();
  const bytes = bytesKeptBy((number) =>
    history.add({
      entryId: { space: 'locks', name: `job/${number}`, leaseId: LEASE },
      mode: 'exclusive',
      weight: 1,
      fencingToken: number,
      fromRevision: number,
      fromMs: 0,
      untilRevision: number + 1,
      untilMs: 0,
      reason: 'released',
      content: EMPTY,
    }),
  );
  expect(bytes).toBeLessThan(MAX_BYTES_EACH);
});

it('nothing is kept of a token under which no request waits any more', () => {
  const waits = new NestedWaits();
  const bytes = bytesKeptBy((token) => {
    const request = { terms: PLAIN_TERMS, chain: [token], lockCount: 1, entries: [], attachedTo: LEASE };
    waits.add(request);
    waits.delete(request);
  });
  expect(bytes).toBeLessThan(MAX_BYTES_EACH);
});

it('a thawed view is let go, because it would note every later lock', async () => {
  const queues = new Queues();
  const view = new WeakRef(queues.freeze(1));
  queues.thaw();
  // A new WeakRef keeps its target until the end of the turn.
  await setImmediate();
  collectWholeHeap();
  expect([view.deref(), queues.isUnsettled]).toEqual([undefined, false]);
});
