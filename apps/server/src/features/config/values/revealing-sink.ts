import { errorBody, type WireEvent } from '@latchkey/contracts';
import { errorBodyOfReplica, SharedMessage, type Watch, type WatchSink } from '@latchkey/node-service';
import { eventLoopScheduler, mapInSteps, type Steps } from '@latchkey/scheduler';
import type { EventStream } from '../../../api/streams/event-stream.js';
import { revealRecords, type Executor } from './reveal.js';

/** Reveals the secrets in a watch's messages, and passes them on in order. */
export class RevealingSink implements WatchSink {
  private queue: Promise<void> = Promise.resolve();
  private pendingCount = 0;
  private lastByteCount = 0;

  constructor(
    private readonly requests: Executor,
    private readonly stream: WatchSink & Pick<EventStream, 'endWith'>,
    private readonly onWritable: () => void,
  ) {}

  get isWritable(): boolean {
    return this.pendingCount === 0 && this.stream.isWritable;
  }

  /**
   * Counts the last message as a copy while the sink is busy, because revealing may give each client its own message.
   */
  get copiedBytes(): number {
    return this.isWritable ? (this.stream.copiedBytes ?? 0) : this.lastByteCount;
  }

  get maxMessageBytes(): number | undefined {
    return this.stream.maxMessageBytes;
  }

  deliver(watch: Watch, message: SharedMessage): void {
    const { content } = message;
    this.lastByteCount = message.byteCount;
    this.enqueue(async () => {
      if (content.type !== 'events') return this.stream.deliver(watch, message);
      const events = await revealEvents(this.requests, content.events);
      // A new message: the encoding of the original is shared with watchers that may not reveal.
      const shown = events === content.events ? message : new SharedMessage({ ...content, events }, message.byteCount);
      await eventLoopScheduler.run(this.pass(watch, shown));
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

  private *pass(watch: Watch, message: SharedMessage): Steps {
    if (message.isLarge && this.stream.prepare !== undefined) yield* this.stream.prepare(message);
    this.stream.deliver(watch, message);
  }
}

/** Reveals the secrets in the events. Returns the same list if it has none. */
async function revealEvents(requests: Executor, events: readonly WireEvent[]): Promise<readonly WireEvent[]> {
  const stored = await eventLoopScheduler.share(
    mapInSteps(events, (event) => (event.type === 'put' ? event.record : null)),
  );
  const records = await revealRecords(requests, stored);
  const storedBefore = await eventLoopScheduler.share(mapInSteps(events, (event) => event.previous));
  const previous = await revealRecords(requests, storedBefore, true);
  if (records === stored && previous === storedBefore) return events;
  return eventLoopScheduler.run(
    mapInSteps(events.entries(), ([index, event]) => ({
      ...(event.type === 'put' ? { ...event, record: records[index] ?? event.record } : event),
      previous: previous[index] ?? null,
    })),
  );
}
