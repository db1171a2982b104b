import { appendFileSync, closeSync, fstatSync, openSync, readSync, writeFileSync } from 'node:fs';
import type { Order } from './make-orders.js';
import type {
  Attempt,
  Batch,
  ClaimOutcome,
  OrdersRecord,
  OrdersStore,
  RecordedAttempt,
  WriteOutcome,
} from './orders-store.js';

type AttemptLine = { readonly type: 'claim' | 'process'; readonly attempt: Attempt };
type Line =
  | AttemptLine
  | { readonly type: 'orders'; readonly ids: readonly string[] }
  | { readonly type: 'batch'; readonly batch: Batch };

/**
 * The orders in an append-only file, for a machine without Postgres. Every process replays the file, so the order of its
 * lines decides each outcome. There is no file lock, which a stopped worker could hold for ever.
 */
export class OrdersJournal implements OrdersStore {
  readonly #url: URL;
  readonly #file: number;
  readonly #orders = new Map<string, { newestToken: number; timesProcessed: number }>();
  readonly #open = new Set<string>();
  readonly #attempts: RecordedAttempt[] = [];
  readonly #batches: Batch[] = [];
  #replayedBytes = 0;

  constructor(url: URL) {
    this.#url = url;
    this.#file = openSync(url, 'a+');
  }

  async create(orders: readonly Order[]): Promise<void> {
    writeFileSync(this.#url, '');
    this.#append({ type: 'orders', ids: orders.map(({ id }) => id) });
  }

  async processedCount(): Promise<number> {
    this.#replay();
    return this.#orders.size - this.#open.size;
  }

  async isProcessed(orderId: string): Promise<boolean> {
    this.#replay();
    return !this.#open.has(orderId);
  }

  async claim(attempt: Attempt): Promise<ClaimOutcome> {
    const outcome = this.#outcomeOf({ type: 'claim', attempt });
    return outcome === 'claimed' || outcome === 'done before' ? outcome : 'refused';
  }

  async process(attempt: Attempt): Promise<WriteOutcome> {
    return this.#outcomeOf({ type: 'process', attempt }) === 'written' ? 'written' : 'refused';
  }

  async recordBatch(batch: Batch): Promise<void> {
    this.#append({ type: 'batch', batch });
  }

  async readRecord(): Promise<OrdersRecord> {
    this.#replay();
    return { orders: [...this.#orders.values()], attempts: this.#attempts, batches: this.#batches };
  }

  async close(): Promise<void> {
    closeSync(this.#file);
  }

  #outcomeOf(line: AttemptLine): RecordedAttempt['outcome'] | undefined {
    this.#append(line);
    this.#replay();
    return this.#attempts.findLast(({ worker }) => worker === line.attempt.worker)?.outcome;
  }

  #append(line: Line): void {
    appendFileSync(this.#file, `${JSON.stringify(line)}\n`);
  }

  #replay(): void {
    const bytes = Buffer.alloc(fstatSync(this.#file).size - this.#replayedBytes);
    readSync(this.#file, bytes, { position: this.#replayedBytes });
    // Another process may be in the middle of the last line.
    this.#replayedBytes += bytes.lastIndexOf('\n') + 1;
    // Only #append writes lines.
    for (const text of bytes.toString().split('\n').slice(0, -1)) this.#apply(JSON.parse(text) as Line);
  }

  #apply(line: Line): void {
    if (line.type === 'orders') {
      for (const id of line.ids) {
        this.#orders.set(id, { newestToken: 0, timesProcessed: 0 });
        this.#open.add(id);
      }
    } else if (line.type === 'batch') this.#batches.push(line.batch);
    else this.#attempts.push({ ...line.attempt, ...this.#decide(line) });
  }

  #decide({ type, attempt }: AttemptLine): Pick<RecordedAttempt, 'outcome' | 'newestToken'> {
    const order = this.#orders.get(attempt.orderId);
    if (order === undefined) throw new Error(`there is no order ${attempt.orderId}`);
    const newestToken = Math.max(order.newestToken, attempt.fencingToken);
    if (attempt.fencingToken < newestToken) return { newestToken, outcome: 'refused' };
    order.newestToken = newestToken;
    if (type === 'claim') return { newestToken, outcome: order.timesProcessed > 0 ? 'done before' : 'claimed' };
    order.timesProcessed += 1;
    this.#open.delete(attempt.orderId);
    return { newestToken, outcome: 'written' };
  }
}
