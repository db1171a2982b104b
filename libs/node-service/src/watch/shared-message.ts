import type { WatchedRecord, WatchMessage, WireEvent } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { pastValueBytes, type KeyRecord, type PastKeyEvent, type PastRecord } from '@latchkey/state-machine';
import { textOfBytes } from '../wire/key-text.js';
import { wireRecord } from '../wire/wire-record.js';
import { valueAtHand, type ValueOf } from '../cluster/history/past-values.js';

/** The events of one revision that match a watch. */
export type MatchedRevision = { readonly revision: number; readonly events: readonly PastKeyEvent[] };

export const LARGE_MESSAGE_BYTES = 64 * 1024;

/** The size limit of one message on a socket. WebSocket clients commonly refuse more than 100 MiB. */
export const MAX_WATCH_MESSAGE_BYTES = 96 * 1024 * 1024;

/** A message for any number of watchers. It is built once, and encoded once for each wire format. */
export class SharedMessage {
  private readonly encodings = new Map<symbol | number, unknown>();

  /** @param byteCount roughly what its events take when encoded */
  constructor(
    readonly content: WatchMessage,
    readonly byteCount: number = 0,
  ) {}

  /** Whether it takes too long to encode without a break, and is worth the effort of not copying it. */
  get isLarge(): boolean {
    return this.byteCount > LARGE_MESSAGE_BYTES;
  }

  /** What `prepareAs` has made, if it has. */
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- one format always has the same encoder
  prepared<Encoding>(format: symbol): Encoding | undefined {
    return this.encodings.get(format) as Encoding | undefined;
  }

  /** Makes what `encodedAs` will return for `format`, unless that is known. */
  *prepareAs(format: symbol, encode: (content: WatchMessage) => Steps<unknown>): Steps {
    if (!this.encodings.has(format)) this.encodings.set(format, yield* encode(this.content));
  }

  /**
   * `encode` is called at most once for each `format`.
   * @param format a number: the frame that holds this message alone, for a watch with this id
   */
  encodedAs<Encoding>(format: symbol | number, encode: (content: WatchMessage) => Encoding): Encoding {
    const known = this.encodings.get(format);
    // One format always has the same encoder.
    if (known !== undefined) return known as Encoding;
    const encoded = encode(this.content);
    this.encodings.set(format, encoded);
    return encoded;
  }
}

/** One message holds about this much, and always whole revisions. */
const MAX_MESSAGE_BYTES = 256 * 1024;
const RECORD_OVERHEAD_BYTES = 128;
const DELETION_OVERHEAD_BYTES = 64;

/**
 * Splits events into messages, in order and only between revisions.
 * @param valueOf for events of the past, whose values may have to be read
 */
export function* eventMessages(
  matched: readonly MatchedRevision[],
  withPrevious: boolean,
  valueOf: ValueOf = valueAtHand,
): Steps<readonly SharedMessage[]> {
  const messages: SharedMessage[] = [];
  let events: WireEvent[] = [];
  let byteCount = 0;
  for (const part of matched) {
    for (const event of part.events) {
      byteCount += approximateBytes(event, withPrevious);
      events.push(wireEvent(event, withPrevious, valueOf));
      yield 1;
    }
    if (byteCount < MAX_MESSAGE_BYTES && part !== matched.at(-1)) continue;
    messages.push(new SharedMessage({ type: 'events', revision: part.revision, events }, byteCount));
    events = [];
    byteCount = 0;
  }
  return messages;
}

export const keyOfEvent = (event: PastKeyEvent): string => (event.type === 'put' ? event.record.key : event.key);

function wireEvent(event: PastKeyEvent, withPrevious: boolean, valueOf: ValueOf): WireEvent {
  const previous = withPrevious && event.previous !== null ? watchedRecord(valueOf(event.previous)) : null;
  return event.type === 'put'
    ? { type: 'put', record: watchedRecord(valueOf(event.record)), previous }
    : { type: 'delete', key: textOfBytes(event.key), revision: event.modRevision, previous };
}

const watchedRecord = (record: KeyRecord): WatchedRecord =>
  'isConcealed' in record ? { ...wireRecord(record), isConcealed: true } : wireRecord(record);

function approximateBytes(event: PastKeyEvent, withPrevious: boolean): number {
  const own = event.type === 'put' ? recordBytes(event.record) : DELETION_OVERHEAD_BYTES + event.key.length;
  return own + (withPrevious && event.previous !== null ? recordBytes(event.previous) : 0);
}

const recordBytes = (record: PastRecord): number => RECORD_OVERHEAD_BYTES + record.key.length + pastValueBytes(record);
