/** What the demo tells a worker process. */
export type ToWorker =
  /** This many orders have arrived so far. */
  | { readonly type: 'arrived'; readonly count: number }
  /** With the next order: stop between claiming and writing, and say `holding`. */
  | { readonly type: 'stallNext' }
  /** Write now. Waits in the pipe while the process is stopped. */
  | { readonly type: 'goOn' };

/** What a worker process tells the demo. */
export type FromWorker =
  | { readonly type: 'ready' }
  | { readonly type: 'holding'; readonly orderId: string; readonly fencingToken: number }
  | {
      readonly type: 'lateWrite';
      readonly orderId: string;
      readonly outcome: 'written' | 'refused';
      /** Whether the SDK had told the worker by then that the lock is not its own any more. */
      readonly knewLockWasLost: boolean;
    }
  | { readonly type: 'batchSize'; readonly value: number };
