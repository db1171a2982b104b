import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { Sleeps } from '../../waiting/sleeps.js';
import { ValidatorTurns } from './validator-turns.js';

it('pauses whenever its validators have blocked for 50 ms, and keeps their order', async () => {
  const timers = new VirtualClock({ isForSdk: true });
  let nowMs = 1_000;
  const events: unknown[] = [];
  const turns = new ValidatorTurns({ clock: { nowMs: () => nowMs }, sleeps: new Sleeps(timers) }, () =>
    events.push('pause'),
  );
  const results = [49, 1, 30, 70, 5].map((ms) => turns.run(async () => (events.push(ms), (nowMs += ms), ms)));
  await timers.advance(0);
  expect(events.splice(0)).toEqual([49, 1, 'pause']);
  await timers.advance(1);
  expect(events.splice(0)).toEqual([30, 70, 'pause']);
  await timers.advance(1);
  expect([events, await Promise.all(results)]).toEqual([[5], [49, 1, 30, 70, 5]]);
});

it('skips a call that was given up while it waited', async () => {
  const timers = new VirtualClock({ isForSdk: true });
  let nowMs = 0;
  const turns = new ValidatorTurns({ clock: { nowMs: () => nowMs }, sleeps: new Sleeps(timers) }, () => undefined);
  const late = new AbortController();
  const outcomes = Promise.allSettled([1, 2].map(() => turns.run(async () => (nowMs += 50), late.signal)));
  late.abort('too late');
  await timers.advance(1);
  expect(await outcomes).toMatchObject([{ value: 50 }, { reason: 'too late' }]);
});
