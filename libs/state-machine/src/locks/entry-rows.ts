import { namedKey, nameOfKey } from '../config/config-rows.js';
import type { LeaseId } from '../ids.js';
import type { KeyRecord } from '../mvcc/key-record.js';
import { checkRows } from '../rows/corrupt-state-rows.js';
import { SECTIONS, type StateRow, type StateRowChange } from '../rows/state-rows.js';
import { kindAt, NUMBER_BYTES, numberAt, numberOfKind, numbersValue } from './lock-rows.js';
import type { QueueEntry, LockRequest } from './queue.js';

/**
 * The state of a queue entry that its key does not store. For an uncontended plain lock both fields are null, so it
 * needs no row.
 */
type EntryDetails = Pick<QueueEntry, 'request' | 'granted'>;

const GRANT_NUMBERS = 2;
const FIRST_CHAIN_NUMBER = 7;

export const hasRow = ({ request, granted }: EntryDetails): boolean => request !== null || granted !== null;

/** The layout is in rows/state-rows.ts. */
function entryRow(key: string, details: EntryDetails): StateRowChange {
  const { request, granted } = details;
  const numbers = [granted?.revision ?? 0, granted?.atMs ?? 0];
  if (request !== null) {
    const { weight, permits, delayMs } = request.terms;
    numbers.push(numberOfKind(request.terms), weight, permits, delayMs, request.lockCount, ...request.chain);
  }
  return { key: namedKey(SECTIONS.lockEntries, key), value: hasRow(details) ? numbersValue(numbers) : null };
}

/** Tracks the queue entries whose rows changed since the last `take`. Holds references, so `take` needs no lookups. */
export class ChangedEntries {
  #withoutRow = new Map<string, QueueEntry>();
  /** Null: the row is to be deleted. */
  #withRow = new Map<string, QueueEntry | null>();

  created(entry: QueueEntry): void {
    const { key } = entry.record;
    (this.#withRow.has(key) ? this.#withRow : this.#withoutRow).set(key, entry);
  }

  changed(entry: QueueEntry): void {
    if (!this.#withoutRow.has(entry.record.key)) this.#withRow.set(entry.record.key, entry);
  }

  deleted(key: string): void {
    if (!this.#withoutRow.delete(key)) this.#withRow.set(key, null);
  }

  /** The rows as of `revision`, the present one. They are encoded when the result is iterated. */
  take(revision: number): Iterable<StateRowChange> {
    const taken = [this.#withoutRow, this.#withRow];
    this.#withoutRow = new Map();
    this.#withRow = new Map();
    return {
      *[Symbol.iterator]() {
        for (const entries of taken) {
          for (const [key, entry] of entries) {
            const { request = null, granted = null } = entry ?? {};
            yield entryRow(key, {
              request,
              granted: granted !== null && granted.revision <= revision ? granted : null,
            });
          }
        }
      },
    };
  }
}

/** Keeps the entry rows of a checkpoint until their keys are restored. Its methods throw CorruptStateRows. */
export class RestoredEntries {
  readonly #values = new Map<string, Uint8Array>();
  /** By fencing token. */
  readonly #requests = new Map<number, LockRequest>();

  add({ key, value }: StateRow): void {
    this.#values.set(nameOfKey(key), new Uint8Array(value));
  }

  take(record: KeyRecord, attachedTo: LeaseId): EntryDetails {
    const value = this.#values.get(record.key);
    if (value === undefined) return { request: null, granted: null };
    this.#values.delete(record.key);
    const revision = numberAt(value, 0);
    const granted = revision === 0 ? null : { revision, atMs: numberAt(value, 1) };
    if (value.length === GRANT_NUMBERS * NUMBER_BYTES) return { request: null, granted };
    const request = this.#requests.get(record.createRevision) ?? decodeRequest(value, attachedTo);
    this.#requests.set(record.createRevision, request);
    return { request, granted };
  }

  finish(): void {
    checkRows(this.#values.size === 0, 'a lock entry has no key');
    for (const { entries, lockCount } of this.#requests.values()) {
      checkRows(entries.length === lockCount, 'a request for several locks lacks one of its keys');
      entries.sort((left, right) => (left.id.name < right.id.name ? -1 : 1));
    }
    this.#requests.clear();
  }
}

function decodeRequest(value: Uint8Array, attachedTo: LeaseId): LockRequest {
  const terms = {
    ...kindAt(value, 2),
    weight: numberAt(value, 3),
    permits: numberAt(value, 4),
    delayMs: numberAt(value, 5),
  };
  const chain: number[] = [];
  for (let index = FIRST_CHAIN_NUMBER; index * NUMBER_BYTES < value.length; index += 1)
    chain.push(numberAt(value, index));
  return { terms, chain, lockCount: numberAt(value, 6), entries: [], attachedTo };
}
