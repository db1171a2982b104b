/** A malformed history: a bug in the recorder, not in the store under test. */
export class HistoryInvariantViolation extends Error {
  override readonly name = 'HistoryInvariantViolation';
}

/** @throws HistoryInvariantViolation when `condition` is false. */
export function invariant(condition: boolean, message: string): asserts condition {
  if (!condition) throw new HistoryInvariantViolation(message);
}
