import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { checked, FLAG, OBJECT, optional, optionCheck, type Rule, type Rules } from '../options/option-checks.js';
import type { CronRetry, RunPolicy } from './cron-definition.js';

/** 24 days, which a timer can still hold. */
export const MAX_TIMEOUT_MS: number = 24 * 24 * 60 * 60_000;
const MAX_RETRY_ATTEMPTS = 1_000;
const MAX_BACKOFF_MS = 24 * 60 * 60_000;

/** The options that `cron()` and `@CronOnce` share. */
type JobOptions = {
  readonly timeZone?: string | undefined;
  readonly catchUp?: boolean | 'all' | undefined;
  readonly timeoutMs?: number | undefined;
  readonly retry?: CronRetry | undefined;
  readonly compactHistory?: boolean | undefined;
  readonly disabled?: boolean | (() => boolean) | undefined;
};

export const invalid = (field: string, message: string): Error =>
  new InvalidArgumentError(message, { details: { field } });

const isWithin = (value: unknown, min: number, max: number): boolean =>
  typeof value === 'number' && value >= min && value <= max;

export const JOB_RULES: Rules<JobOptions> = {
  // An empty zone would be each machine's own, and replicas in two zones would each run the job.
  timeZone: optional('the name of a time zone', (value) => typeof value === 'string' && value !== ''),
  catchUp: optional("true or false, or 'all'", (value) => FLAG.fits(value) || value === 'all'),
  timeoutMs: optional(
    'milliseconds, from 1 ms to 24 days',
    (value) => value === Infinity || isWithin(value, 1, MAX_TIMEOUT_MS),
  ),
  retry: { ...OBJECT, wanted: 'an object such as { attempts: 3 }' },
  compactHistory: FLAG,
  disabled: optional('true or false, or a function', (value) => FLAG.fits(value) || typeof value === 'function'),
};

const ATTEMPTS: Rule = {
  wanted: 'a whole number from 1 to 1,000',
  fits: (value) => Number.isInteger(value) && isWithin(value, 1, MAX_RETRY_ATTEMPTS),
};
const BACKOFF = optional('milliseconds, up to 24 hours', (value) => isWithin(value, 0, MAX_BACKOFF_MS));

/** @param options have passed `JOB_RULES` */
export function readPolicy(call: string, options: JobOptions): RunPolicy {
  const { catchUp = false, timeoutMs, retry, compactHistory = false } = options;
  return {
    catchUp: catchUp !== false,
    runsAll: catchUp === 'all',
    timeoutMs: timeoutMs === Infinity ? undefined : timeoutMs,
    retry: retry && readRetry(`${call}.retry`, retry),
    compactHistory,
  };
}

function readRetry(call: string, retry: CronRetry): RunPolicy['retry'] {
  const { attempts, backoffMs = 1_000 } = optionCheck<CronRetry>(call, { attempts: ATTEMPTS, backoffMs: BACKOFF })(
    retry,
  );
  return { attempts: checked(call, 'attempts', ATTEMPTS, attempts), backoffMs };
}

export function isDisabled(call: string, { disabled }: JobOptions): boolean {
  return (
    (typeof disabled === 'function' ? checked(call, 'the result of disabled', FLAG, disabled()) : disabled) === true
  );
}
