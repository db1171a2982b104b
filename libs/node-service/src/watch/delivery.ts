import { errorBody, type ErrorBody } from '@latchkey/contracts';
import type { Clock, Timer } from '@latchkey/replica';
import type { Steps } from '@latchkey/scheduler';
import { LargeSends } from './large-sends.js';
import type { SharedMessage } from './shared-message.js';
import type { Watch } from './watch.js';

/** How much a watch is sent in a row without a check of whether its client reads. */
const MAX_BURST_BYTES = 8 * 1024 * 1024;
const ROOM_CHECK_INTERVAL_MS = 20;

type Listener = {
  readonly end: (watch: Watch, error: ErrorBody) => void;
  /** The watches that waited for room may go on. */
  readonly onRoom: () => void;
};

/** Hands messages to the sink of a watch, within the limits on time and memory. */
export class Delivery {
  /** Watches whose next message is large, and has to wait until others were read. */
  readonly awaitingRoom = new Set<Watch>();
  readonly largeSends: LargeSends;
  private roomCheck: Timer | null = null;

  constructor(
    private readonly clock: Clock,
    private readonly listener: Listener,
  ) {
    this.largeSends = new LargeSends(clock);
  }

  /** Returns false if the watch did not get them all. Its cursor says how far it came. */
  *deliverAll(watch: Watch, messages: readonly SharedMessage[], isWanted: () => boolean): Steps<boolean> {
    const { sink } = watch;
    let byteCount = 0;
    for (const message of messages) {
      if (!isWanted() || (byteCount > MAX_BURST_BYTES && !sink.isWritable)) return false;
      if (message.isLarge) {
        if (!this.admitLarge(watch, message)) return false;
        if (sink.prepare !== undefined) yield* sink.prepare(message);
        if (!isWanted()) return false;
        this.largeSends.sent(sink, message);
      }
      sink.deliver(watch, message);
      if (message.content.type === 'events') watch.cursor = watch.toldRevision = message.content.revision;
      watch.lastMessageAtMs = this.clock.nowMs();
      byteCount += message.byteCount;
      yield;
    }
    return true;
  }

  private admitLarge(watch: Watch, message: SharedMessage): boolean {
    const { maxMessageBytes = Infinity } = watch.sink;
    if (message.byteCount > maxMessageBytes) {
      const problem = `the events of one revision exceed the limit of ${maxMessageBytes} bytes`;
      this.listener.end(watch, errorBody('TOO_LARGE', `${problem}; read the current state and watch from there`));
      return false;
    }
    if (this.largeSends.admits(watch.sink, message)) return true;
    this.awaitingRoom.add(watch);
    this.checkRoomLater();
    return false;
  }

  private checkRoomLater(): void {
    this.roomCheck ??= this.clock.setTimer(ROOM_CHECK_INTERVAL_MS, () => {
      this.roomCheck = null;
      if (!this.largeSends.hasRoom) return this.checkRoomLater();
      this.awaitingRoom.clear();
      this.listener.onRoom();
    });
  }
}
