import { errorBody, type WireEvent } from '@latchkey/contracts';
import { errorBodyOfReplica, SharedMessage, type Watch, type WatchSink } from '@latchkey/node-service';
import type { EventStream } from '../event-stream.js';
import { revealRecords, type Asker } from './reveal.js';

/** Reveals the secrets in a watch's messages, and passes them on in order. */
export class RevealingSink implements WatchSink {
  private queue: Promise<void> = Promise.resolve();
  private pendingCount = 0;

  constructor(
    private readonly requests: Asker,
    private readonly stream: WatchSink & Pick<EventStream, 'endWith'>,
    private readonly onWritable: () => void,
  ) {}

  get isWritable(): boolean {
    return this.pendingCount === 0 && this.stream.isWritable;
  }

  deliver(watch: Watch, message: SharedMessage): void {
    const { content } = message;
    this.enqueue(async () => {
      if (content.type !== 'events') return this.stream.deliver(watch, message);
      // A new message: the encoding of the original is shared with watchers that may not reveal.
      const events = await revealEvents(this.requests, content.events);
      this.stream.deliver(watch, new SharedMessage({ ...content, events }));
    });
  }

  /** Runs `send` after what was queued before. Its failure ends the stream. */
  enqueue(send: () => Promise<void>): void {
    this.pendingCount += 1;
    this.queue = this.queue
      .then(send)
      .catch((error: unknown) =>
        this.stream.endWith(errorBodyOfReplica(error) ?? errorBody('INTERNAL', 'an event could not be sent')),
      )
      .finally(() => {
        this.pendingCount -= 1;
        if (this.isWritable) this.onWritable();
      });
  }
}

async function revealEvents(requests: Asker, events: readonly WireEvent[]): Promise<readonly WireEvent[]> {
  const records = await revealRecords(
    requests,
    events.map((event) => (event.type === 'put' ? event.record : null)),
  );
  const previous = await revealRecords(
    requests,
    events.map((event) => event.previous),
    true,
  );
  return events.map((event, index) => ({
    ...(event.type === 'put' ? { ...event, record: records[index] ?? event.record } : event),
    previous: previous[index] ?? null,
  }));
}
