import { describe, expect, it, vi } from 'vitest';
import { SuspendableClock } from '../test-support/lease-world.js';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { SUSPEND_CHECK_MS, SuspendDetector } from './suspend-detector.js';

function start() {
  const clock = new SuspendableClock();
  const jumped = vi.fn<() => void>();
  const detector = new SuspendDetector(clock, jumped);
  detector.start();
  return { clock, jumped, detector };
}

describe('the suspend detector', () => {
  it.each([
    [19, 0],
    [20, 1],
  ])('reports a jump of %i ms %i times, unasked', async (gapMs, count) => {
    const { clock, jumped } = start();
    await clock.advance(3 * SUSPEND_CHECK_MS);
    clock.suspend(gapMs);
    await clock.advance(SUSPEND_CHECK_MS);
    expect(jumped).toHaveBeenCalledTimes(count);
  });

  it('leaves no timer, however often it was started', () => {
    const { clock, detector } = start();
    detector.start();
    detector.stop();
    expect(clock.armedTimerCount).toBe(0);
  });

  it('does nothing without a wall clock', () => {
    const clock = new VirtualClock();
    const detector = new SuspendDetector(clock, () => undefined);
    detector.start();
    expect([detector.since(-1), clock.armedTimerCount]).toEqual([null, 0]);
    detector.stop();
  });

  it('takes no pause between its readings for a jump', () => {
    const { clock, detector } = start();
    const wallMs = clock.wallMs.bind(clock);
    vi.spyOn(clock, 'wallMs').mockImplementation(() => {
      clock.freeze(500);
      const readMs = wallMs();
      clock.freeze(700);
      return readMs;
    });
    expect([detector.since(-1), detector.since(-1)]).toEqual([null, null]);
  });

  it.each([
    [16, { atMs: 1, gapMs: 1_600 }, { atMs: 2, gapMs: 1_500 }],
    [17, { atMs: 2, gapMs: 1_700 }, { atMs: 2, gapMs: 1_700 }],
  ])('with %i jumps errs only by dating the oldest later', (count, sinceStart, sinceFirst) => {
    const { clock, detector } = start();
    for (let jump = 0; jump < count; jump += 1) {
      clock.freeze(1);
      clock.suspend(100);
      detector.since(0);
    }
    expect([detector.since(0), detector.since(1)]).toEqual([sinceStart, sinceFirst]);
  });
});
