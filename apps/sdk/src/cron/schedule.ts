import { CRONER_OPTIONS, type KnownSchedule } from '@latchkey/contracts';
import { Cron } from 'croner';
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { kindOf } from '../kv/exact-json.js';

/** Returns the first fire time after the given time, or Infinity. */
export type Schedule = (afterMs: number) => number;

const SECOND_MS = 1_000;

/** @param subject how an error names the schedule */
export function parseSchedule(
  expression: string,
  timezone: string,
  subject: string = `the schedule '${expression}'`,
): Schedule {
  try {
    // croner also takes a Date, for a single run.
    if (!['String', 'Date'].includes(kindOf(expression)) || expression === '')
      throw new Error(`it is ${expression === '' ? 'empty' : expression}, not a cron expression`);
    const cron = new Cron(expression, { ...CRONER_OPTIONS, timezone });
    // The library checks the time zone only when it computes a date.
    if (cron.nextRun(new Date(0)) === null) throw new Error('it never fires');
    return (afterMs) => cron.nextRun(new Date(afterMs))?.getTime() ?? Infinity;
  } catch (cause) {
    throw new InvalidArgumentError(`${subject} in time zone ${timezone} is invalid: ${String(cause)}`, { cause });
  }
}

/** The last fire time after `afterMs` that is due at `nowMs`. If there is none, the first that is still to come. */
export function latestOrNext(schedule: Schedule, { afterMs, nowMs }: Record<'afterMs' | 'nowMs', number>): number {
  let fireMs = schedule(afterMs);
  // Bisects, because a job that fires every second may have been down for a month.
  for (let untilMs = nowMs; untilMs - fireMs > SECOND_MS;) {
    const middleMs = Math.floor((fireMs + untilMs) / 2);
    const nextMs = schedule(middleMs);
    if (nextMs <= nowMs) fireMs = Math.max(nextMs, middleMs);
    else untilMs = middleMs;
  }
  while (fireMs <= nowMs && schedule(fireMs) <= nowMs) fireMs = schedule(fireMs);
  return fireMs;
}

/** Whether the schedule fired at this time, while the job had it. */
export function wasDue({ expression, timeZone, sinceMs, untilMs }: KnownSchedule, fireMs: number): boolean {
  try {
    const latestMs = latestOrNext(parseSchedule(expression, timeZone), { afterMs: sinceMs, nowMs: fireMs });
    return latestMs === fireMs && fireMs <= (untilMs ?? Infinity);
  } catch {
    // Another replica stored this schedule, and may know time zones that this one does not.
    return false;
  }
}
