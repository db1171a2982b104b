import type { Clock } from '@latchkey/replica';
import { LARGE_MESSAGE_BYTES, type SharedMessage } from './shared-message.js';
import type { WatchSink } from './watch.js';

export const MAX_LARGE_SEND_BYTES = 64 * 1024 * 1024;
/** An unread message stops counting against the limit after this long, so that a slow client cannot block others. */
export const MAX_HOLD_MS = 5_000;

type Hold = { readonly sink: WatchSink; readonly message: SharedMessage; readonly untilMs: number };

/**
 * Bounds the memory of large messages that clients have yet to read: a copy of one large value for each of 10,000 connections would
 * take gigabytes. Small messages never wait.
 */
export class LargeSends {
  /** Keyed by sink if the sink copies messages. Otherwise keyed by the shared message, with the last sink it was sent to. */
  private readonly holds = new Map<WatchSink | SharedMessage, Hold>();

  constructor(private readonly clock: Pick<Clock, 'nowMs'>) {}

  get hasRoom(): boolean {
    return this.tidy() < MAX_LARGE_SEND_BYTES;
  }

  /** Lets go of the messages that were read, and returns the bytes of the others. */
  tidy(): number {
    const nowMs = this.clock.nowMs();
    let byteCount = 0;
    for (const [key, { sink, message, untilMs }] of this.holds) {
      const isRead = sink.copiedBytes === undefined ? sink.isWritable : sink.copiedBytes < LARGE_MESSAGE_BYTES;
      if (isRead || nowMs >= untilMs) this.holds.delete(key);
      else byteCount += sink.copiedBytes ?? message.byteCount;
    }
    return byteCount;
  }

  admits(sink: WatchSink, message: SharedMessage): boolean {
    return (sink.copiedBytes === undefined && this.holds.has(message)) || this.hasRoom;
  }

  sent(sink: WatchSink, message: SharedMessage): void {
    const untilMs = this.clock.nowMs() + MAX_HOLD_MS;
    this.holds.set(sink.copiedBytes === undefined ? message : sink, { sink, message, untilMs });
  }
}
