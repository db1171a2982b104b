import type { ClientBase } from 'pg';
import type { ChurnedTable } from './churned-tables.js';
import { liveBytesOf, replaceWithLiveRows, shrink, vacuum } from './table-rewrite.js';

/** Who keeps old rows: nobody, only sessions that cannot read the store, or one that can. */
export type Hold = 'none' | 'strangers' | 'readers';

/** A table may take this many times the size of its data, and the slack. */
const MAX_SIZE_FACTOR = 3;
/** A measurement scans the table, so it is repeated only after this much growth. */
const REMEASURE_FACTOR = 1.5;
const MAX_SKIPPED_ROUNDS = 30;

/** Decides what one table needs, and does it. */
export class TableSpace {
  sizeBytes = 0;
  /** Why the last attempt failed, or null. */
  failure: string | null = null;
  /** Only space that a transaction has caused is returned; the rest is soon needed again. A predecessor may have left some. */
  wasHeld = true;
  private liveBytes = 0;
  private measuredAtBytes = 0;
  private lastHold: Hold = 'none';
  private attemptCount = 0;
  private roundsToSkip = 0;

  constructor(
    readonly table: ChurnedTable,
    private readonly options: { readonly nodeId: string; readonly slackBytes: number },
  ) {}

  /** Zero for a table of acceptable size. */
  get wastedBytes(): number {
    // Compaction truncates a segment unless a reader is in its way.
    if (this.table.garbage !== undefined && (!this.wasHeld || this.lastHold === 'strangers')) return 0;
    const isBloated = this.sizeBytes > MAX_SIZE_FACTOR * this.liveBytes + this.options.slackBytes;
    return isBloated ? this.sizeBytes - this.liveBytes : 0;
  }

  /** Call once in each round. Returns whether to call `tend`. */
  isDue(hold: Hold): boolean {
    if (hold !== this.lastHold || this.sizeBytes < this.measuredAtBytes) this.forgetMeasurement();
    this.lastHold = hold;
    if (this.wastedBytes === 0) {
      this.wasHeld &&= hold !== 'none';
      this.failure = null;
      return false;
    }
    if (this.roundsToSkip-- > 0) return false;
    return this.failure !== null || this.canRewrite(hold) || this.sizeBytes > REMEASURE_FACTOR * this.measuredAtBytes;
  }

  /** @throws any error of the client */
  async tend(client: ClientBase, hold: Hold): Promise<void> {
    const { table } = this;
    // Each attempt locks the table, so those that free nothing become rarer.
    this.roundsToSkip = Math.min(MAX_SKIPPED_ROUNDS, this.attemptCount++);
    this.failure = null;
    this.liveBytes = await liveBytesOf(client, table);
    this.measuredAtBytes = this.sizeBytes;
    if (this.wastedBytes > 0 && hold === 'none') await vacuum(client, table);
    if (this.wastedBytes === 0 || !this.canRewrite(hold)) this.roundsToSkip = this.attemptCount = 0;
    else await (hold === 'none' ? shrink(client, table) : replaceWithLiveRows(client, table, this.options.nodeId));
  }

  private canRewrite(hold: Hold): boolean {
    if (!this.wasHeld || this.liveBytes > this.table.maxRewriteBytes) return false;
    return hold !== 'readers';
  }

  private forgetMeasurement(): void {
    this.liveBytes = this.measuredAtBytes = this.attemptCount = this.roundsToSkip = 0;
  }
}
