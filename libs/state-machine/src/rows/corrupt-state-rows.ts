/**
 * The rows do not form a valid state: some are missing, duplicated, reordered or altered, or a newer build wrote them.
 * The previous state is untouched, and the caller must get the rows from another source.
 */
export class CorruptStateRows extends Error {
  override readonly name = 'CorruptStateRows';
}

/** Not for a check of every key, because a message with numbers is costly to build. @throws CorruptStateRows */
export function checkRows(condition: boolean, message: string): asserts condition {
  if (!condition) throw new CorruptStateRows(message);
}
