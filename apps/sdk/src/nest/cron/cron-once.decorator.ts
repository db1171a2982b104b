import type { CronRetry } from '../../cron/cron-definition.js';
import { isDisabled, JOB_RULES, readPolicy } from '../../cron/cron-options.js';
import { parseSchedule } from '../../cron/schedule.js';
import { InvalidArgumentError } from '../../errors/latchkey-error.js';
import { optionCheck, TEXT } from '../../options/option-checks.js';
import { labelOf } from '../method-wrapper.js';
import { addTrigger } from '../triggers.js';

export type CronOnceOptions = {
  // The type does not demand it, because only the error at the start can give the name that keeps a job's history.
  /** Identifies the job in the whole cluster, so no other service may use it. Without it, the application does not start. */
  readonly name?: string;
  /** An IANA time zone. Default UTC, so that replicas in different zones agree on the fire times. */
  readonly timeZone?: string;
  /** Runs the latest fire time late if it was missed, and again if a deploy or a crash interrupts it. Default false. */
  readonly catchUp?: boolean;
  /** Aborts a run's signal after this long, and records the run as timed out. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** Calls a run that throws again, for the same fire time and with its checkpoint, on any replica. Default: no retry. */
  readonly retry?: CronRetry | undefined;
  /** Makes a frequent job write far less for each run. Default false. */
  readonly compactHistory?: boolean | undefined;
  /** Does not schedule the job in this process. A function is called when the application starts. Default false. */
  readonly disabled?: boolean | (() => boolean) | undefined;
};

/** What `@CronOnce` takes. `CronOnceOptions` stays narrow, because programs also read it. */
export type CronOnceCallOptions = Omit<CronOnceOptions, 'catchUp'> & {
  /** With `'all'`, up to 100 missed fire times run, oldest first, and a failed one is a problem until it is rerun or dismissed. */
  readonly catchUp?: boolean | 'all' | undefined;
};

const checkOptions = optionCheck<CronOnceCallOptions>('@CronOnce', { name: TEXT, ...JOB_RULES });

/** The same as the next signature, but `catchUp` may be `'all'`. */
export function CronOnce<Provider>(
  expression: string | ((provider: Provider) => string | undefined),
  options?: CronOnceCallOptions,
): MethodDecorator;
/**
 * Calls the method with a `CronContext` on one replica per fire time.
 * @param expression five fields, six with seconds first, or an interval such as `@every 90s`. A function is called with the provider when the application starts.
 */
export function CronOnce<Provider>(
  expression: string | ((provider: Provider) => string | undefined),
  options?: CronOnceOptions,
): MethodDecorator;
export function CronOnce<Provider>(
  expression: string | ((provider: Provider) => string | undefined),
  options: CronOnceCallOptions = {},
): MethodDecorator {
  checkOptions(options);
  const timeZone = options.timeZone ?? 'UTC';
  if (expression === undefined)
    throw new InvalidArgumentError(
      'the schedule of @CronOnce is undefined. A decorator runs when its file is imported, before ConfigModule has read .env; pass a function, such as @CronOnce(() => process.env.SCHEDULE)',
      { details: { field: 'expression' } },
    );
  if (typeof expression !== 'function') parseSchedule(expression, timeZone, `@CronOnce('${expression}')`);
  const { name } = options;
  const policy = readPolicy('@CronOnce', options);
  return (target, key) => {
    const declaredAs = labelOf(target, key);
    addTrigger(target, key, {
      decorator: 'CronOnce',
      name,
      timeZone,
      declaredAs,
      policy,
      isDisabled: () => isDisabled('@CronOnce', options),
      // The provider is an instance of the decorated class. `parseSchedule` refuses undefined.
      expressionOf: (provider: object) =>
        typeof expression === 'function' ? (expression(provider as Provider) as string) : expression,
    });
  };
}
