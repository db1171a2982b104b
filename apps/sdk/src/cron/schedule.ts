import { cronOf, parseInterval, type Schedule } from '@latchkey/job-status';
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { kindOf } from '../options/kind-of.js';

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
    const interval = parseInterval(expression);
    // An interval ignores the zone, but a wrong one is still a mistake.
    const cron = cronOf(interval ? '@daily' : expression, timezone);
    // The library checks the time zone only when it computes a date.
    if (cron.nextRun(new Date(0)) === null) throw new Error('it never fires');
    return interval ?? ((afterMs) => cron.nextRun(new Date(afterMs))?.getTime() ?? Infinity);
  } catch (cause) {
    throw new InvalidArgumentError(`${subject} in time zone ${timezone} is invalid: ${String(cause)}`, { cause });
  }
}
