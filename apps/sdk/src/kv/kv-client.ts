import { concealedPast, type Consistency, type RangeResult, type WireEvent, type WireRange } from '@latchkey/contracts';
import { despiteCompaction } from '@latchkey/job-status';
import { errorFromBody } from '../errors/latchkey-error.js';
import { CHECKED_LATER, FLAG, NUMBER, optionCheck, SIGNAL } from '../options/option-checks.js';
import type { RequestPort } from '../requests/request-port.js';
import { unlessAborted } from '../waiting/races.js';
import { eventRevision } from '../watch/watch-buffer.js';
import { historyChangedError } from '../watch/history-guard.js';
import type { WatchHub } from '../watch/watch-hub.js';
import type { WatchStream } from '../watch/watch-stream.js';
import { streamFrom } from '../watch/watch-stream.js';
import { KvEntry, entryOrNull } from './kv-entry.js';
import type { KvDeleteResult, KvPutResult, KvRangeResult } from './kv-results.js';
import { rangeResult } from './kv-results.js';
import type { DeleteOptions, PutOptions } from './operation.js';
import { checkDelete, checkPut, toRange } from './operation.js';
import { pagesOf, readRange } from './range-reader.js';
import type { ValueInput } from './text-codec.js';
import { toBytes } from './text-codec.js';
import { Transaction } from './transaction.js';

export type ReadOptions = {
  /** Reads at this revision. Default: the current one. */
  readonly revision?: number;
  /** `serializable` may be behind, and never waits for other nodes. Default: linearizable. */
  readonly consistency?: Consistency;
};
export type RangeOptions = ReadOptions & { readonly limit?: number; readonly keysOnly?: boolean };
export type ScanOptions = ReadOptions & {
  /** Leaves out the values. */
  readonly keysOnly?: boolean;
  /** Makes the loop throw the signal's reason. */
  readonly signal?: AbortSignal;
};
export type KvWatchOptions = {
  /** The first revision to deliver. Default: the next change. */
  readonly fromRevision?: number;
  /** Includes the previous version in each event. */
  readonly previous?: boolean;
  readonly signal?: AbortSignal;
};

export type KvEvent = {
  readonly type: 'put' | 'delete';
  readonly key: string;
  readonly revision: number;
  /** The new entry, or null for a delete. */
  readonly entry: KvEntry | null;
  /** The previous entry. Null if there was none, it has become a secret, or the option `previous` was not set. */
  readonly previous: KvEntry | null;
};

const READ = { revision: CHECKED_LATER, consistency: CHECKED_LATER };
const checkGet = optionCheck<ReadOptions>('kv.get', READ);
const checkRange = optionCheck<RangeOptions>('kv.range', { ...READ, limit: CHECKED_LATER, keysOnly: CHECKED_LATER });
const checkScan = optionCheck<ScanOptions>(
  'kv.scan',
  { ...READ, keysOnly: CHECKED_LATER, signal: SIGNAL },
  { limit: 'leave the loop, or use kv.range()' },
);
const checkWatch = optionCheck<KvWatchOptions>('kv.watch', { fromRevision: NUMBER, previous: FLAG, signal: SIGNAL });

/**
 * Reads, writes and watches raw keys. A range (`WireRange`) is `{ key }`, `{ prefix }` or `{ from, to }`, which excludes `to`.
 * Values are bytes: text is written as UTF-8, and read with `entry.text()` or `entry.json()`.
 */
export class KvClient {
  constructor(
    private readonly requests: RequestPort,
    private readonly watches: WatchHub,
  ) {}

  /**
   * Writes a key.
   * @throws RevisionMismatchError if `ifRevision` does not match; InvalidArgumentError if it is passed as undefined
   */
  put(key: string, value: ValueInput, options?: PutOptions): Promise<KvPutResult> {
    if (options !== undefined) options = checkPut(options);
    const request = { op: 'put', key, value: toBytes(value), ...options } as const;
    if (options?.previous === true) {
      return this.requests
        .call(request)
        .then(({ revision, previous }) => ({ revision, previous: entryOrNull(previous ?? null) }));
    }
    // This is the hot path, so the response is returned unchanged.
    const result: Promise<{ readonly revision: number }> = this.requests.call(request);
    return result;
  }

  /** Reads a key. Returns null if it does not exist. */
  async get(key: string, options: ReadOptions = {}): Promise<KvEntry | null> {
    return entryOrNull((await this.requests.call({ op: 'get', key, ...checkGet(options ?? {}) })).record);
  }

  /**
   * Deletes a key, or everything in a range, as one revision. If no key matches, `deleted` is 0.
   * @throws InvalidArgumentError if the range reaches into a folder of Latchkey, such as `config/` or `locks/`, from outside
   */
  async delete(keyOrRange: string | WireRange, options: DeleteOptions = {}): Promise<KvDeleteResult> {
    options = checkDelete(options);
    const result = await this.requests.call({ op: 'delete', range: toRange(keyOrRange), ...options });
    const { revision, deleted, previous } = result;
    if (previous === undefined) return { revision, deleted };
    return { revision, deleted, previous: previous.map((record) => new KvEntry(record)) };
  }

  /**
   * Lists the keys of a range, in key order and at one revision. `more` is true if `limit` has left keys out. For a range
   * that may not fit in memory, use `scan`.
   */
  async range(range: WireRange, options: RangeOptions = {}): Promise<KvRangeResult> {
    const request = {
      op: 'range',
      range: typeof range === 'object' ? toRange({ ...range }) : range,
      ...checkRange(options ?? {}),
    } as const;
    const read = (): Promise<RangeResult> => readRange(this.requests, request, this.watches.history);
    return rangeResult(await (request.revision === undefined ? despiteCompaction(read) : read()));
  }

  /**
   * Yields every entry of a range, in key order and at one revision, so writes during the loop do not show. It reads a
   * page at a time. A loop that ends without an error has seen the whole range. Call it again for each loop.
   * @throws CompactedError (from the loop) if the revision is compacted, or the cluster recreated, before the last page is read; the signal's reason
   */
  async *scan(range: WireRange, options: ScanOptions = {}): AsyncIterableIterator<KvEntry> {
    const { signal, ...read } = checkScan(options);
    // The copy keeps later pages from a change by the caller. The node refuses what is no range.
    const pages = pagesOf(this.requests, typeof range === 'object' ? toRange({ ...range }) : range, read);
    let epoch: number | undefined;
    for (;;) {
      signal?.throwIfAborted();
      const page = await unlessAborted(pages.next(), signal);
      if (page.done === true) return;
      if ((epoch ??= this.watches.history.epoch) !== this.watches.history.epoch) throw historyChangedError();
      for (const record of page.value.records) {
        signal?.throwIfAborted();
        yield new KvEntry(record);
      }
    }
  }

  /**
   * Yields every change once and in order, across reconnects and failovers. A slow reader pauses the watch, which continues from the history.
   * @throws CompactedError (from the loop) if the next revision was compacted, or the cluster was recreated or restored
   */
  watch(keyOrRange: string | WireRange, options: KvWatchOptions = {}): WatchStream<KvEvent> {
    const subscription = this.watches.subscribe({ ...checkWatch(options), range: toRange(keyOrRange) });
    return streamFrom({
      pull: () => subscription.next(),
      itemOf: (event) => kvEvent(event, subscription.createdAtRevision ?? 0),
      stop: () => subscription.end(null),
      opened: () => subscription.opened(),
    });
  }

  /** Starts a transaction. */
  txn(): Transaction {
    return new Transaction(this.requests);
  }

  /** Discards the history below `revision` on all nodes. */
  compact(revision: number): Promise<{ readonly revision: number; readonly compactRevision: number }> {
    return this.requests.call({ op: 'compact', revision });
  }
}

/** A replay fails at a concealed value, as a read does. A running watch skips it, because a later event replaces it. */
function kvEvent(event: WireEvent, replayedThrough: number): KvEvent | null {
  const revision = eventRevision(event);
  if (event.type === 'put' && event.record.isConcealed === true) {
    if (revision > replayedThrough) return null;
    throw errorFromBody(concealedPast('COMPACTED', event.record.key, { compactRevision: revision }));
  }
  const previous = event.previous?.isConcealed === true ? null : entryOrNull(event.previous);
  return event.type === 'put'
    ? { type: 'put', key: event.record.key, revision, entry: new KvEntry(event.record), previous }
    : { type: 'delete', key: event.key, revision, entry: null, previous };
}
