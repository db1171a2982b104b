import { Scheduler } from '@latchkey/scheduler';
import type { ApplyResult } from '@latchkey/state-machine';
import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { ResultParts } from './result-parts.js';

// Only these fields are read.
const RESULT = { grants: [], revisions: [] } as unknown as ApplyResult;

it('reports the error of a listener, and passes later results on', async () => {
  const clock = new VirtualClock();
  const scheduler = new Scheduler(clock);
  const later = vi.spyOn(scheduler, 'later');
  const told: number[] = [];
  const parts = new ResultParts(scheduler, (_part, proposedAtMs) => {
    if (proposedAtMs === 1) throw new Error('a bug');
    told.push(proposedAtMs);
  });
  for (const proposedAtMs of [1, 2]) parts.add(RESULT, proposedAtMs);
  await Promise.all([expect(later.mock.results[0]?.value).rejects.toThrow('a bug'), clock.settle()]);
  expect([told, parts.isEmpty]).toEqual([[2], true]);
});
