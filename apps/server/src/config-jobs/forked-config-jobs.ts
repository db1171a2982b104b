import { existsSync } from 'node:fs';
import type { ConfigJob, ConfigJobs, JobName, JobResult } from '@latchkey/config/jobs';
import type { PartLogger } from '@latchkey/node-service';
import { ForkedProcess, processFailure, WORKER_FILE, type JobProcess, type ProcessReply } from './job-process.js';

const MIB = 1024 * 1024;
export const LIMITS = {
  quick: { limitMs: 300, heapMib: 64, idleMs: 60_000 },
  slow: { limitMs: 30_000, heapMib: 128, idleMs: 10_000 },
} as const;
/** The slow process gets more than its own heap while the node leaves room, up to this. */
export const MAX_HEAP_MIB = 512;
/** A process is replaced, and loses its compiled schemas, only if the room has changed by more than this. */
const HEAP_TOLERANCE_MIB = 32;
/** The memory that a process needs besides its heap. */
const PROCESS_MIB = 72;
/** The memory that is kept free for the node to receive the results. */
const RESERVE_MIB = 64;

/** One process, which runs jobs in the order of their arrival. */
type Lane = {
  readonly limits: (typeof LIMITS)[keyof typeof LIMITS];
  worker: { readonly process: JobProcess; readonly heapMib: number } | null;
  /** Settles when the last queued job has ended. */
  tail: Promise<unknown>;
  idleTimer?: NodeJS.Timeout;
};
type Options = {
  readonly quotaBytes: number;
  readonly logger: Pick<PartLogger, 'warn'>;
  readonly residentBytes?: () => number;
  readonly startProcess?: (heapMib: number) => JobProcess;
};

/**
 * Runs jobs in two child processes, within the memory that docs/reference/memory.md allows the node. The quick one passes on any job that
 * exceeds its limits, so a slow job delays a quick one only briefly.
 */
export class ForkedConfigJobs implements ConfigJobs {
  /** False when the node runs from TypeScript sources, which a child process cannot load. */
  readonly canFork: boolean = existsSync(WORKER_FILE);
  private readonly quick: Lane = { limits: LIMITS.quick, worker: null, tail: Promise.resolve() };
  private readonly slow: Lane = { limits: LIMITS.slow, worker: null, tail: Promise.resolve() };
  /** The jobs that run in the slow process or wait for it. */
  private readonly slowJobs = new Set<ConfigJob<JobName>>();
  /** The schema of the slow process's last job, which it has compiled. */
  private compiledPrefix: string | undefined;
  private isClosed = false;

  constructor(private readonly options: Options) {}

  async run<Name extends JobName>(job: ConfigJob<Name>): Promise<JobResult<Name>> {
    const result = job.isLarge === true ? null : await enqueue(this.quick, () => this.tryQuickly(job));
    if (result !== null) return result;
    this.slowJobs.add(job);
    return enqueue(this.slow, () => this.runSlowly(job).finally(() => this.slowJobs.delete(job)));
  }

  onApplicationShutdown(): void {
    this.isClosed = true;
    for (const lane of [this.quick, this.slow]) retire(lane);
  }

  /** Returns null if the job needs the slow process. */
  private async tryQuickly<Name extends JobName>(job: ConfigJob<Name>): Promise<JobResult<Name> | null> {
    if (!this.hasSlowSchema(job)) {
      const { reply } = await this.runIn(this.quick, job, LIMITS.quick.heapMib);
      if (reply.type !== 'timedOut' && reply.type !== 'outOfMemory') return reply;
    }
    // Mark it as slow before the next quick job starts, which may have the same schema.
    this.slowJobs.add(job);
    return null;
  }

  /**
   * Whether the job's schema is known to be slow. Each value under it would otherwise occupy the quick process until
   * its time limit.
   */
  private hasSlowSchema({ schemaPrefix }: ConfigJob<JobName>): boolean {
    if (schemaPrefix === undefined) return false;
    if (this.slowJobs.size === 0) return this.slow.worker !== null && this.compiledPrefix === schemaPrefix;
    return [...this.slowJobs].some((other) => other.schemaPrefix === schemaPrefix);
  }

  private async runSlowly<Name extends JobName>(job: ConfigJob<Name>): Promise<JobResult<Name>> {
    this.compiledPrefix = job.schemaPrefix;
    const { reply, heapMib } = await this.runIn(this.slow, job, this.slowHeapMib());
    if (reply.type === 'timedOut') return { type: 'exceeded', limit: `${LIMITS.slow.limitMs / 1_000} s` };
    return reply.type === 'outOfMemory' ? { type: 'exceeded', limit: `${heapMib} MiB of memory` } : reply;
  }

  private slowHeapMib(): number {
    const { quotaBytes, residentBytes = (): number => process.memoryUsage.rss() } = this.options;
    const allowedBytes = quotaBytes === 0 ? Infinity : Math.max(1024 * MIB, 4 * quotaBytes);
    const takenMib = RESERVE_MIB + LIMITS.quick.heapMib + 2 * PROCESS_MIB;
    const roomMib = Math.floor((allowedBytes - residentBytes()) / MIB) - takenMib;
    // It runs even without room: the resident memory of an embedded node includes that of its application.
    return Math.max(LIMITS.slow.heapMib, Math.min(roomMib, MAX_HEAP_MIB));
  }

  private async runIn<Name extends JobName>(
    lane: Lane,
    job: ConfigJob<Name>,
    wantedMib: number,
  ): Promise<{ readonly reply: ProcessReply<Name>; readonly heapMib: number }> {
    const { startProcess = (mib) => new ForkedProcess(mib) } = this.options;
    const { limitMs, idleMs } = lane.limits;
    if (this.isClosed) throw processFailure('the node is stopping');
    clearTimeout(lane.idleTimer);
    if (lane.worker?.process.isAlive !== true || Math.abs(lane.worker.heapMib - wantedMib) > HEAP_TOLERANCE_MIB)
      retire(lane);
    const { process, heapMib } = (lane.worker ??= { process: startProcess(wantedMib), heapMib: wantedMib });
    try {
      return { reply: await process.run({ name: job.name, input: await job.input(), limitMs }), heapMib };
    } catch (error) {
      if (!process.isAlive && !this.isClosed)
        this.options.logger.warn('a child process failed', { job: job.name, error: String(error) });
      throw error;
    } finally {
      lane.idleTimer = setTimeout(() => retire(lane), idleMs).unref();
    }
  }
}

function enqueue<Result>(lane: Lane, work: () => Promise<Result>): Promise<Result> {
  const result = lane.tail.then(work);
  // Holds neither the result nor the error, which are the caller's.
  lane.tail = Promise.allSettled([result]).then(() => undefined);
  return result;
}

function retire(lane: Lane): void {
  clearTimeout(lane.idleTimer);
  lane.worker?.process.end();
  lane.worker = null;
}
