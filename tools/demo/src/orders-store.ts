import type { Order } from './make-orders.js';

export type ClaimOutcome = 'claimed' | 'done before' | 'refused';
export type WriteOutcome = 'written' | 'refused';

export type Attempt = { readonly orderId: string; readonly worker: string; readonly fencingToken: number };
export type RecordedAttempt = Attempt & { readonly newestToken: number; readonly outcome: ClaimOutcome | WriteOutcome };

export type Batch = {
  readonly worker: string;
  readonly configRevision: number;
  readonly batchSize: number;
  readonly taken: number;
};

export type OrdersRecord = {
  readonly orders: readonly { readonly timesProcessed: number }[];
  /** In the order in which they took effect. */
  readonly attempts: readonly RecordedAttempt[];
  readonly batches: readonly Batch[];
};

/** The resource that the workers share. It knows nothing of Latchkey, and only compares fencing tokens. */
export interface OrdersStore {
  create(orders: readonly Order[]): Promise<void>;
  processedCount(): Promise<number>;
  isProcessed(orderId: string): Promise<boolean>;
  /** Presents a token. Older tokens are refused from here on. */
  claim(attempt: Attempt): Promise<ClaimOutcome>;
  /** Checks only the token, not whether the order was processed before. */
  process(attempt: Attempt): Promise<WriteOutcome>;
  recordBatch(batch: Batch): Promise<void>;
  readRecord(): Promise<OrdersRecord>;
  close(): Promise<void>;
}
