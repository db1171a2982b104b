import { SLOW_WRITE_MS, type DiskLatency } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';

const WINDOW_MS = 300_000;
const BUCKET_MS = 30_000;

type Bucket = { readonly startMs: number; writes: number; slowWrites: number; totalMs: number; maxMs: number };

/** Latency of recent log writes. Totals since startup would hide a disk that has only just become slow. */
export class RecentWrites {
  private buckets: Bucket[] = [];

  constructor(private readonly clock: Pick<Clock, 'nowMs'>) {}

  add(durationMs: number): void {
    const nowMs = this.clock.nowMs();
    let bucket = this.buckets.at(-1);
    if (bucket === undefined || nowMs - bucket.startMs >= BUCKET_MS) {
      bucket = { startMs: nowMs, writes: 0, slowWrites: 0, totalMs: 0, maxMs: 0 };
      this.buckets = [...this.inWindow(), bucket];
    }
    bucket.writes += 1;
    bucket.totalMs += durationMs;
    bucket.maxMs = Math.max(bucket.maxMs, durationMs);
    if (durationMs > SLOW_WRITE_MS) bucket.slowWrites += 1;
  }

  latency(): DiskLatency {
    const buckets = this.inWindow();
    const sum = (field: keyof Bucket): number => buckets.reduce((total, bucket) => total + bucket[field], 0);
    return {
      writes: sum('writes'),
      slowWrites: sum('slowWrites'),
      meanMs: sum('totalMs') / Math.max(1, sum('writes')),
      maxMs: Math.max(0, ...buckets.map(({ maxMs }) => maxMs)),
    };
  }

  private inWindow(): Bucket[] {
    const nowMs = this.clock.nowMs();
    return this.buckets.filter(({ startMs }) => nowMs - startMs < WINDOW_MS);
  }
}
