import { KEYS, PROMISED, textOf, type JobTruth, type Run } from '../jobs/job-truth.js';
import type { Changes } from '../jobs/stored-keys.js';
import type { Report } from './invariant.js';

/** `done` grows with each save of a run. */
export type Progress = { readonly fireMs: number; readonly token: number; readonly done: number };

/** Only the lock's holder stores a checkpoint, in order. A run gets the last one of its fire time since a success. */
export class JobCheckpoints {
  private readonly stored: Progress[] = [];
  private readonly allowed = new Map<Run, readonly (Progress | undefined)[]>();

  constructor(
    private readonly report: Report,
    private readonly truth: JobTruth,
  ) {}

  committed(changes: Changes): void {
    for (const [key, record] of changes) {
      if (record === null || !key.startsWith(KEYS.checkpoints)) continue;
      const progress: Progress = JSON.parse(record.value);
      const [holder, last] = [this.truth.queue[0]?.createRevision, this.stored.at(-1)];
      if (holder !== progress.token) this.report(`${record.value} was stored while the holder was ${holder ?? 'none'}`);
      if (last?.token === progress.token && last.done > progress.done) this.report(`${record.value} is out of order`);
      this.stored.push(progress);
    }
  }

  confirmed(progress: Progress): void {
    if (!this.stored.some(({ token, done }) => token === progress.token && done >= progress.done))
      this.report(`${JSON.stringify(progress)} was confirmed, but not stored`);
  }

  started(run: Run): void {
    const { runs, successes } = this.truth;
    const index = this.stored.findLastIndex(({ fireMs }) => fireMs === run.fireMs);
    const last = this.stored[index];
    const isRemoved = !runs.some(({ token }) => token === last?.token);
    // The checkpoint passes to each run that resumes it, and the late success of a replaced run leaves it there.
    const owner = runs.findLast((each) => this.allowed.get(each)?.[0] === last) ?? last;
    const isDone = successes.some(({ fireMs, token }) => fireMs === run.fireMs && token >= (owner?.token ?? 0));
    const newer = new Set(this.stored.slice(index).map(({ fireMs }) => fireMs));
    if (isRemoved || isDone) this.allowed.set(run, [undefined]);
    else this.allowed.set(run, newer.size < PROMISED.checkpoints ? [last] : [last, undefined]);
  }

  given(run: Run, checkpoint: Progress | undefined): void {
    const [given, ...allowed] = [checkpoint, ...(this.allowed.get(run) ?? [])].map((each) =>
      JSON.stringify(each ?? null),
    );
    if (!allowed.includes(given ?? '')) this.report(`${textOf(run)} starts from ${given}, not ${allowed.join(' or ')}`);
  }
}
