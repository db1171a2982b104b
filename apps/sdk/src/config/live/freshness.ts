import { PROOF_INTERVAL_MS, type ClusterContact } from '../../watch/cluster-contact.js';
import { isLater, type FeedState } from './config-feed.js';
import type { LiveSource, StateTest } from './live-source.js';

/** How long a proof counts as current. This leaves the next one at least 1.5 s for its round trip. */
export const PROOF_LASTS_MS = 5_000;

type Comparison = { readonly askedAtMs: number; readonly isMetBy: StateTest };

type FreshnessParts = {
  readonly contact: ClusterContact;
  readonly source: LiveSource;
  /** Whether the object has dealt with all that its watches have delivered, and a node serves them. */
  readonly isAtRest: () => boolean;
};

/**
 * Keeps the last time at which a `live` object provably had every write. An event proves nothing, because it may be old
 * when it arrives. An object at rest shares its client's confirmation. Any other compares its keys with the cluster's.
 */
export class Freshness {
  /** A comparison that counts once the object has caught up with it. */
  #goal: Comparison | null = null;
  #met: Comparison | null = null;
  #proving: Promise<void> | null = null;

  /** @param state the last state of the feed that the object has accepted or rejected */
  constructor(
    private readonly parts: FreshnessParts,
    private state: FeedState,
    private confirmedAtMs: number,
  ) {}

  get provenAtMs(): number {
    // A key that was created and deleted before the comparison may still come and go in the object.
    return Math.max(this.confirmedAtMs, this.#met?.isMetBy(this.state) === true ? this.#met.askedAtMs : -Infinity);
  }

  get isFresh(): boolean {
    return this.#holdsFor(PROOF_LASTS_MS);
  }

  reached(state: FeedState): void {
    if (!isLater(this.state, state)) this.state = state;
    if (this.#goal?.isMetBy(this.state) === true) [this.#met, this.#goal] = [this.#goal, null];
  }

  /** Seeks a new proof if one is due. A failure shows as the age of the last one, so this never rejects. */
  async renew(): Promise<void> {
    if (!this.#isDue()) return;
    this.#proving ??= this.#prove()
      .catch(() => undefined)
      .finally(() => (this.#proving = null));
    await this.#proving;
  }

  #holdsFor(maxAgeMs: number): boolean {
    const { contact } = this.parts;
    return contact.nowMs() - this.provenAtMs < maxAgeMs && contact.isUnbrokenSince(this.provenAtMs);
  }

  #isDue(): boolean {
    return this.#goal === null && this.parts.contact.hasLeader && !this.#holdsFor(PROOF_INTERVAL_MS);
  }

  #isInStep(): boolean {
    return this.isFresh && this.provenAtMs >= this.parts.contact.resumedAtMs && this.parts.isAtRest();
  }

  async #prove(): Promise<void> {
    const { contact, source } = this.parts;
    if (this.#isInStep()) {
      const confirmedAtMs = await contact.confirm();
      if (this.#isInStep()) {
        this.confirmedAtMs = confirmedAtMs;
        return;
      }
    }
    const askedAtMs = contact.nowMs();
    this.#goal = { askedAtMs, isMetBy: await source.testOfPresent() };
    this.reached(this.state);
  }
}
