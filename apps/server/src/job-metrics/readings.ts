import type { PartLogger } from '@latchkey/node-service';

/** Well within the 10 s that Prometheus and `latchkey doctor` wait, so that the node's other metrics still arrive. */
export const MAX_WAIT_MS = 4_000;
export const MAX_AGE_MS = 120_000;
/** Time alone can make a job missed or stuck. */
export const REUSE_MS = 500;

type Source<Reading> = {
  /** What is read, for the log. */
  readonly subject: string;
  readonly take: () => Promise<Reading>;
  readonly appliedIndex: () => number;
  readonly logger: Pick<PartLogger, 'warn'>;
};
type Attempt<Reading> = { readonly index: number; readonly atMs: number; readonly reading: Promise<Reading | null> };

/** Takes one reading at a time, however many scrapers ask. Each gets one that has all that was applied when it asked. */
export class Readings<Reading> {
  private latest: Attempt<Reading> | null = null;
  private queued: Promise<Reading | null> | null = null;
  private finished: { readonly reading: Reading | null; readonly atMs: number } | null = null;

  constructor(private readonly source: Source<Reading>) {}

  /** The previous reading if a new one takes too long. Null if it has failed, or there is no recent one. */
  current(): Promise<Reading | null> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        const { reading = null, atMs = 0 } = this.finished ?? {};
        resolve(performance.now() - atMs < MAX_AGE_MS ? reading : null);
      }, MAX_WAIT_MS);
      void this.fresh()
        .then(resolve)
        .finally(() => clearTimeout(timer));
    });
  }

  private fresh(): Promise<Reading | null> {
    const { latest, source } = this;
    if (latest?.index === source.appliedIndex() && performance.now() - latest.atMs < REUSE_MS) return latest.reading;
    this.queued ??= Promise.resolve(latest?.reading).then(() => {
      this.queued = null;
      this.latest = { index: source.appliedIndex(), atMs: performance.now(), reading: this.take() };
      return this.latest.reading;
    });
    return this.queued;
  }

  private async take(): Promise<Reading | null> {
    const atMs = performance.now();
    const reading = await this.source.take().catch((error: unknown) => {
      if (this.finished?.reading !== null)
        this.source.logger.warn(`the metrics lack ${this.source.subject}: ${String(error)}`);
      return null;
    });
    this.finished = { reading, atMs };
    return reading;
  }
}
