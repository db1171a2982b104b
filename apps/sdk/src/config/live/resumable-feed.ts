import type { ConfigFeed, FeedState } from './config-feed.js';
import type { LiveConfigParts } from './live-options.js';
import type { LiveSource } from './live-source.js';

/** The feed of an object that can start from its file. It then goes on with the read that was too slow. */
export class ResumableFeed implements ConfigFeed {
  #feed: ConfigFeed;
  /** A first read that has not failed, and whose state nobody has taken. */
  #reading: Promise<FeedState | null> | null = null;
  #hasArrived = false;
  #deadlineMs = -Infinity;

  constructor(
    private readonly parts: Pick<LiveConfigParts<object>, 'requests' | 'watches'>,
    private readonly source: LiveSource,
  ) {
    this.#feed = source.feed(() => this.#deadlineMs);
  }

  get isAtRest(): boolean {
    return this.#feed.isAtRest;
  }

  /** The first state, or null if it takes over a second. */
  async firstWithinPause(): Promise<FeedState | null> {
    this.#reading ??= this.#feed.next().then(
      (state) => {
        this.#hasArrived = true;
        return state;
      },
      (error: unknown) => {
        this.#reading = null;
        throw error;
      },
    );
    const state = await Promise.race([this.#reading, this.parts.watches.pause().then(() => null)]);
    if (state !== null) this.#reading = null;
    return state;
  }

  next(): Promise<FeedState | null> {
    const reading = this.#reading;
    if (reading === null) return this.#feed.next();
    this.#reading = null;
    if (this.#hasArrived) {
      // It has waited for the application's hooks, and may have been replaced since.
      this.#feed.stop();
      this.#feed = this.source.feed();
      return this.#feed.next();
    }
    // It gets as long as a new read would.
    this.#deadlineMs = this.parts.watches.clock.nowMs() + this.parts.requests.requestTimeoutMs;
    return reading;
  }

  stop(): void {
    this.#feed.stop();
  }
}
