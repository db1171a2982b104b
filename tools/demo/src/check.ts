import { DEMO } from './config.js';
import type { OrdersRecord } from './orders-store.js';

/** One promise, and what the tables say about it. */
export type Claim = { readonly holds: boolean; readonly text: string };

export type Expectation = {
  readonly orders: number;
  readonly workers: readonly string[];
  readonly stopped: { readonly worker: string; readonly orderId: string; readonly fencingToken: number } | null;
  readonly configRevision: number | null;
};

/** Checks what the orders store recorded, not what the workers reported. */
export function checkRecord(record: OrdersRecord, expected: Expectation): readonly Claim[] {
  return [
    everyOrderOnce(record, expected.orders),
    noStaleWriteAccepted(record),
    lateWriteRefused(record, expected.stopped),
    configSeenByAll(record, expected),
  ];
}

function everyOrderOnce(record: OrdersRecord, orders: number): Claim {
  const rows = record.orders.length;
  const once = record.orders.filter(({ timesProcessed }) => timesProcessed === 1).length;
  const written = record.attempts.filter(({ outcome }) => outcome === 'written').length;
  return {
    holds: rows === orders && once === orders && written === orders,
    text: `every order exactly once: ${once} of ${orders} orders processed once, by ${written} accepted writes`,
  };
}

/** An accepted write is stale if the order had seen a newer token before. */
function noStaleWriteAccepted({ attempts }: OrdersRecord): Claim {
  const newestTokens = new Map<string, number>();
  let stale = 0;
  for (const { orderId, fencingToken, outcome } of attempts) {
    if (fencingToken >= (newestTokens.get(orderId) ?? 0)) newestTokens.set(orderId, fencingToken);
    else if (outcome === 'written') stale += 1;
  }
  return { holds: stale === 0, text: `no write with a stale fencing token accepted: ${stale} found` };
}

function lateWriteRefused({ attempts }: OrdersRecord, stopped: Expectation['stopped']): Claim {
  if (stopped === null) return { holds: false, text: 'no worker was stopped while it held a lock' };
  const refused = attempts.filter(({ outcome }) => outcome === 'refused');
  const newest = refused.find(
    ({ orderId, worker, fencingToken, newestToken }) =>
      orderId === stopped.orderId &&
      worker === stopped.worker &&
      fencingToken === stopped.fencingToken &&
      newestToken > fencingToken,
  )?.newestToken;
  return {
    holds: newest !== undefined,
    text:
      newest === undefined
        ? `the late write of ${stopped.worker} to ${stopped.orderId} was not refused`
        : `the late write of ${stopped.worker} to ${stopped.orderId} was refused: token ${stopped.fencingToken}, the row had seen ${newest} (${refused.length} refused in all)`,
  };
}

function configSeenByAll({ batches }: OrdersRecord, { workers, configRevision }: Expectation): Claim {
  const key = 'workers/batchSize';
  if (configRevision === null) return { holds: false, text: `${key} was never changed` };
  const changed = batches.filter(
    (batch) => batch.configRevision === configRevision && batch.batchSize === DEMO.secondBatchSize,
  );
  const obeyed = [...new Set(changed.map(({ worker }) => worker))].toSorted();
  return {
    holds: workers.every((worker) => obeyed.includes(worker)),
    text: `${key} ${DEMO.firstBatchSize} → ${DEMO.secondBatchSize} (revision ${configRevision}) obeyed live by ${obeyed.length} of ${workers.length} workers: ${obeyed.join(', ')}`,
  };
}
