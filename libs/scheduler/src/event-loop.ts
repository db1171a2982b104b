import timers from 'node:timers';
import { Scheduler, type TurnClock } from './scheduler.js';

// Captured at import: a callback lost to a test's fake timers would stop the scheduler for good.
const { setImmediate } = timers;

/** All nodes of a process have one event loop, and so one budget. */
export const eventLoopScheduler: Scheduler = new Scheduler({
  nowMs: performance.now.bind(performance),
  defer: (callback) => void setImmediate(callback),
});

const schedulers = new WeakMap<TurnClock, Scheduler>();

/** The scheduler of everything that runs on `clock`. A clock that brings none gets its own. */
export function schedulerOf(clock: TurnClock & { readonly scheduler?: Scheduler }): Scheduler {
  let scheduler = clock.scheduler ?? schedulers.get(clock);
  if (scheduler === undefined) schedulers.set(clock, (scheduler = new Scheduler(clock)));
  return scheduler;
}
