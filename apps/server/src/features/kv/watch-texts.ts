import type { WatchMessage, WireEvent } from '@latchkey/contracts';
import { textOf } from '../../json/json-chunks.js';
import { eventChunks, idText, type EventStreamOptions } from '../../api/streams/event-stream.js';

type EventJson = (event: WireEvent) => object;
type Encoding = Pick<EventStreamOptions, 'format' | 'encode' | 'encodeInChunks'>;

export const revisionOf = (event: WireEvent): number =>
  event.type === 'put' ? event.record.modRevision : event.revision;

/** Writes a watch's messages as server-sent events, one for each change. */
export function encodingOf(format: symbol, json: EventJson, isShown?: (event: WireEvent) => boolean): Encoding {
  const encodeInChunks = (message: WatchMessage): Generator<string, void, void> =>
    watchChunks(
      isShown && message.type === 'events' ? { ...message, events: message.events.filter(isShown) } : message,
      json,
    );
  return { format, encode: (message) => textOf(encodeInChunks(message)), encodeInChunks };
}

function* watchChunks(message: WatchMessage, json: EventJson): Generator<string, void, void> {
  switch (message.type) {
    case 'created':
      return yield `: watching from revision ${message.revision}\n\n`;
    case 'progress':
      // Advance the id, so that a client that resumes later does not ask for revisions that are compacted by then.
      return yield idText(message.revision);
    case 'ended':
      return yield* eventChunks(message.error, null, 'ended');
    case 'events':
      for (const [index, event] of message.events.entries()) {
        const next = message.events[index + 1];
        const isLastOfRevision = next === undefined || revisionOf(next) !== revisionOf(event);
        yield* eventChunks(json(event), isLastOfRevision ? revisionOf(event) : null);
      }
  }
}
