import type { WatchMessage, WatchRequest, WireEvent, WireRange } from '@latchkey/contracts';
import type { LatchkeyError } from '../errors/latchkey-error.js';
import { errorFromBody, hasCode, throttleDelayMs } from '../errors/latchkey-error.js';
import { listenForAbort, stopListening } from '../waiting/shared-signal.js';
import { WATCH_BUFFER_HIGH, WatchBuffer, eventRevision } from './watch-buffer.js';

export type SubscriptionOptions = {
  readonly range: WireRange;
  /** The first revision to deliver. Default: the next change. */
  readonly fromRevision?: number;
  /** The history that `fromRevision` belongs to (`HistoryGuard.epoch`); default: the current one. */
  readonly historyEpoch?: number;
  readonly previous?: boolean;
  readonly signal?: AbortSignal;
  /**
   * Lets other watches displace this one: it ends with TOO_MANY when the client is at its limit and opens a watch
   * without this option.
   */
  readonly givesWay?: boolean;
};

/** What a subscription needs from the owner of the connection. */
export type SubscriptionHost = {
  /** Opens or reopens the watch, if there is a connection. */
  readonly open: (subscription: Subscription) => void;
  /** Like `open`, after a short delay. */
  readonly openLater: (subscription: Subscription, extraDelayMs?: number) => void;
  /** Closes the watch on the node, so that no more messages arrive. */
  readonly shut: (subscription: Subscription) => void;
  readonly ended: (subscription: Subscription) => void;
  /** Called when the watch has opened or ended, or a node has no room for it. */
  readonly answered?: () => void;
};

type Reader = {
  readonly resolve: (events: readonly WireEvent[] | null) => void;
  readonly reject: (error: unknown) => void;
};

/**
 * One watch as its reader sees it: every event once, in order, across reconnects, failovers and pauses (FAILURE-MODES
 * 46–48). It knows the next revision it wants, and drops earlier events.
 */
export class Subscription {
  readonly #buffer = new WatchBuffer();
  /** The next revision to deliver. Null for a watch from "now", until a node has said which revision that is. */
  #nextRevision: number | null;
  #created = false;
  #createdAtRevision: number | null = null;
  #isServed = false;
  #resumed = false;
  #paused = false;
  #readers: Reader[] = [];
  #whenOpened: (() => void)[] = [];
  #ended = false;
  #error: unknown = null;
  readonly #onAbort = (): void => this.end(null);

  constructor(
    private readonly options: SubscriptionOptions,
    private readonly host: SubscriptionHost,
  ) {
    this.#nextRevision = options.fromRevision ?? null;
    listenForAbort(options.signal, this.#onAbort);
    if (options.signal?.aborted === true) this.end(null);
  }

  get wantsEvents(): boolean {
    return !this.#ended && !this.#paused;
  }

  /** Whether the reader waits for the next event of a watch that a node has accepted. */
  get isAtRest(): boolean {
    return this.#isServed && this.#readers.length > 0;
  }

  /** Everything up to here has been received; null before a node has said where "now" is. */
  get receivedThrough(): number | null {
    return this.#nextRevision === null ? null : this.#nextRevision - 1;
  }

  /** The revision at which a node first accepted the watch. Events up to it are a replay. */
  get createdAtRevision(): number | null {
    return this.#createdAtRevision;
  }

  /** Resolves when a node has accepted the watch, or its reader has ended it. Rejects when it was refused. */
  async opened(): Promise<void> {
    if (!this.#created && !this.#ended) await new Promise<void>((resolve) => this.#whenOpened.push(resolve));
    if (!this.#created && this.#error !== null && !hasCode(this.#error, 'COMPACTED')) throw this.#error;
  }

  request(): WatchRequest {
    const { range, previous } = this.options;
    return {
      range,
      ...(this.#nextRevision === null ? {} : { fromRevision: this.#nextRevision }),
      ...(previous === true ? { previous } : {}),
    };
  }

  /** The next events, at least one; null when the watch was ended by its reader or the client. Throws what ended it otherwise. */
  next(): Promise<readonly WireEvent[] | null> {
    if (this.#buffer.size > 0) {
      const events = this.#buffer.takeAll();
      this.#resume();
      return Promise.resolve(events);
    }
    if (this.#error !== null) return Promise.reject(this.#error);
    if (this.#ended) return Promise.resolve(null);
    return new Promise((resolve, reject) => this.#readers.push({ resolve, reject }));
  }

  receive(message: WatchMessage): void {
    if (!this.wantsEvents) return;
    switch (message.type) {
      case 'created':
        this.#created = this.#isServed = true;
        this.#createdAtRevision ??= message.revision;
        this.#nextRevision ??= message.revision + 1;
        this.#tellOpened();
        return;
      case 'progress':
        this.#advance(message.revision);
        return;
      case 'events':
        this.#take(message.events);
        this.#advance(message.revision);
        this.#pauseIfFull();
        return;
      case 'ended':
        this.refused(errorFromBody(message.error));
        return;
    }
  }

  /** Call when a node refuses the watch, or stops serving it. */
  refused(error: LatchkeyError): void {
    if (this.#ended) return;
    this.#isServed = false;
    if (error.code === 'OVERLOADED') this.host.answered?.();
    const delayMs = throttleDelayMs(error);
    if (delayMs !== null) return this.host.openLater(this, delayMs);
    // A node that we have just moved to may be behind what we have seen already.
    const behind = error.code === 'FUTURE_REVISION' && this.#resumed;
    // The connection has reached its watch limit, so a new watch fails. One that has run before fitted within the
    // limit, so it retries: the node is still counting a watch that the client has closed.
    if (error.code === 'TOO_MANY' && !this.#resumed) this.end(error);
    else if (behind || error.retry === 'safe' || error.retry === 'onlyIfIdempotent') this.host.openLater(this);
    else this.end(error);
  }

  /** Ends the watch. With a null `error`, the reader sees a normal end of the stream. */
  end(error: unknown): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#error = error;
    stopListening(this.options.signal, this.#onAbort);
    this.host.shut(this);
    this.host.ended(this);
    this.#tellOpened();
    const readers = this.#readers;
    this.#readers = [];
    for (const reader of readers) {
      if (error === null) reader.resolve(null);
      else reader.reject(error);
    }
  }

  #tellOpened(): void {
    this.host.answered?.();
    for (const tell of this.#whenOpened) tell();
    this.#whenOpened = [];
  }

  #take(events: readonly WireEvent[]): void {
    const from = this.#nextRevision;
    // After a change of nodes, a message may begin with events that were delivered already. Never deliver one twice.
    const [first] = events;
    const isAllFresh = from === null || (first !== undefined && eventRevision(first) >= from);
    const fresh = isAllFresh ? events : events.filter((event) => eventRevision(event) >= from);
    if (fresh.length === 0) return;
    const reader = this.#readers.shift();
    if (reader === undefined) this.#buffer.push(fresh);
    else reader.resolve(fresh);
  }

  #advance(revision: number): void {
    this.#resumed = true;
    if (this.#nextRevision === null || revision >= this.#nextRevision) this.#nextRevision = revision + 1;
  }

  #pauseIfFull(): void {
    if (this.#buffer.size < WATCH_BUFFER_HIGH) return;
    this.#paused = true;
    this.#isServed = false;
    this.host.shut(this);
  }

  #resume(): void {
    if (!this.#paused || this.#ended) return;
    this.#paused = false;
    this.host.open(this);
  }
}
