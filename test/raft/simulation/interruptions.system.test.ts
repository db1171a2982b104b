import { StateMachine } from '@latchkey/state-machine';
import type { Steps } from '@latchkey/scheduler';
import { afterEach, expect, it, vi } from 'vitest';
import { ReadRequests } from '../../../libs/node-service/src/requests/read-requests.js';
import { Delivery } from '../../../libs/node-service/src/watch/delivery.js';
import { reportOf, simulate } from '../../simulator/index.js';
import { PROFILES } from '../../simulator/plan.js';

afterEach(() => vi.restoreAllMocks());

/** Returns a function that says whether the current turn has ended since. */
function markTurn() {
  let hasEnded = false;
  queueMicrotask(() => (hasEnded = true));
  return () => hasEnded;
}

/** Calls `onInterrupted` for each job of a generator method that starts in one turn and ends in another. */
function followJobs(prototype: object, method: string, onInterrupted: () => void) {
  const original: (...args: unknown[]) => Steps<unknown> = Reflect.get(prototype, method);
  vi.spyOn(prototype as Record<string, typeof original>, method).mockImplementation(function* (this: object, ...args) {
    const hasTurnEnded = markTurn();
    const result = yield* original.apply(this, args);
    if (hasTurnEnded()) onInterrupted();
    return result;
  });
}

function followEntries(onInterrupted: () => void) {
  const original = Reflect.get(StateMachine.prototype, 'continueApply');
  const unfinished = new Map<StateMachine, () => boolean>();
  vi.spyOn(StateMachine.prototype, 'continueApply').mockImplementation(function (this: StateMachine) {
    if (unfinished.get(this)?.() === true) onInterrupted();
    const result = original.call(this);
    if (result === null) unfinished.set(this, markTurn());
    else unfinished.delete(this);
    return result;
  });
}

it.for(PROFILES)('the profile %s interrupts reads, watches and applies', async (profile) => {
  const missing = new Set(['reads', 'watches', 'applies']);
  // These read only single keys and the current revision, which takes one step.
  if (profile === 'benchmark' || profile === 'partitions') missing.delete('reads');
  followJobs(ReadRequests.prototype, 'steps', () => missing.delete('reads'));
  followJobs(Delivery.prototype, 'deliverAll', () => missing.delete('watches'));
  followEntries(() => missing.delete('applies'));
  for (let seed = 7; seed <= 12 && missing.size > 0; seed += 1) {
    const result = await simulate({ seed, seconds: 3, profile });
    if (result.violation !== null) expect.fail(reportOf(result));
  }
  expect([...missing]).toEqual([]);
});

it('applies writes in the midst of reads of an old revision', async () => {
  const original = Reflect.get(StateMachine.prototype, 'rangeSteps');
  const overtaken: number[] = [];
  vi.spyOn(StateMachine.prototype, 'rangeSteps').mockImplementation(function* (this: StateMachine, query) {
    const { revision } = this;
    const result = yield* original.call(this, query);
    if (this.revision > revision) overtaken.push(revision);
    return result;
  });
  for (let seed = 1; seed <= 9 && overtaken.length === 0; seed += 1)
    expect((await simulate({ seed, seconds: 3, profile: 'calm' })).violation).toBeNull();
  expect(overtaken).not.toEqual([]);
});
