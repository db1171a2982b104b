import type { Socket } from 'socket.io';
import { eventLoopScheduler, type Steps } from '@latchkey/scheduler';
import { pauseInput, webSocketOf } from '../sockets/engine-io-internals.js';
import { SMALL_UPLOAD_BYTES } from './upload-limit.js';

/** Nothing more is read from a client while this much of its input waits. */
const MAX_WAITING_BYTES = 1024 * 1024;
/** While this much waits in all inboxes, each takes no more than a small upload. */
const MAX_TOTAL_WAITING_BYTES = 16 * 1024 * 1024;
const MESSAGE_OVERHEAD_BYTES = 128;
/**
 * Estimates the time to replicate a message. Most of a large one is written data, which is copied for each peer and for
 * the store later in the turn.
 */
const REPLICATED_BYTES_PER_MS = 96 * 1024;

const emptyWaits = new WeakMap<Socket['conn'], (callback: () => void) => void>();
/** The bytes that wait in all inboxes. It is per process, like the scheduler that they wait for. */
let totalWaitingBytes = 0;

/** Handles the messages of one connection in order, within the budget of each turn. While the budget lasts, that is as they arrive. */
export class Inbox<Message extends { readonly length: number }> {
  private waiting: Message[] = [];
  private handledCount = 0;
  private waitingBytes = 0;
  private isBusy = false;
  private isFull = false;
  private readonly onEmpty: (() => void)[] = [];

  /** @param handle returns steps for a message that it cannot handle at once */
  constructor(
    readonly connection: Socket['conn'],
    private readonly handle: (message: Message) => Steps | undefined,
  ) {
    emptyWaits.set(connection, (callback) => (this.isBusy ? this.onEmpty.push(callback) : callback()));
  }

  /** Calls `callback` once no message of the connection waits or is being handled. */
  static whenEmpty(connection: Socket['conn'] | undefined, callback: () => void): void {
    const wait = connection === undefined ? undefined : emptyWaits.get(connection);
    if (wait === undefined) callback();
    else wait(callback);
  }

  push(message: Message): void {
    this.waiting.push(message);
    this.waitingBytes += MESSAGE_OVERHEAD_BYTES + message.length;
    totalWaitingBytes += MESSAGE_OVERHEAD_BYTES + message.length;
    if (!this.isBusy) this.flow();
    const maxBytes = totalWaitingBytes > MAX_TOTAL_WAITING_BYTES ? SMALL_UPLOAD_BYTES : MAX_WAITING_BYTES;
    if (this.waitingBytes <= maxBytes || this.isFull) return;
    this.isFull = true;
    const socket = webSocketOf(this.connection);
    if (socket === null) return;
    const resume = pauseInput(socket);
    // A closed connection would read all that its client has sent, at once and only to drop it.
    this.onEmpty.push(() => (this.connection.readyState === 'closed' ? socket.terminate() : resume()));
  }

  /** Calls `proceed` once there is room. Use it for input that cannot be paused. */
  whenRoom(proceed: () => void): void {
    if (this.isFull) this.onEmpty.push(proceed);
    else proceed();
  }

  private readonly flow = (): void => {
    this.isBusy = true;
    for (
      let message = this.waiting[this.handledCount];
      message !== undefined;
      message = this.waiting[this.handledCount]
    ) {
      if (this.connection.readyState === 'closed') break;
      if (eventLoopScheduler.isSpent) return eventLoopScheduler.admit(0, this.flow);
      this.handledCount += 1;
      const interrupted = this.start(message);
      if (interrupted instanceof Promise) return void interrupted.finally(this.flow);
    }
    this.waiting = [];
    this.handledCount = 0;
    totalWaitingBytes -= this.waitingBytes;
    this.waitingBytes = 0;
    this.isBusy = false;
    this.isFull = false;
    if (this.onEmpty.length > 0) for (const proceed of this.onEmpty.splice(0)) proceed();
  };

  private start(message: Message): void | Promise<void> {
    eventLoopScheduler.charge(message.length / REPLICATED_BYTES_PER_MS);
    try {
      const steps = eventLoopScheduler.timed(() => this.handle(message));
      return steps === undefined ? undefined : eventLoopScheduler.run(steps);
    } catch (error) {
      // If the process survives the error, the inbox must not stay busy for ever.
      setImmediate(this.flow);
      throw error;
    }
  }
}
