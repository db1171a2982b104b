import * as timers from 'node:timers';
import type { Clock } from '../ports/clock.js';

const MAX_TIMER_MS = 2 ** 31 - 1;

// Captured at load: the cluster runs in real time, whatever fake timers the application's tests install.
const { setTimeout, clearTimeout, setImmediate } = timers;
const { hrtime } = process;
const SystemDate = Date;

/** Rounded up: a timer that fires a fraction too early would find its deadline not yet reached, and be set again. */
export const startTimeout = (delayMs: number, callback: () => void): NodeJS.Timeout =>
  setTimeout(callback, Math.min(Math.ceil(delayMs), MAX_TIMER_MS));

/** A monotonic clock with the same zero in every thread of the process, unlike `performance.now()`. */
export const nodeClock: Clock = {
  nowMs: () => Number(hrtime.bigint()) / 1e6,
  wallMs: () => SystemDate.now(),
  setTimer: (delayMs, callback) => {
    const timer = startTimeout(delayMs, callback);
    return { cancel: () => clearTimeout(timer) };
  },
  defer: (callback) => {
    setImmediate(callback);
  },
};
