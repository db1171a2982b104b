import type { CronSchedule } from '@latchkey/contracts';
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import type { JobLog } from '../jobs/job-logger.js';
import { warnOnce } from '../option-warnings.js';

/** 24 days, which a timer can still hold. */
export const MAX_TIMEOUT_MS: number = 24 * 24 * 60 * 60_000;

export function readCatchUp(value: unknown = false): boolean {
  if (typeof value === 'boolean') return value;
  throw new InvalidArgumentError('catchUp must be true or false', { details: { field: 'catchUp' } });
}

/** Programs for 0.5 may pass anything under the names of later options, so a wrong value is no error. */
function warnOfValue(call: string, field: string, wanted: string): void {
  warnOnce('LATCHKEY_UNKNOWN_OPTION', `${call}() ignores "${field}", which must be ${wanted}`);
}

export function readDisabled(call: string, value: unknown = null): boolean {
  if (value !== null && typeof value !== 'boolean') warnOfValue(call, 'disabled', 'true or false');
  return value === true;
}

export function readTimeoutMs(call: string, value: unknown = null): number | undefined {
  if (typeof value === 'number' && value >= 1 && value <= MAX_TIMEOUT_MS) return value;
  if (value !== null && value !== Infinity) warnOfValue(call, 'timeoutMs', 'milliseconds, from 1 ms to 24 days');
  return undefined;
}

/** The schedule as other processes must read it. An empty or null time zone means that of this machine. */
export function withNamedZone(name: string, schedule: CronSchedule, log: JobLog): CronSchedule {
  if (schedule.timeZone) return schedule;
  const own = new Intl.DateTimeFormat().resolvedOptions().timeZone;
  // Node has no name for the zone if TZ is empty or wrong, and then uses UTC.
  const timeZone = own && own !== 'Etc/Unknown' ? own : 'UTC';
  log.warn(
    `the timeZone of ${name} is ${schedule.timeZone === '' ? 'empty' : schedule.timeZone}, so each machine uses its own, here ${timeZone}. Replicas in different zones would each run the job; name a zone, or leave the option out for UTC`,
  );
  return { ...schedule, timeZone };
}
