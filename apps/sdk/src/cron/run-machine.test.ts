import { readdirSync, readFileSync } from 'node:fs';
import { outcomeOf } from '@latchkey/job-status';
import { expect, it } from 'vitest';
import { endOf, step, type RunEffect, type RunEvent, type RunState } from './run-machine.js';

function outcomeAfter(types: readonly RunEvent['type'][], facts: Partial<RunEvent>) {
  let run: RunState = { job: { name: 'billing', timeoutMs: 1_000 }, fireTimeMs: 0, nextFireMs: 60_000 };
  for (const type of types)
    [run] = step(Object.freeze(run), { type, nowMs: 1, lock: 'held', isUnlocked: false, canMove: false, ...facts });
  return run.end && outcomeOf(run.end);
}

it.each([
  [['returned'], {}, 'succeeded'],
  [['threw'], {}, 'failed'],
  [['closing'], {}, undefined],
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

/** The effects of the last event. The events come `gapMs` apart. */
function effectsOf(
  types: readonly RunEvent['type'][],
  facts: Partial<RunEvent> & { timeoutMs?: number; gapMs?: number },
): string {
  let run: RunState = { job: { name: 'billing', timeoutMs: facts.timeoutMs }, fireTimeMs: 0, nextFireMs: 60_000 };
  let effects: RunEffect[] = [];
  for (const [index, type] of types.entries()) {
    const nowMs = (index + 1) * (facts.gapMs ?? 1);
    [run, ...effects] = step(run, { type, nowMs, lock: 'held', isUnlocked: false, canMove: false, ...facts });
  }
  expect(run.fireTimeMs).toBe(0);
  return effects.map(textOf).join(', ');
}

function textOf(effect: RunEffect): string {
  if (effect.type === 'timer') return `${effect.event} in ${effect.ms}`;
  if (effect.type === 'note') return `note ${Object.keys(effect.note).join()}`;
  return effect.type === 'showStuck' && effect.fireTimeMs === null ? 'hideStuck' : effect.type;
}

it.each([
  [['started'], {}, 'tickLater'],
  [['started'], { timeoutMs: 5 }, 'timeout in 5, tickLater'],
  [['tick'], { nowMs: 60_000 }, 'tickLater'],
  [['tick'], { nowMs: 60_001 }, 'warn'],
  [['tick'], { lock: 'lost' }, ''],
  [['timeout'], {}, 'error, note timedOutAtMs, abort'],
  [['stopping'], { canMove: true }, 'note interruptedBy, abort'],
  [['stopping', 'saving'], { canMove: true }, 'abort'],
  [['shutdown', 'stopping'], {}, ''],
  [['uncaught', 'shutdown'], { gapMs: 29_999 }, ''],
  [['uncaught', 'shutdown'], { gapMs: 30_000 }, 'note interruptedBy'],
  [['lockEnded'], { lock: 'lost' }, 'sessionLost in 10000'],
  [['lockEnded'], { lock: 'lost', isUnlocked: true, timeoutMs: 5 }, 'makeWayAtNextFireTime, unlocked in 1000'],
  [['lockEnded'], { lock: 'released', timeoutMs: 5 }, 'releaseIsOld in 5'],
  [['releaseIsOld'], { isUnlocked: true }, 'unlocked in 1000'],
  [['unlocked'], {}, 'detach, error, abandon'],
  [['sessionLost'], {}, 'warn, showStuck'],
  [['sessionLost'], { timeoutMs: 5 }, ''],
  [['wanted', 'sessionLost'], {}, 'detach, error, abandon'],
  [['sessionLost', 'wanted'], {}, 'detach, hideStuck, error, abandon'],
  [['sessionLost', 'returned'], { timeoutMs: 5 }, 'detach'],
  [['sessionLost', 'closing', 'returned'], {}, 'detach'],
] as const)('the events %j with %j end in the effects "%s"', (types, facts, effects) => {
  expect(effectsOf(types, facts)).toBe(effects);
});
