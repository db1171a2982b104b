import { Packr } from 'msgpackr';
import {
  CLIENT_EVENTS,
  NODE_EVENT,
  RESPONSES_EVENT,
  WATCH_EVENT,
  type NodeAnnouncement,
  type ResponseFrame,
  type ResultOf,
  type WatchMessage,
} from '@latchkey/contracts';
import type { SharedMessage } from '@latchkey/node-service';
import type { Steps } from '@latchkey/scheduler';
import { SocketMessage } from './socket-message.js';

/**
 * Plain maps, no records or other extensions: any MessagePack reader understands the wire. The owner of a lock is whatever its client
 * chose, and may have a field `toJSON`.
 */
const packr = new Packr({ useRecords: false, encodeUndefinedAsNil: false, variableMapSize: true, useToJSON: false });

/** The byte that begins every message of this event. */
const tagOf = (event: (typeof CLIENT_EVENTS)[number]): Buffer => Buffer.of(CLIENT_EVENTS.indexOf(event));
const NODE_TAG = tagOf(NODE_EVENT);
const RESPONSES_TAG = tagOf(RESPONSES_EVENT);
const WATCH_TAG = tagOf(WATCH_EVENT);

// The packed bytes are copied into the message. msgpackr could avoid that by reserving room for the header, but a
// message that waits for a slow client would then keep msgpackr's large buffer in memory.
export const encodeAnnouncement = (announcement: NodeAnnouncement): SocketMessage =>
  SocketMessage.of([NODE_TAG, packr.pack(announcement)]);

export const encodeResponses = (responses: ResponseFrame): SocketMessage =>
  SocketMessage.of([RESPONSES_TAG, packr.pack(responses)]);

/** How many items are packed in one step. It is low, because an event can hold two large values. */
const PACKED_ITEMS = 64;
const PACKED = Symbol('MessagePack');
const packMessage = (message: WatchMessage): Buffer => packr.pack(message);

export const packedMessage = (message: SharedMessage): Buffer => message.encodedAs(PACKED, packMessage);

/** Makes what `packedMessage` returns, a few events at a time. */
export const packInSteps = (message: SharedMessage): Steps =>
  message.prepareAs(PACKED, function* (content) {
    if (content.type !== 'events') return packMessage(content);
    const { type, revision, events } = content;
    return yield* packWithList({ type, revision, events: [] }, events);
  });

/** A frame with the one response to a `leaseInfo`, whose lease may have a million keys. */
export function* encodeLeaseInSteps(id: number, { keys, ...lease }: ResultOf<'leaseInfo'>): Steps<SocketMessage> {
  return SocketMessage.of([RESPONSES_TAG], yield* packWithList([[id, 1, { ...lease, keys: [] }]], keys));
}

/** Packs `head`, which ends in an empty list, with `items` in that list. */
function* packWithList(head: object, items: readonly unknown[]): Steps<Buffer> {
  // The empty list is the last byte.
  const parts = [packr.pack(head).subarray(0, -1), arrayHeader(items.length)];
  for (let start = 0; start < items.length; start += PACKED_ITEMS) {
    const some = items.slice(start, start + PACKED_ITEMS);
    parts.push(packr.pack(some).subarray(some.length <= 0x0f ? 1 : 3));
    yield;
  }
  return Buffer.concat(parts);
}

/** A frame of one large message, which is not copied: only the bytes before it belong to this watch. */
export const encodeLargeWatchFrame = (watchId: number, message: SharedMessage): SocketMessage =>
  SocketMessage.of([WATCH_TAG, arrayHeader(1), PAIR_HEADER, packr.pack(watchId)], packedMessage(message));

/**
 * Builds a `WatchFrame` from messages that are already packed, because many watchers get the same one. A frame with a
 * single message is shared by all connections on which the watch has this id, as is usual when many clients run the
 * same program. A large buffer for each connection would trigger full garbage collections, which cost more than sending
 * the data.
 */
export function encodeWatchFrame(
  entries: readonly (readonly [watchId: number, message: SharedMessage])[],
): SocketMessage {
  const [first] = entries;
  if (first === undefined || entries.length > 1) return watchFrame(entries);
  const [watchId, message] = first;
  return message.encodedAs(watchId, () => watchFrame(entries));
}

function watchFrame(entries: readonly (readonly [watchId: number, message: SharedMessage])[]): SocketMessage {
  const parts: Uint8Array[] = [WATCH_TAG, arrayHeader(entries.length)];
  for (const [watchId, message] of entries) parts.push(PAIR_HEADER, packr.pack(watchId), packedMessage(message));
  return SocketMessage.of(parts);
}

const PAIR_HEADER = Buffer.of(0x92);

function arrayHeader(length: number): Buffer {
  if (length <= 0x0f) return Buffer.of(0x90 | length);
  const header = Buffer.alloc(5);
  header[0] = 0xdd;
  header.writeUInt32BE(length, 1);
  return header;
}
