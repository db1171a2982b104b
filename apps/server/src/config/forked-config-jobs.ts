import { existsSync } from 'node:fs';
import type { ConfigJob, ConfigJobs, JobName, JobResult } from '@latchkey/config/jobs';
import { ForkedProcess, processFailure, WORKER_FILE, type JobProcess, type ProcessReply } from './job-process.js';
import { TurnQueue } from './turn-queue.js';

const MIB = 1024 * 1024;
/** Every job is tried at these levels in order, until one is enough. `whole` gets the room that is left, up to its heap. */
const LEVELS = {
  quick: { limitMs: 300, heapMib: 64, idleMs: 60_000 },
  slow: { limitMs: 30_000, heapMib: 128, idleMs: 10_000 },
  whole: { limitMs: 30_000, heapMib: 512, idleMs: 10_000 },
} as const;
/** What a process needs beside its heap. */
const PROCESS_MIB = 72;
/** For the node to take the results. */
const RESERVE_MIB = 64;
const MAX_SLOW_PROCESSES = 4;
/** So that a burst of imports leaves a process for exports, and for schemas. */
const MAX_SLOW_PROCESSES_PER_KIND = 2;

type Level = keyof typeof LEVELS;
type Kind = 'schema' | 'importSettings' | 'exportSettings';
/** `group` is that of the job that runs or ran last. */
type Worker = {
  readonly process: JobProcess;
  readonly level: Level;
  readonly heapMib: number;
  readonly kind: Kind;
  group: string;
  isBusy: boolean;
  idleTimer?: NodeJS.Timeout;
};
/** `start` gets null if there is no room for the level. */
type Claim = {
  readonly level: Level;
  readonly kind: Kind;
  readonly group: string;
  readonly start: (worker: Worker | null) => void;
  readonly fail: (error: unknown) => void;
};
type Options = {
  readonly quotaBytes: number;
  readonly residentBytes?: () => number;
  readonly startProcess?: (heapMib: number) => JobProcess;
};

/**
 * Runs jobs in child processes, within what the node leaves of the memory that docs/operate/quota.md allows it. One process takes the jobs
 * that end quickly, and gives up on any other, so a slow job delays a quick one only briefly.
 */
export class ForkedConfigJobs implements ConfigJobs {
  /** False when the node runs from TypeScript sources, which a child process cannot load. */
  readonly canFork: boolean = existsSync(WORKER_FILE);
  private workers: Worker[] = [];
  private readonly quickClaims = new TurnQueue<Claim>();
  private readonly slowClaims = new TurnQueue<Claim>();
  private isClosed = false;

  constructor(private readonly options: Options) {}

  async run<Name extends JobName>(job: ConfigJob<Name>): Promise<JobResult<Name>> {
    const kind: Kind = job.name === 'importSettings' || job.name === 'exportSettings' ? job.name : 'schema';
    const group = `${kind} ${job.group}`;
    // That process has compiled the schema, which the quick one could not.
    const isCompiled = kind === 'schema' && this.idleSlowWorker(group) !== undefined;
    const levels: readonly Level[] =
      job.isLarge === true || isCompiled ? ['slow', 'whole'] : ['quick', 'slow', 'whole'];
    let heapMib = 0;
    for (const level of levels) {
      const worker = await this.claim({ level, kind, group });
      if (worker === null) break;
      const reply = await this.runOn(worker, job);
      if (reply.type !== 'timedOut' && reply.type !== 'outOfMemory') return reply;
      if (reply.type === 'timedOut' && level !== 'quick')
        return { type: 'exceeded', limit: `${LEVELS[level].limitMs / 1_000} s` };
      ({ heapMib } = worker);
      if (heapMib > LEVELS.slow.heapMib) break;
    }
    return { type: 'exceeded', limit: `${heapMib} MiB of memory` };
  }

  onApplicationShutdown(): void {
    this.isClosed = true;
    for (const worker of this.workers) this.retire(worker);
  }

  private claim(wanted: Pick<Claim, 'level' | 'kind' | 'group'>): Promise<Worker | null> {
    return new Promise((start, fail) => {
      (wanted.level === 'quick' ? this.quickClaims : this.slowClaims).push(wanted.group, { ...wanted, start, fail });
      this.dispatch();
    });
  }

  private async runOn<Name extends JobName>(worker: Worker, job: ConfigJob<Name>): Promise<ProcessReply<Name>> {
    const { limitMs, idleMs } = LEVELS[worker.level];
    try {
      return await worker.process.run({ name: job.name, input: await job.input(), limitMs });
    } finally {
      worker.isBusy = false;
      worker.idleTimer = setTimeout(() => this.retire(worker), idleMs).unref();
      (worker.level === 'quick' ? this.quickClaims : this.slowClaims).endTurn(worker.group);
      this.dispatch();
    }
  }

  private dispatch(): void {
    for (const worker of this.workers) if (!worker.isBusy && !worker.process.isAlive) this.retire(worker);
    this.serve(this.quickClaims, (claim) => this.quickWorker(claim));
    this.serve(this.slowClaims, (claim) => this.slowWorker(claim));
  }

  /** @param workerFor undefined if the claim must wait */
  private serve(claims: TurnQueue<Claim>, workerFor: (claim: Claim) => Worker | null | undefined): void {
    claims.offer((claim) => {
      try {
        const worker = workerFor(claim);
        if (worker === undefined) return false;
        if (worker !== null) {
          clearTimeout(worker.idleTimer);
          Object.assign(worker, { isBusy: true, group: claim.group });
        }
        claim.start(worker);
      } catch (error) {
        claim.fail(error);
      }
      return true;
    });
  }

  private quickWorker(claim: Claim): Worker | undefined {
    const worker = this.workers.find(({ level }) => level === 'quick') ?? this.start(claim, LEVELS.quick.heapMib);
    return worker.isBusy ? undefined : worker;
  }

  private slowWorker(claim: Claim): Worker | null | undefined {
    const { level, kind, group } = claim;
    const busy = this.slowWorkers().filter(({ isBusy }) => isBusy);
    const rivals = busy.filter((worker) => worker.kind === kind);
    // One schema gets one process, which then has it compiled.
    if (kind === 'schema' && rivals.some((worker) => worker.group === group)) return undefined;
    if (rivals.length >= MAX_SLOW_PROCESSES_PER_KIND || busy.length >= MAX_SLOW_PROCESSES) return undefined;
    const roomMib = this.roomMib(busy);
    const wantedMib = LEVELS[level].heapMib + PROCESS_MIB;
    // One process runs in any case: the resident memory of an embedded node includes that of its application.
    // A second one of a kind must leave room for another kind.
    if (busy.length > 0 && roomMib < wantedMib * (1 + rivals.length)) return undefined;
    const heapMib = level === 'slow' ? LEVELS.slow.heapMib : Math.min(wantedMib, roomMib) - PROCESS_MIB;
    if (level === 'whole' && heapMib <= LEVELS.slow.heapMib) return null;
    const idle = this.idleSlowWorker(group);
    const canReuse =
      idle !== undefined && idle.heapMib >= heapMib && (idle.level === 'slow' || roomMib >= idle.heapMib + PROCESS_MIB);
    const worker = canReuse ? idle : this.start(claim, heapMib);
    for (const other of this.slowWorkers().filter((each) => !each.isBusy && each !== worker)) {
      const all = this.slowWorkers();
      if (all.length > MAX_SLOW_PROCESSES || this.roomMib(all) < 0) this.retire(other);
    }
    if (roomMib < wantedMib)
      for (const other of this.workers) if (!other.isBusy && other !== worker) this.retire(other);
    return worker;
  }

  /** What is left beside these processes. The quick one always counts, because it starts without asking. */
  private roomMib(workers: readonly Worker[]): number {
    const { quotaBytes, residentBytes = (): number => process.memoryUsage.rss() } = this.options;
    const allowedBytes = quotaBytes === 0 ? Infinity : Math.max(1024 * MIB, 4 * quotaBytes);
    const takenMib = [LEVELS.quick, ...workers].reduce((sum, { heapMib }) => sum + heapMib + PROCESS_MIB, 0);
    return Math.floor((allowedBytes - residentBytes()) / MIB) - RESERVE_MIB - takenMib;
  }

  private slowWorkers(): Worker[] {
    return this.workers.filter(({ level }) => level !== 'quick');
  }

  private idleSlowWorker(group: string): Worker | undefined {
    return this.slowWorkers().find((worker) => !worker.isBusy && worker.group === group);
  }

  private start({ level, kind, group }: Claim, heapMib: number): Worker {
    const { startProcess = (mib) => new ForkedProcess(mib) } = this.options;
    if (this.isClosed) throw processFailure('the node is stopping');
    const worker = { process: startProcess(heapMib), level, heapMib, kind, group, isBusy: false };
    this.workers.push(worker);
    return worker;
  }

  private retire(worker: Worker): void {
    clearTimeout(worker.idleTimer);
    worker.process.end();
    this.workers = this.workers.filter((each) => each !== worker);
  }
}
