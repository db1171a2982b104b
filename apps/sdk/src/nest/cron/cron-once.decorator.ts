import { optionCheck } from '../../option-warnings.js';
import { labelOf } from '../method-wrapper.js';
import { addTrigger } from '../triggers.js';
import { parseSchedule } from './schedule.js';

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
  const timeZone = options.timeZone ?? 'UTC';
  const job = {
    name: options.name,
    schedule: parseSchedule(expression, timeZone),
    scheduleText: `${expression} ${timeZone}`,
  };
  return (target, key) => addTrigger(target, key, { decorator: 'CronOnce', ...job, declaredAs: labelOf(target, key) });
}
