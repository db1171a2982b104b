import type { ConfigFeed, FeedState } from './config-feed.js';
import type { LiveConfigParts } from './live-options.js';
import type { LiveSource } from './live-source.js';

/** The feed of an object that can start from its file. It then goes on with the read that was too slow. */
export class ResumableFeed implements ConfigFeed {
  readonly #feed: ConfigFeed;
  /** A first read that has not failed, and whose state nobody has taken. */
  #reading: Promise<FeedState | null> | null = null;
  #deadlineMs = -Infinity;

  constructor(
    private readonly parts: Pick<LiveConfigParts<object>, 'requests' | 'watches'>,
    source: LiveSource,
  ) {
    this.#feed = source.feed(() => this.#deadlineMs);
  }

  get isAtRest(): boolean {
    return this.#feed.isAtRest;
  }

  /** The first state, or null if it takes over a second. */
  async firstWithinPause(): Promise<FeedState | null> {
    this.#reading ??= this.#feed.next().catch((error: unknown) => {
      this.#reading = null;
      throw error;
    });
    const state = await Promise.race([this.#reading, this.parts.watches.pause().then(() => null)]);
    if (state !== null) this.#reading = null;
    return state;
  }

  next(): Promise<FeedState | null> {
    return this.#reading === null ? this.#feed.next() : this.#resume(this.#reading);
  }

  stop(): void {
    this.#feed.stop();
  }

  async #resume(reading: Promise<FeedState | null>): Promise<FeedState | null> {
    const { requests, watches } = this.parts;
    this.#reading = null;
    // It gets as long as a new read would.
    this.#deadlineMs = watches.clock.nowMs() + requests.requestTimeoutMs;
    // The state may be here already, and the caller of `live` has not had the chance to listen.
    await new Promise<void>((resolve) => watches.clock.setTimer(0, resolve));
    return reading;
  }
}
