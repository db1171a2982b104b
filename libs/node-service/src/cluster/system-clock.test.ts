import { expect, it, onTestFinished, vi } from 'vitest';
import { SystemClock } from './system-clock.js';

it('has no timer left once it is closed, and sets no new one', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const clock = new SystemClock();
  const callback = vi.fn();
  clock.setTimer(10, callback);
  clock.setTimer(30, callback);
  vi.advanceTimersByTime(20);
  clock.close();
  clock.setTimer(10, callback).cancel();
  clock.setTimer(10, callback);
  expect(vi.getTimerCount()).toBe(0);
  expect(callback).toHaveBeenCalledOnce();
});
