import { describe, expect, it } from 'vitest';
import { atOnce } from '@latchkey/scheduler';
import { leaseId } from '@latchkey/state-machine';
import { LocalLog } from '../leases/lessor/test-support/local-log.js';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { LockView } from './lock-view.js';
import { QueueTimes } from './queue-times.js';

const CANDIDATES = 10;
const VALUE_BYTES = 512 * 1024;
const MAX_ANSWER_BYTES = 4 * 1024 * 1024;

/** Each of the candidates proclaims as much as it may, in each election. */
function contested(...elections: readonly string[]): LockView {
  const log = new LocalLog();
  for (let count = 1; count <= CANDIDATES; count += 1) {
    const id = leaseId(String(count).padStart(16, '0'));
    log.apply([{ type: 'leaseGrant', leaseId: id, ttlMs: 60_000 }]);
    for (const name of elections)
      log.apply([
        { type: 'queueEnter', space: 'elections', name, leaseId: id, wait: true, value: new Uint8Array(VALUE_BYTES) },
      ]);
  }
  return new LockView(log.machine, new QueueTimes(), new VirtualClock());
}

describe('elections whose candidates proclaim much', () => {
  it('are shown with the holder and those who are next, as many as fit in an answer', () => {
    const { holders, queue } = atOnce(contested('leader').inspect('elections', 'leader'));
    expect(holders).toHaveLength(1);
    expect(queue.map(({ position }) => position)).toEqual(queue.map((_, index) => index + 1));
    expect(queue.length).toBeGreaterThan(0);
    expect((1 + queue.length) * VALUE_BYTES).toBeLessThan(MAX_ANSWER_BYTES);
  });

  it('are listed as far as they fit in an answer', () => {
    const names = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i'];
    const { locks, more } = atOnce(contested(...names).list('elections', ''));
    expect([more, locks[0]?.more]).toEqual([true, true]);
    const entries = locks.flatMap(({ holders, queue }) => [...holders, ...queue]);
    expect(entries.length).toBeGreaterThan(0);
    expect(entries.length * VALUE_BYTES).toBeLessThan(MAX_ANSWER_BYTES);
  });
});
