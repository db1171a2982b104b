import { MAX_WATCHES_PER_CONNECTION, type WatchFrame, type WireRange } from '@latchkey/contracts';
import { ClientClosedError, hasCode, LatchkeyError } from '../errors/latchkey-error.js';
import type { Clock } from '../ports/clock.js';
import type { RequestPipeline } from '../requests/request-pipeline.js';
import type { RequestPort } from '../requests/request-port.js';
import { ClusterContact } from './cluster-contact.js';
import { HistoryGuard, historyChangedError } from './history-guard.js';
import type { SubscriptionOptions } from './subscription.js';
import { Subscription } from './subscription.js';

/** The delay before a watch is reopened after a node refused or ended it. */
export const WATCH_REOPEN_MS = 50;
/** How long `pause` waits, as before retrying a watch that was refused because there were too many. */
export const TOO_MANY_WATCHES_PAUSE_MS = 1_000;

/**
 * Manages all watches of a client over its one connection. It resumes them on every new connection, and routes each
 * message to its watch.
 */
export class WatchHub {
  readonly history: HistoryGuard;
  readonly contact: ClusterContact;
  /**
   * All subscriptions. One with a slow reader is closed on the node, but still counts here, so that there is room to
   * reopen it.
   */
  readonly #subscriptions = new Set<Subscription>();
  /** The subscriptions that end when another watch needs room. */
  readonly #givingWay = new Set<Subscription>();
  /** The open watches by watch id, which is the id of the request that opened each. */
  readonly #open = new Map<number, Subscription>();
  readonly #watchIds = new Map<Subscription, number>();
  #connected = false;
  #closed = false;
  #refusal: LatchkeyError | null = null;

  constructor(
    private readonly requests: RequestPort & Partial<Pick<RequestPipeline, 'holdWrites'>>,
    readonly clock: Clock,
    historyChanged: (reason: string) => void = () => undefined,
  ) {
    this.contact = new ClusterContact(requests, clock);
    this.history = new HistoryGuard(requests, clock, (reason) => {
      for (const each of this.#subscriptions) if (each.receivedThrough !== null) each.end(historyChangedError());
      historyChanged(reason);
    });
  }

  get size(): number {
    return this.#open.size;
  }

  leaderKnown(isKnown: boolean): void {
    this.contact.leaderKnown(isKnown);
  }

  /** How many more watches can be opened. */
  get room(): number {
    return Math.max(0, MAX_WATCHES_PER_CONNECTION - this.#subscriptions.size);
  }

  subscribe(options: SubscriptionOptions): Subscription {
    // A node starts such a watch only after it has caught up, by when a write that was sent behind it could be past.
    const isFromNow = options.fromRevision === undefined && options.givesWay !== true;
    const resumeWrites = isFromNow ? this.requests.holdWrites?.('later') : undefined;
    const subscription = new Subscription(options, {
      answered: () => resumeWrites?.(),
      open: (paused) => this.#openOnNode(paused),
      openLater: (refused, extraDelayMs = 0) => {
        this.#forget(refused);
        this.clock.setTimer(WATCH_REOPEN_MS + extraDelayMs, () => this.#openOnNode(refused));
      },
      shut: (unwanted) => this.#shut(unwanted),
      ended: (over) => {
        this.#subscriptions.delete(over);
        this.#givingWay.delete(over);
      },
    });
    if (!subscription.wantsEvents) return subscription;
    if (this.#closed || this.#refusal !== null) {
      subscription.end(this.#closed ? new ClientClosedError() : this.#refusal);
      return subscription;
    }
    if (options.historyEpoch !== undefined && options.historyEpoch !== this.history.epoch) {
      subscription.end(historyChangedError());
      return subscription;
    }
    const givesWay = options.givesWay === true;
    if (this.room === 0 && !givesWay) this.#givingWay.values().next().value?.end(tooManyWatches());
    if (this.room === 0) {
      subscription.end(tooManyWatches());
      return subscription;
    }
    this.#subscriptions.add(subscription);
    if (givesWay) this.#givingWay.add(subscription);
    this.#openOnNode(subscription);
    return subscription;
  }

  /** Waits a second before a retry, as for a caller whose watch was refused because there were too many. */
  pause(): Promise<void> {
    return new Promise((resolve) => this.clock.setTimer(TOO_MANY_WATCHES_PAUSE_MS, resolve));
  }

  connected(): void {
    this.#connected = true;
    for (const subscription of this.#subscriptions) this.#openOnNode(subscription);
  }

  disconnected(): void {
    this.#connected = false;
    this.leaderKnown(false);
    this.#open.clear();
    this.#watchIds.clear();
  }

  frame(frame: WatchFrame): void {
    for (const [watchId, message] of frame) {
      const subscription = this.#open.get(watchId);
      if (subscription === undefined) continue;
      if (message.type === 'created')
        this.history.watchCreated(message.revision, firstKey(subscription.request().range));
      if (message.type !== 'ended') this.history.saw(message.revision);
      subscription.receive(message);
    }
  }

  /** Ends every watch, present and future, until it is called with null. */
  refuseAll(error: LatchkeyError | null): void {
    this.#refusal = error;
    if (error !== null) for (const subscription of this.#subscriptions) subscription.end(error);
  }

  close(): void {
    this.#closed = true;
    this.contact.close();
    for (const subscription of this.#subscriptions) subscription.end(null);
  }

  #openOnNode(subscription: Subscription): void {
    if (!this.#connected || !subscription.wantsEvents || this.#watchIds.has(subscription)) return;
    const { id, result } = this.requests.submit({ op: 'watch', ...subscription.request() });
    this.#open.set(id, subscription);
    this.#watchIds.set(subscription, id);
    result.catch((error: unknown) => {
      // Lost with its connection: the next one opens it again. (One that was never sent has no id of its own in `#open`.)
      if (this.#watchIds.get(subscription) !== id) return;
      // The request was given up here, but the node may still open the watch, so close it. (A request for which there
      // was no room has no id.)
      if (id === 0) this.#forget(subscription);
      else this.#shut(subscription);
      if (this.#makesRoomFor(subscription, error)) this.#openOnNode(subscription);
      else if (error instanceof LatchkeyError) subscription.refused(error);
      else subscription.end(error);
    });
  }

  /** The identity's limit can be lower than the client's. */
  #makesRoomFor(refused: Subscription, error: unknown): boolean {
    if (!hasCode(error, 'TOO_MANY') || error.details['limit'] !== 'watches' || this.#givingWay.has(refused))
      return false;
    const other = [...this.#givingWay].find((each) => this.#watchIds.has(each));
    other?.end(error);
    return other !== undefined;
  }

  #shut(subscription: Subscription): void {
    const watchId = this.#watchIds.get(subscription);
    if (watchId === undefined) return;
    this.#forget(subscription);
    // Best effort: messages that still arrive for this id are ignored.
    this.requests.call({ op: 'unwatch', watchId }).catch(() => undefined);
  }

  #forget(subscription: Subscription): void {
    const watchId = this.#watchIds.get(subscription);
    if (watchId === undefined) return;
    this.#watchIds.delete(subscription);
    this.#open.delete(watchId);
  }
}

function tooManyWatches(): LatchkeyError {
  return new LatchkeyError('TOO_MANY', `a client has at most ${MAX_WATCHES_PER_CONNECTION} watches`, {
    retry: 'safe',
    details: { limit: 'watches', max: MAX_WATCHES_PER_CONNECTION },
  });
}

function firstKey(range: WireRange): string {
  if ('key' in range) return range.key;
  return ('prefix' in range ? range.prefix : range.from) || '\u0000';
}
