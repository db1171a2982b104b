import type { Comparison, DeleteOperation, PutOperation, RangeOperation } from '../commands.js';
import { DeletedRanges } from './deleted-ranges.js';
import { contains, singleKey, type KeyRange } from '../mvcc/key-range.js';
import type { KeySpace } from '../mvcc/key-space.js';
import { MAX_READ_BYTES, MAX_READ_RECORDS } from '../limits.js';
import { RECORD_BYTES } from '../sessions/outcome-bytes.js';
import { valueBytes } from '../mvcc/stored-record.js';

type Read = { readonly range: KeyRange; readonly limit: number; readonly keysOnly: boolean };

/**
 * Counts what a command will read before it writes anything, so that a command over the limit is refused as a whole.
 * Without the limit, one transaction could read all keys a thousand times and exhaust the memory of every node, and do
 * so again at each replay of the log.
 *
 * The count is an upper bound, computed from the state before the command. The command's own puts count towards its
 * later reads. A read with a limit is extended by the number of keys deleted earlier in its range, because it can reach
 * that much further.
 */
export class ReadBudget {
  readonly #keySpace: KeySpace;
  #recordsLeft = MAX_READ_RECORDS;
  #bytesLeft = MAX_READ_BYTES;
  readonly #puts: PutOperation[] = [];
  readonly #deleted: DeletedRanges;

  constructor(keySpace: KeySpace) {
    this.#keySpace = keySpace;
    this.#deleted = new DeletedRanges((range) => keySpace.liveCount(range));
  }

  get isExceeded(): boolean {
    return this.#recordsLeft < 0 || this.#bytesLeft < 0;
  }

  /**
   * Charges the comparison's reads. Returns false if the budget is exceeded, in which case it must not be evaluated.
   */
  allows({ range, target }: Comparison): boolean {
    this.#chargeRead({ range, limit: 0, keysOnly: target !== 'value' });
    return !this.isExceeded;
  }

  /** Charges an operation. Must be called in execution order. */
  add(operation: PutOperation | DeleteOperation | RangeOperation): void {
    switch (operation.type) {
      case 'put':
        if (operation.wantPrevious)
          this.#chargeResponse({ range: singleKey(operation.key), limit: 0, keysOnly: false });
        this.#puts.push(operation);
        return;
      case 'delete':
        if (operation.wantPrevious) this.#chargeResponse({ range: operation.range, limit: 0, keysOnly: false });
        this.#deleted.add(operation.range);
        return;
      case 'range':
        return this.#chargeResponse(operation);
    }
  }

  #chargeResponse(read: Read): void {
    this.#chargeRead(read);
    for (const { key, value } of this.#puts) {
      if (contains(read.range, key)) this.#spend(1, RECORD_BYTES + (read.keysOnly ? 0 : value.length));
    }
  }

  #chargeRead({ range, limit, keysOnly }: Read): void {
    const reach = limit === 0 ? Infinity : limit + this.#deleted.countIn(range);
    const count = Math.min(reach, this.#keySpace.liveCount(range));
    this.#spend(count, count * RECORD_BYTES);
    // Visit the keys only if their number is within the budget.
    if (keysOnly || count === 0 || this.isExceeded) return;
    for (const key of this.#keySpace.liveKeys(range, count)) {
      const record = this.#keySpace.get(key);
      if (record !== null) this.#spend(0, valueBytes(record));
    }
  }

  #spend(recordCount: number, byteCount: number): void {
    this.#recordsLeft -= recordCount;
    this.#bytesLeft -= byteCount;
  }
}
