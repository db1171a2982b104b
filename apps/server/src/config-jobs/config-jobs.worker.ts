import { createContext, Script } from 'node:vm';
import { runJob, ValidatorCache, type JobInput, type JobName, type JobResult } from '@latchkey/config/jobs';

export type JobMessage = {
  readonly name: JobName;
  readonly input: JobInput<JobName>;
  /** The job's limit of CPU time. */
  readonly limitMs: number;
};
export type JobReply<Name extends JobName> = JobResult<Name> | { readonly type: 'timedOut' };

const cache = new ValidatorCache();
/** `vm` is used for its time limit only: that interrupts a job without ending the process, which keeps its compiled schemas. */
const context = createContext();
const script = new Script('job()');

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

function replyTo({ name, input, limitMs }: JobMessage): JobReply<JobName> {
  context['job'] = (): JobResult<JobName> => runJob(name, input, cache);
  try {
    for (let timeout = limitMs; ; timeout *= 2) {
      const startMs = cpuMs();
      try {
        return script.runInContext(context, { timeout }) as JobResult<JobName>;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
        // The limit of `vm` is wall time, of which a busy machine gives the job only a part.
        if (cpuMs() - startMs >= limitMs / 2) return { type: 'timedOut' };
      }
    }
  } finally {
    context['job'] = null;
  }
}

// A child process of the node. It ends when its channel closes.
process.on('message', (message: JobMessage) => process.send?.(replyTo(message)));
