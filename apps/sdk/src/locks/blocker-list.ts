import { MAX_BLOCKERS, type Blocker } from '@latchkey/contracts';

/** A holder, and the last time at which it is known to have held the lock. */
export type SeenBlocker = {
  readonly blocker: Blocker;
  /** The last time at which it held the lock, on the client's clock. */
  readonly heldUntilMs: number;
  /** A sequence number, which orders the holders that the client saw within one millisecond. */
  readonly serial: number;
  /** Whether the holder was a caller of this client. */
  readonly isLocal: boolean;
};

export function appendBlockers(list: SeenBlocker[], added: readonly SeenBlocker[]): void {
  list.push(...added);
  if (list.length > MAX_BLOCKERS) list.splice(0, list.length - MAX_BLOCKERS);
}

/**
 * Each holder once, in the order in which they released. Beyond the limit, local holders other than the last are dropped first:
 * a long queue inside the client must not hide the holder that caused it.
 */
export function lastBlockers(seen: readonly SeenBlocker[]): readonly Blocker[] {
  const distinct = new Map<number, SeenBlocker>();
  for (const each of seen.toSorted((one, other) => one.heldUntilMs - other.heldUntilMs || one.serial - other.serial)) {
    distinct.delete(each.blocker.fencingToken);
    distinct.set(each.blocker.fencingToken, each);
  }
  const kept = [...distinct.values()];
  while (kept.length > MAX_BLOCKERS) {
    const index = kept.findIndex(({ isLocal }) => isLocal);
    kept.splice(index < 0 || index === kept.length - 1 ? 0 : index, 1);
  }
  return kept.map(({ blocker }) => blocker);
}
