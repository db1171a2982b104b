import type { ByteSink } from '../codec/byte-sink.js';
import { invariant } from '../invariant.js';
import { keepOutcome, outcomeOf, type KeptOutcome } from './kept-outcome.js';
import { MAX_IDEMPOTENCY_KEYS, MAX_IDEMPOTENCY_OUTCOME_BYTES } from '../limits.js';
import { NumberedList } from '../mvcc/numbered-list.js';
import { outcomeBytes } from './outcome-bytes.js';
import { encodeOutcome } from '../codec/outcome-encoder.js';
import type { Outcome } from '../outcomes.js';
import { partCount } from '../rows/row-parts.js';

export type RememberedCommand = { readonly commandHash: string; readonly outcome: Outcome };

/** The contents of one idempotency key's rows. */
export type KeyedCommand = RememberedCommand & { readonly idempotencyKey: string };

type KeptCommand = Omit<KeyedCommand, 'outcome'> & { readonly outcome: KeptOutcome };

/** Rows to write and to delete. */
export type IdempotencyKeyChanges = {
  readonly gone: readonly { readonly number: number; readonly parts: number }[];
  readonly remembered: readonly (KeptCommand & { readonly number: number })[];
};

/**
 * Caches the outcomes of commands that have an idempotency key. The oldest are evicted when the number of keys or the
 * size of their outcomes exceeds its limit. A retry after the eviction takes effect again.
 */
export class IdempotencyKeys {
  readonly #remembered = new Map<string, KeptCommand>();
  readonly #order = new NumberedList<string>();
  #heldBytes = 0;
  #gone: { readonly number: number; readonly parts: number }[] = [];

  recall(idempotencyKey: string): RememberedCommand | null {
    const kept = this.#remembered.get(idempotencyKey);
    return kept === undefined ? null : { commandHash: kept.commandHash, outcome: outcomeOf(kept.outcome) };
  }

  remember(idempotencyKey: string, { commandHash, outcome }: RememberedCommand): void {
    invariant(!this.#remembered.has(idempotencyKey), 'a remembered command is not replaced');
    this.#remembered.set(idempotencyKey, { idempotencyKey, commandHash, outcome: keepOutcome(outcome) });
    this.#order.push(idempotencyKey);
    this.#heldBytes += outcomeBytes(outcome);
    while (this.#isOverLimit()) this.#forgetOldest();
  }

  get size(): number {
    return this.#remembered.size;
  }

  /** The row number of the next key. May be set only while the cache is empty. */
  get nextNumber(): number {
    return this.#order.next;
  }

  set nextNumber(number: number) {
    this.#order.startAt(number);
  }

  /** Returns the changes since the last call, in time proportional to their number. */
  takeChanges(): IdempotencyKeyChanges {
    const remembered = this.#order.take().map(({ number, element: idempotencyKey }) => {
      return { number, ...this.#command(idempotencyKey) };
    });
    const gone = this.#gone;
    this.#gone = [];
    return { gone, remembered };
  }

  /** The newest outcome is kept regardless of its size. Otherwise even an immediate retry would take effect again. */
  #isOverLimit(): boolean {
    const { size } = this.#remembered;
    return size > MAX_IDEMPOTENCY_KEYS || (size > 1 && this.#heldBytes > MAX_IDEMPOTENCY_OUTCOME_BYTES);
  }

  #forgetOldest(): void {
    const { number, element: oldest, wasTaken } = this.#order.dropOldest();
    const command = this.#command(oldest);
    this.#remembered.delete(oldest);
    this.#heldBytes -= outcomeBytes(outcomeOf(command.outcome));
    if (wasTaken) this.#gone.push({ number, parts: partCount((sink) => encodeKeyedCommand(sink, command)) });
  }

  #command(idempotencyKey: string): KeptCommand {
    const command = this.#remembered.get(idempotencyKey);
    invariant(command !== undefined, 'an idempotency key in order has its command');
    return command;
  }
}

export function encodeKeyedCommand(sink: ByteSink, command: KeptCommand): void {
  sink.text(command.commandHash);
  sink.text(command.idempotencyKey);
  encodeOutcome(sink, outcomeOf(command.outcome));
}
