import { concealedPast, type WireEvent } from '@latchkey/contracts';
import type { WatchSink } from '@latchkey/node-service';
import type { EventStream } from '../../api/streams/event-stream.js';

type Put = Extract<WireEvent, { readonly type: 'put' }>;

export const isConcealed = (event: WireEvent): event is Put =>
  event.type === 'put' && event.record.isConcealed === true;

/** Ends a replay at the plain past of a secret, as a read of it fails. A running watch skips it, because a later event replaces it. */
export const replaySink = (stream: EventStream, replayedThrough: number): WatchSink => ({
  get isWritable(): boolean {
    return stream.isWritable;
  },
  prepare: (message) => stream.prepare(message),
  deliver(watch, message): void {
    const { content } = message;
    const record = content.type === 'events' ? content.events.find(isConcealed)?.record : undefined;
    if (record === undefined || record.modRevision > replayedThrough) return stream.deliver(watch, message);
    stream.endWith(concealedPast('COMPACTED', record.key, { compactRevision: record.modRevision }));
  },
});
