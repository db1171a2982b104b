import { CronScheduler } from '../../cron/cron-scheduler.js';
import { parseSchedule } from '../../cron/schedule.js';
import { describeMethod, type Declaration } from '../application/discovery.js';
import type { LatchkeyRuntime } from '../application/latchkey.runtime.js';
import { callHolding } from '../locks/current-lock.js';
import type { Task } from '../task.js';
import { isLedElsewhere, triggersOf } from '../triggers.js';
import { nameJobs } from './job-names.js';

/** The tasks of the `@CronOnce` methods that this process runs. */
export function cronTasks(
  runtime: LatchkeyRuntime,
  declarations: readonly Declaration[],
): ReadonlyMap<Declaration, Task> {
  const names = nameJobs(declarations);
  const jobs = [...(runtime.runsJobs ? names : [])].map(([declaration, name]) => {
    const { trigger, instance } = declaration;
    const text = { expression: trigger.expressionOf(instance), timeZone: trigger.timeZone };
    return { declaration, name, text };
  });
  return new Map(
    jobs.map(({ declaration, name, text }) => {
      const { trigger, instance, key, call } = declaration;
      const task = new CronScheduler(runtime, {
        name,
        schedule: parseSchedule(text.expression, text.timeZone, `the schedule of ${describeMethod(declaration)}`),
        schedules: jobs.filter((job) => job.name === name).map((job) => job.text),
        ...trigger.policy,
        work: call,
        call: (work, context) => callHolding({ held: context, label: name }, () => work(context)),
        isSkippedHere: () => triggersOf(instance, key).some((each) => isLedElsewhere(each, runtime)),
      });
      return [declaration, task];
    }),
  );
}
