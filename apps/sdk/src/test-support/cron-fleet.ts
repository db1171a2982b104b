import type { TestCluster, TestClusterOptions } from '@latchkey/testing';
import { onTestFinished, vi } from 'vitest';
import type { CronCallOptions } from '../cron/cron-job.js';
import type { CronContext, CronJob, JobHandle, Latchkey } from '../index.js';
import { startVirtualCluster } from './virtual-cluster.js';

type Replica = { readonly client: Latchkey; readonly job: CronJob };
/** A call of the job's function, which ends when the test says so. */
type Call = CronContext & Replica & { readonly end: () => void; readonly fail: (error: unknown) => void };

/** Day and time in January 2030, such as `01T03:00`. */
export const at = (time: string): Date => new Date(`2030-01-${time}Z`);
const textOf = (ms: number): string => new Date(ms).toISOString().slice(8, 16);

/** Replicas of the nightly job `billing`, under fake timers that start at `01T00:00`. */
export class CronFleet {
  readonly calls: Call[] = [];
  readonly logged: string[] = [];
  readonly controls: JobHandle;

  private constructor(
    readonly cluster: TestCluster,
    readonly operator: Latchkey,
  ) {
    this.controls = operator.job('billing');
  }

  static async start(options?: TestClusterOptions): Promise<CronFleet> {
    const cluster = await startVirtualCluster(options);
    vi.useFakeTimers({ now: at('01T00:00'), toFake: ['Date', 'setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    return new CronFleet(cluster, await cluster.connect());
  }

  get last(): Call {
    const call = this.calls.at(-1);
    if (call === undefined) throw new Error('the job has not been called');
    return call;
  }

  get starts(): readonly string[] {
    return this.calls.map(({ fireTime }) => textOf(fireTime.getTime()));
  }

  async add(options: CronCallOptions = { catchUp: true }, schedule: string = '0 3 * * *'): Promise<Replica> {
    const client = await this.cluster.connect();
    const log = (line: string): number => this.logged.push(line);
    const work = (context: CronContext): Promise<void> =>
      new Promise((end, fail) => this.calls.push({ ...context, client, job, end, fail }));
    const job = await client.cron('billing', schedule, work, { logger: { warn: log, error: log }, ...options });
    await this.pass(10);
    return { client, job };
  }

  /** Moves the calendar, and the cluster's time by up to a second. */
  async pass(ms: number = 1_000): Promise<void> {
    await this.cluster.advanceTime(10);
    await vi.advanceTimersByTimeAsync(ms);
    await this.cluster.advanceTime(Math.min(ms, 1_000));
  }

  goTo(time: string): Promise<void> {
    vi.setSystemTime(at(time));
    return this.pass(10_000);
  }

  /** Ends the last call, with an error if one is given. */
  finish(error?: string): Promise<void> {
    if (error === undefined) this.last.end();
    else this.last.fail(new Error(error));
    return this.pass();
  }

  async unlock(): Promise<void> {
    const [holder] = (await this.operator.lock('cron/billing').inspect()).holders;
    await this.operator.kv.delete(`locks/cron/billing/${holder?.lease}`);
    await this.pass();
    await this.pass();
  }

  /** The state, and then the kinds of the problems. */
  async shown(): Promise<string> {
    const { state, problems = [] } = (await this.controls.status()) ?? {};
    return `${state}: ${problems.map(({ kind }) => kind).join(' ') || '-'}`;
  }

  /** Oldest first. */
  async history(): Promise<readonly string[]> {
    return (await this.controls.history()).toReversed().map((event) => {
      if (event.kind === 'run') return `${textOf(event.fireTimeMs)} ${event.outcome}`;
      if ('author' in event) return `${event.kind} by ${event.author}`;
      return `${textOf(event.fireTimeMs)} to ${textOf(event.lastFireTimeMs)} ${event.kind}`;
    });
  }
}
