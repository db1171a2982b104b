import { readdirSync, readFileSync } from 'node:fs';
import { outcomeOf } from '@latchkey/job-status';
import { expect, it } from 'vitest';
import { endOf, step, type RunEvent, type RunState } from './run-machine.js';

function outcomeAfter(types: readonly RunEvent['type'][], facts: Partial<RunEvent>) {
  let run: RunState = { job: { name: 'billing', timeoutMs: 1_000 }, fireTimeMs: 0, nextFireMs: 60_000 };
  for (const type of types)
    [run] = step(Object.freeze(run), { type, nowMs: 1, lock: 'held', isUnlocked: false, canMove: false, ...facts });
  return run.end && outcomeOf(run.end);
}

it.each([
  [['returned'], {}, 'succeeded'],
  [['threw'], {}, 'failed'],
  [['returned'], { lock: 'lost' }, 'lostLock'],
  [['saveRefused', 'returned'], {}, 'lostLock'],
  [['saveRefused', 'threw'], { lock: 'released' }, 'failed'],
  [['timeout', 'stopping', 'returned'], {}, 'timedOut'],
  [['timeout', 'threw'], { lock: 'lost' }, 'lostLock'],
  [['stopping', 'returned'], {}, 'succeeded'],
  [['stopping', 'timeout', 'returned'], { canMove: true }, 'stopped'],
  [['stopping', 'threwBeforeStop'], {}, 'failed'],
  [['shutdown', 'returned'], { canMove: true }, 'succeeded'],
  [['shutdown', 'threw'], {}, 'stopped'],
  [['uncaught', 'stopping', 'threw'], {}, 'crashed'],
] as const)('the events %j with %j end a run as %s', (types, facts, outcome) => {
  expect(outcomeAfter(types, facts)).toBe(outcome);
});

it.each([
  ['startCutShort', {}, 'lostLock'],
  ['startCutShort', { stop: 'stop' }, 'stopped'],
  ['givenUp', {}, 'failed'],
  ['skippedBySubscriber', {}, 'failed'],
] as const)('without a call, %s with %j ends a run as %s', (cause, run, outcome) => {
  expect(outcomeOf(endOf(cause, run))).toBe(outcome);
});

it('is the only file that gives a run its end', () => {
  const folder = new URL('.', import.meta.url);
  const deciding = readdirSync(folder)
    .filter((name) => !name.endsWith('.test.ts'))
    .filter((name) =>
      /\boutcome: [^,]*'(succeeded|failed|interrupted)'/.test(readFileSync(new URL(name, folder), 'utf8')),
    );
  expect(deciding).toEqual(['run-machine.ts']);
});
