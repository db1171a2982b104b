import type { Operation, Violation } from './history.js';

/** An operation and its place in the order that the store claims. */
export type PlacedOperation = {
  readonly operation: Operation;
  readonly revision: number;
  /** Within a revision, the write that created it is ordered before the operations that observed it. */
  readonly changesKey: boolean;
  /** Infinity if the client got no response. */
  readonly returnedAtMs: number;
};

export function placed(
  operation: Operation,
  { revision, changesKey }: { readonly revision: number; readonly changesKey: boolean },
): PlacedOperation {
  const { ending } = operation;
  return { operation, revision, changesKey, returnedAtMs: ending.type === 'ok' ? ending.returnedAtMs : Infinity };
}

/**
 * Checks that no operation was invoked after one that is ordered later had returned. Scans the order backwards,
 * tracking the earliest return among the later operations.
 */
export function checkRealTime(operations: readonly PlacedOperation[], violations: Violation[]): void {
  const ordered = operations.toSorted(byPlace);
  let earliestLater: PlacedOperation | null = null;
  let earliestHere: PlacedOperation | null = null;
  for (let position = ordered.length - 1; position >= 0; position -= 1) {
    const operation = ordered[position];
    if (operation === undefined) continue;
    // Operations at the same position are unordered among themselves, and constrain only earlier positions.
    if (earliestHere !== null && byPlace(operation, earliestHere) !== 0) {
      earliestLater = earlier(earliestLater, earliestHere);
      earliestHere = null;
    }
    if (earliestLater !== null && operation.operation.invokedAtMs > earliestLater.returnedAtMs) {
      violations.push({ rule: 'realTimeOrder', message: tell(operation, earliestLater) });
    }
    earliestHere = earlier(earliestHere, operation);
  }
}

function byPlace(one: PlacedOperation, other: PlacedOperation): number {
  return one.revision - other.revision || Number(other.changesKey) - Number(one.changesKey);
}

function earlier(one: PlacedOperation | null, other: PlacedOperation): PlacedOperation {
  return one !== null && one.returnedAtMs <= other.returnedAtMs ? one : other;
}

function tell(late: PlacedOperation, ended: PlacedOperation): string {
  return (
    `${name(late)} (revision ${late.revision}) began at ${late.operation.invokedAtMs} ms, after ` +
    `${name(ended)} (revision ${ended.revision}) had ended at ${ended.returnedAtMs} ms`
  );
}

const name = ({ operation: { client, type, key } }: PlacedOperation) => `${client}'s ${type} of ${key}`;
