import type { GetRequest, HistoryRequest, RangeRequest } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { pastValueBytes, revision, type KeyRecord, type PastRecord, type StateReader } from '@latchkey/state-machine';
import { heldVersions } from '../config/settings/setting-history.js';
import type { HandlerParts, Result } from './handler.js';
import { asStored, concealed } from '../config/secrets/past-secrets.js';
import { keyOfText, rangeOfWire } from '../wire/key-text.js';
import { errorBodyOfRefusal, wireError, WireError } from '../wire/wire-error.js';
import { wireRecord } from '../wire/wire-record.js';

/**
 * The limits of a range or history response, which has to fit in a frame. It stops here with `more`, whatever limit was
 * requested.
 */
export const MAX_RANGE_RECORDS = 10_000;
export const MAX_RANGE_BYTES = 3 * 1024 * 1024;
const RECORD_OVERHEAD_BYTES = 128;

/** Reads a key. Returns a promise if an old value has to be read from the store first. */
export function readKey({ reader, past, config }: HandlerParts, request: GetRequest): Result<'get'> {
  const record = recordAt(reader, request.key, request.revision);
  const now = reader.revision;
  if (record === null) return { revision: now, record };
  const shown = (each: KeyRecord): KeyRecord =>
    request.sealed === true ? concealed(config, each) : asStored(config, each, 'SECRET_UNAVAILABLE');
  return past.with([record], (valueOf) => ({ revision: now, record: wireRecord(shown(valueOf(record))) }));
}

export function readHistory(
  { reader, past, config }: HandlerParts,
  { key, beforeRevision = Infinity }: HistoryRequest,
): Result<'history'> {
  const now = reader.revision;
  const held = heldVersions(reader, keyOfText(key)).filter((version) => version.revision < beforeRevision);
  const newestFirst = held.map(({ record }) => record).reverse();
  const versions = held.slice(held.length - countThatFits(newestFirst));
  const result = past.with(
    versions.map(({ record }) => record),
    (valueOf) => ({
      revision: now,
      versions: versions.map(({ record, ...version }) => ({
        ...version,
        record: record === null ? null : wireRecord(concealed(config, valueOf(record))),
      })),
      more: versions.length < held.length,
    }),
  );
  return result instanceof Promise ? result.catch(asRetryable) : result;
}

/**
 * Makes a compaction retryable. A history request names no revision that could be compacted, so a retry gets the
 * versions that remain.
 */
function asRetryable(error: unknown): never {
  const isCompacted = error instanceof WireError && error.body.code === 'COMPACTED';
  throw isCompacted ? wireError('UNAVAILABLE', 'the history was compacted while it was being read') : error;
}

export function* readRange({ reader, past, config }: HandlerParts, request: RangeRequest): Steps<Result<'range'>> {
  const asked = request.limit ?? 0;
  const limit = asked === 0 ? MAX_RANGE_RECORDS : Math.min(asked, MAX_RANGE_RECORDS);
  const range = rangeOfWire(request.range);
  const keysOnly = request.keysOnly === true;
  const found =
    request.revision === undefined
      ? reader.range({ range, limit, keysOnly, revision: null })
      : yield* reader.rangeSteps({ range, limit, keysOnly, revision: revision(request.revision) });
  if ('code' in found) throw new WireError(errorBodyOfRefusal(found));
  const { records, count } = found;
  const now = reader.revision;
  const fitting = records.slice(0, countThatFits(records));
  const more = found.more || fitting.length < records.length;
  return past.with(fitting, (valueOf) => ({
    revision: now,
    // Every SDK starts a paged read of the present settings again after this code.
    records: fitting.map((record) => wireRecord(asStored(config, valueOf(record), 'COMPACTED'))),
    count,
    more,
  }));
}

/** @throws WireError COMPACTED, FUTURE_REVISION */
function recordAt(reader: StateReader, key: string, atRevision: number | undefined): PastRecord | null {
  if (atRevision === undefined) return reader.get(keyOfText(key));
  const found = reader.getAt(keyOfText(key), revision(atRevision));
  if (found !== null && 'code' in found) throw new WireError(errorBodyOfRefusal(found));
  return found;
}

/** How many records fit in a response. It is at least one, so that a client that pages always makes progress. */
function countThatFits(records: readonly (PastRecord | null)[]): number {
  let byteCount = 0;
  for (const [index, record] of records.entries()) {
    byteCount += RECORD_OVERHEAD_BYTES + (record?.key.length ?? 0) + (record === null ? 0 : pastValueBytes(record));
    if (index > 0 && (byteCount > MAX_RANGE_BYTES || index === MAX_RANGE_RECORDS)) return index;
  }
  return records.length;
}
