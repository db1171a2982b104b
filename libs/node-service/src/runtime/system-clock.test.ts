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

it('waits for the fraction of a millisecond that Node would drop', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const callback = vi.fn();
  new SystemClock().setTimer(149.6, callback);
  vi.advanceTimersByTime(149);
  expect(callback).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect(callback).toHaveBeenCalledOnce();
});
