import { SMALL_VALUE_BYTES, textAt } from '../codec/byte-source.js';
import type { RevisionEvents } from '../events.js';
import { contentOf } from '../mvcc/stored-record.js';
import { copyValue, lengthOfValue, NO_VALUE, packValue, readValue, type StoredValue } from '../mvcc/stored-value.js';
import { checkRows } from '../rows/corrupt-state-rows.js';
import type { LockTerms } from './command-types.js';
import { kindAt, NUMBER_BYTES, numberAt, numberOfKind, numbersValue } from './lock-rows.js';
import { parseLockKey, queueKey, type QueueEntryId } from './queue-key.js';
import { termsOf, type QueueEntry } from './queue.js';

/** Rows store indexes into this list, so never reorder it. `forced` includes deleting or detaching the queue key. */
const END_REASONS = ['released', 'forced', 'expired', 'revoked', 'maxHoldMs'] as const;
/** The history omits longer values. An acquire never writes that much. */
const MAX_KEPT_VALUE_BYTES = 16 * 1024;
const KEY_OFFSET = 9 * NUMBER_BYTES;

export type EndReason = (typeof END_REASONS)[number];

/** A finished period in which a lock was held. */
export type Hold = {
  readonly entryId: QueueEntryId;
  readonly mode: LockTerms['mode'];
  readonly weight: number;
  /** The TTL that a timed hold started with. */
  readonly ttlMs?: number;
  readonly fencingToken: number;
  readonly fromRevision: number;
  readonly fromMs: number;
  readonly untilRevision: number;
  readonly untilMs: number;
  readonly reason: EndReason;
  readonly content: StoredValue;
};

export const valueOfHold = (hold: Hold): Uint8Array => readValue(hold.content);

export function holdOf(entry: QueueEntry, end: RevisionEvents, reason: EndReason): Hold {
  const { id: entryId, record, granted } = entry;
  const { mode, weight, ttlMs } = termsOf(entry);
  const hold: Hold = {
    entryId,
    mode,
    weight,
    fencingToken: record.createRevision,
    fromRevision: granted?.revision ?? record.createRevision,
    fromMs: granted?.atMs ?? record.updatedAtMs,
    untilRevision: end.revision,
    untilMs: end.proposedAtMs,
    reason,
    content: keptValue(contentOf(record)),
  };
  return ttlMs === undefined ? hold : Object.assign(hold, { ttlMs });
}

/** The layout is in rows/state-rows.ts. */
export function encodeHold(hold: Hold): Uint8Array {
  const { fromRevision, fromMs, weight, fencingToken, untilRevision, untilMs, content } = hold;
  const key = queueKey(hold.entryId);
  const mode = numberOfKind(hold);
  const reason = END_REASONS.indexOf(hold.reason);
  const numbers = [fromRevision, fromMs, mode, weight, fencingToken, untilRevision, untilMs, reason, key.length];
  const value = numbersValue(numbers, key.length + lengthOfValue(content));
  for (let index = 0; index < key.length; index += 1) value[KEY_OFFSET + index] = key.charCodeAt(index);
  copyValue(content, value, KEY_OFFSET + key.length);
  return value;
}

/** @throws CorruptStateRows */
export function decodeHold(value: Uint8Array): Hold {
  const reason = END_REASONS[numberAt(value, 7)];
  const keyLength = numberAt(value, 8);
  const entryId = KEY_OFFSET + keyLength <= value.length ? parseLockKey(textAt(value, KEY_OFFSET, keyLength)) : null;
  checkRows(entryId !== null && reason !== undefined, 'a row of the lock history is invalid');
  return {
    entryId,
    ...kindAt(value, 2),
    weight: numberAt(value, 3),
    fencingToken: numberAt(value, 4),
    fromRevision: numberAt(value, 0),
    fromMs: numberAt(value, 1),
    untilRevision: numberAt(value, 5),
    untilMs: numberAt(value, 6),
    reason,
    content: packValue(value, KEY_OFFSET + keyLength),
  };
}

function keptValue(content: StoredValue): StoredValue {
  if (typeof content === 'string' || content.length <= SMALL_VALUE_BYTES) return content;
  // A copy: a longer value may be a view that keeps a whole log entry in memory.
  return content.length > MAX_KEPT_VALUE_BYTES ? NO_VALUE : packValue(content);
}
