import { InvalidArgumentError } from '../../errors/latchkey-error.js';
import type { Declaration } from '../application/discovery.js';
import { logger } from '../logging.js';
import type { CronTrigger } from '../triggers.js';

/** The name that Nest's `mixin()` gives a class. */
const RANDOM_CLASS_NAME = /^[\da-f]{21}$/;

type Job = Declaration & { readonly trigger: CronTrigger };

/**
 * The enabled jobs and their names. A name identifies a job in the whole cluster, so it must belong to one method.
 * A class that is provided several times has its jobs on the first instance.
 * @throws Error if a job has no name, or two jobs would take each other's fire times
 */
export function nameJobs(declarations: readonly Declaration[]): ReadonlyMap<Job, string> {
  const names = new Map<Job, string>();
  const jobs = declarations.filter((each): each is Job => each.trigger.decorator === 'CronOnce');
  for (const job of jobs) {
    const { name } = job.trigger;
    if (!name) throw missingNames(jobs.filter(({ trigger }) => !trigger.name));
    if (job.trigger.isDisabled()) continue;
    const others = [...names.keys()].filter((other) => names.get(other) === name);
    const first = others.find((other) => other.trigger === job.trigger && other.label === job.label);
    if (first !== undefined) {
      logger.warn(
        `@CronOnce on ${job.label} runs on the instance in ${first.moduleName}, and not on the one in ${job.moduleName}; provide the class once`,
      );
      continue;
    }
    for (const other of others) checkSharedName(name, other, job);
    names.set(job, name);
  }
  return names;
}

/** A class's name is no default: two services can have the same class, and would then share one job. */
function missingNames(jobs: readonly Job[]): InvalidArgumentError {
  const steps = new Set(
    jobs.map((job) => `{ name: '${formerName(job, jobs)}' } for ${job.trigger.declaredAs} in ${job.moduleName}`),
  );
  return new InvalidArgumentError(
    `@CronOnce needs the option "name", which no other service may use. A job that has run without one keeps its history under its former name: ${[...steps].join('; ')}`,
    { details: { field: 'name' } },
  );
}

/** The name that releases before 2.0.0 gave a job. */
function formerName({ trigger, label, instance }: Job, jobs: readonly Job[]): string {
  if (!RANDOM_CLASS_NAME.test(instance.constructor.name)) return label;
  const mixins = jobs.filter(
    (each) => each.trigger.declaredAs === trigger.declaredAs && RANDOM_CLASS_NAME.test(each.instance.constructor.name),
  );
  return `${trigger.declaredAs}#${[...new Set(mixins.map((each) => each.label))].indexOf(label) + 1}`;
}

function checkSharedName(name: string, other: Job, job: Job): void {
  // One method may have several schedules.
  if (other.instance.constructor === job.instance.constructor && other.label === job.label) return;
  throw new Error(
    `@CronOnce: ${other.label} and ${job.label} have the same name "${name}" (in ${other.moduleName} and ${job.moduleName}), so only one would run; give each its own "name"`,
  );
}
