import { Cron } from 'croner';
import { InvalidArgumentError } from '../../errors/latchkey-error.js';
import { optionCheck } from '../../option-warnings.js';
import { addTrigger } from '../triggers.js';
import type { Schedule } from './cron-job.js';

export type CronOnceOptions = {
  /** Identifies the job in the whole cluster. Default: `Class.method`. */
  readonly name?: string;
  /** An IANA time zone. Default UTC, so that replicas in different zones agree on the fire times. */
  readonly timeZone?: string;
};

const checkOptions = optionCheck<CronOnceOptions>('@CronOnce', { name: true, timeZone: true });

/**
 * Calls the method with a `CronContext` on at most one replica per fire time.
 * @param expression five fields, or six with seconds first
 */
export function CronOnce(expression: string, options: CronOnceOptions = {}): MethodDecorator {
  checkOptions(options);
  const schedule = parseSchedule(expression, options.timeZone ?? 'UTC');
  return (target, key) => addTrigger(target, key, { decorator: 'CronOnce', name: options.name, schedule });
}

function parseSchedule(expression: string, timezone: string): Schedule {
  try {
    const cron = new Cron(expression, { timezone });
    // The library checks the time zone only when it computes a date.
    if (cron.nextRun(new Date(0)) === null) throw new Error('it never fires');
    return (afterMs) => cron.nextRun(new Date(afterMs))?.getTime() ?? Infinity;
  } catch (cause) {
    throw new InvalidArgumentError(`@CronOnce('${expression}') in time zone ${timezone} is invalid: ${String(cause)}`, {
      cause,
    });
  }
}
