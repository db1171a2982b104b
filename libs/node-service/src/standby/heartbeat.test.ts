import type { RosterView } from '@latchkey/replica';
import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { Heartbeat } from './heartbeat.js';

const VIEW: RosterView = { owner: null, unlistedHeartbeat: null, processes: [] };

/** Beats take these times, and the last repeats. A negative time is that of a failure. */
async function start(...durationsMs: number[]) {
  const clock = new VirtualClock();
  await clock.advance(10_000);
  const now = (): number => clock.nowMs() - 10_000;
  const [starts, events] = [new Array<number>(), new Array<string>()];
  const state = { isUrgent: false };
  const heartbeat: Heartbeat = new Heartbeat({
    clock,
    beat: () => {
      const ms = durationsMs[starts.push(now()) - 1] ?? durationsMs.at(-1) ?? 0;
      return new Promise(
        (resolve, reject) =>
          void clock.setTimer(Math.abs(ms), () => (ms < 0 ? reject(new Error('away')) : resolve(VIEW))),
      );
    },
    onView: (_view, pausedMs, waitedMs) => events.push(`paused ${pausedMs}, waited ${waitedMs}`),
    onError: () => events.push('error'),
    onCutOff: () => events.push(`${heartbeat.isPresumedDead ? 'dead' : 'cut off'} at ${now()}`),
    isUrgent: () => state.isUrgent,
  });
  heartbeat.now();
  return { clock, heartbeat, starts, events, state, now };
}

it('beats sooner after a hint, a failure and while it is urgent, but never twice at once', async () => {
  const { clock, heartbeat, starts, state } = await start(10, -10, 10);
  await clock.advance(1_025);
  heartbeat.hurry();
  await clock.advance(1_000);
  state.isUrgent = true;
  await clock.advance(1_000);
  expect(starts).toEqual([0, 810, 1_020, 1_030, 1_060, 1_110, 1_200, 1_370, 1_700, 2_350, 2_560, 2_770, 2_980]);
});

it('counts a pause against others only before a prompt view, and for one beat at most', async () => {
  const { clock, events } = await start(10, 810, 1_611, -1, 10);
  await clock.until(() => events.length === 5);
  clock.freeze(5_000);
  await clock.until(() => events.length === 6);
  expect(events).toEqual([
    'paused 0, waited 10',
    'paused 800, waited 810',
    'paused null, waited 1611',
    'error',
    'paused null, waited 10',
    'paused 800, waited 10',
  ]);
});

it.each([
  ['from its start', [9_000], 4_000],
  ['on a quick database', [100, 9_000], 3_000],
  ['across failed beats', [100, -1_500], 3_000],
  ['on a slow database', [100, 500, 9_000], 5_200],
  ['on a very slow database', [100, 2_000, 9_000], 9_000],
])('is cut off in time, and then presumed dead, %s', async (_name, durationsMs, atMs) => {
  const { clock, heartbeat, events } = await start(...durationsMs);
  expect([heartbeat.isCutOff, heartbeat.isPresumedDead]).toEqual([false, false]);
  await clock.until(() => heartbeat.isPresumedDead);
  expect(events.filter((event) => event.includes(' at '))).toEqual([`cut off at ${atMs}`, `dead at ${atMs + 1_300}`]);
  expect([heartbeat.isCutOff, heartbeat.isLagging, await heartbeat.next()]).toEqual([true, false, false]);
});

it('recovers with the next view', async () => {
  const { clock, heartbeat } = await start(6_000, 10);
  await clock.advance(6_000);
  expect([heartbeat.isCutOff, heartbeat.isPresumedDead, heartbeat.isDatabaseSlow]).toEqual([false, false, false]);
});

it('takes the database for slow for four seconds after a slow beat, and for lagging until the next', async () => {
  const { clock, heartbeat, events } = await start(0, 400, 401, 0);
  const seen: boolean[][] = [];
  for (const ms of [1_200, 1_201, 3_999, 1]) {
    await clock.advance(ms);
    seen.push([heartbeat.isDatabaseSlow, heartbeat.isLagging]);
  }
  expect(seen).toEqual([false, true, true, false].map((isSlow) => [isSlow, isSlow]));
  expect(events.join()).not.toContain('cut off');
});

it('gives the shortest of the last twelve beats as the round trip', async () => {
  const { clock, heartbeat, events } = await start(3.5, 7, 9);
  const seen: number[] = [];
  for (const count of [11, 12, 13])
    seen.push(await clock.until(() => events.length === count).then(() => heartbeat.roundTripMs));
  expect(seen).toEqual([0, 3, 7]);
});

it('gives up a wait for the next beat after the time of two', async () => {
  const { clock, heartbeat, now } = await start(100, 9_000);
  await clock.advance(100);
  const result = heartbeat.next().then((isRead) => [isRead, now()]);
  await clock.advance(3_000);
  expect(await result).toEqual([false, 2_300]);
});

it.each([10, -10, 0])('reports nothing and leaves no timer after a stop, with a beat of %i ms', async (durationMs) => {
  const { clock, heartbeat, starts, events } = await start(0, durationMs);
  await clock.advance(1);
  const read = heartbeat.next();
  await clock.advance(1);
  events.length = 0;
  heartbeat.stop();
  await clock.advance(10);
  heartbeat.now();
  expect([await read, await heartbeat.next(), starts, events, clock.armedTimerCount]).toEqual([
    durationMs >= 0,
    false,
    [0, 1],
    [],
    0,
  ]);
});

it('can be stopped during its first beat', async () => {
  const { clock, heartbeat, events } = await start(10);
  heartbeat.stop();
  await clock.advance(9_000);
  expect(events).toEqual([]);
});
