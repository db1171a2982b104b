import type { CanaryCandidate } from '../readers/reader.js';
import type { Sleeps } from '../../waiting/sleeps.js';
import { AppliedValue, isActive, type Valid } from './applied-value.js';
import { contentOf, type FeedState } from './config-feed.js';
import { asReason, type Hooks } from './hooks.js';
import { errorOfLost, type LostSettings } from './lost-settings.js';
import type { Standing } from './reader-standing.js';

/** The delays before `apply` is tried again. The last one repeats. */
const RETRY_DELAYS_MS = [1_000, 2_000, 4_000, 8_000, 16_000, 30_000];

/** The stored settings with candidates laid over them. */
export type Overlay = { readonly state: FeedState; readonly candidates: readonly CanaryCandidate[] };

type ValueParts<Value extends object> = {
  readonly hooks: Hooks<Value>;
  readonly sleeps: Sleeps;
  readonly changed: (current: Valid<Value>) => void;
  readonly lost?: LostSettings;
  /** Other stored settings are in use now. */
  readonly accepted: (stored: FeedState) => void;
  /** The stored settings cannot be used. */
  readonly failed: (error: unknown) => void;
  readonly candidateFailed: (error: unknown) => void;
  /** Called after each step, with the standing to report. */
  readonly settled: (standing: Standing) => void;
};

/**
 * Decides which settings a `live` object uses. Validators and hooks are asynchronous, so its steps run one at a time;
 * none waits for the cluster.
 */
export class LiveValue<Value extends object> {
  readonly #closed = new AbortController();
  readonly #applied: AppliedValue<Value>;
  /** The last stored settings that were in use. A failure leads back to these, never to a candidate. */
  #base: Valid<Value>;
  /** The last stored settings that are not known to be bad. They are ahead of `#base` while a candidate is in use. */
  #valid: Valid<Value>;
  /** The last stored settings from the cluster, and why they were rejected. */
  #judged: { readonly state: FeedState; readonly content: string; reason: string | null } | null;
  #steps: Promise<void> = Promise.resolve();

  /** Whether the judged settings are valid, and only `apply` has failed for them. */
  #isUnapplied = false;
  #retry: AbortController | null = null;
  #retryCount = 0;
  /** During a retry, the failure that has been reported already. */
  #repeatedReason: string | null = null;
  /** What was last reported about lost settings. */
  #lostMessage: string | undefined;

  /** @param first has been applied */
  constructor(
    private readonly parts: ValueParts<Value>,
    first: FeedState & { readonly value: Value },
    isFromCluster: boolean,
  ) {
    const content = contentOf(first);
    this.#base = this.#valid = { ...first, content, candidates: [] };
    this.#judged = isFromCluster ? { state: first, content, reason: null } : null;
    const enqueue = (step: () => Promise<void>): void => void this.#enqueue(() => step().then(() => this.#settle()));
    this.#applied = new AppliedValue({ ...parts, closed: this.#closed.signal, enqueue }, this.#base);
  }

  get current(): Valid<Value> {
    return this.#applied.current;
  }

  /** Resolves when all that was offered so far has been dealt with. */
  get idle(): Promise<void> {
    return this.#steps;
  }

  /**
   * Offers stored settings. With `isWrite`, they make a `change` even if they are equal, and rejected ones get another
   * try.
   */
  offerStored(stored: FeedState, isWrite: boolean): Promise<void> {
    return this.#enqueue(async () => {
      const isForced = isWrite || this.#judged === null;
      await this.#judge(stored, isForced);
      await this.#useStored(isForced && this.#judged?.reason === null);
      this.#settle();
    });
  }

  /**
   * Offers settings with candidates laid over them. `stored` is validated too, because an instance that starts now
   * would get it.
   */
  offerOverlay(stored: FeedState, overlay: Overlay): Promise<void> {
    return this.#enqueue(async () => {
      if (!isActive(overlay)) return;
      await this.#judge(stored, false);
      await this.#useOverlay({ ...overlay, state: this.#withLost(overlay.state) });
      // Otherwise another step follows, and `stored` is not in effect before it.
      if (isActive(overlay)) this.#settle();
    });
  }

  /** Stops calling hooks. `current` drops its candidates now, because nothing could take them back later. */
  close(): void {
    this.#closed.abort();
    this.#cancelRetry();
    this.#applied.current = this.#base;
  }

  #enqueue(step: () => Promise<void>): Promise<void> {
    return (this.#steps = this.#steps.then(() => (this.#closed.signal.aborted ? undefined : step())));
  }

  #withLost(state: FeedState): FeedState {
    return this.parts.lost?.complete(this.#valid, state) ?? state;
  }

  async #judge(stored: FeedState, isForced: boolean): Promise<void> {
    const state = this.#withLost(stored);
    const content = contentOf(state);
    const previous = this.#judged;
    // Settings that `apply` once refused may have become the current ones as a candidate.
    const isRefuted = previous?.reason !== null && content === this.current.content;
    if (previous !== null && previous.content === content && !isForced && !isRefuted) {
      this.#judged = { ...previous, state };
      if (previous.reason === null) this.#valid = { ...this.#valid, ...state };
      return;
    }
    this.#judged = { state, content, reason: null };
    this.#isUnapplied = false;
    this.#cancelRetry();
    const { hooks } = this.parts;
    try {
      this.parts.lost?.check(this.#base, state);
      const value = await (this.current.candidates.length > 0 ? hooks.validateInTime(state) : hooks.validate(state));
      this.#valid = { ...state, content, candidates: [], value };
    } catch (error) {
      this.#reject(error);
    }
  }

  async #useStored(isForced: boolean): Promise<void> {
    const isNew = isForced || this.#valid.content !== this.#base.content;
    try {
      await this.#applied.use(this.#valid, isForced);
      if (this.#closed.signal.aborted) return;
      this.#base = this.#valid = this.current;
      if (isNew) this.parts.accepted(this.#base);
    } catch (error) {
      if (isNew) this.#reject(error);
      else this.parts.failed(error);
      if (isNew) [this.#valid, this.#isUnapplied] = [this.#base, this.#valid.content === this.#judged?.content];
      this.#applied.show(this.#base);
      await this.#applied.reapply();
    }
  }

  async #useOverlay({ state, candidates }: Overlay): Promise<void> {
    const { hooks } = this.parts;
    const inUse = this.current.candidates;
    const suspect = candidates.findLast((candidate) => !inUse.includes(candidate)) ?? candidates.at(-1);
    let verdict: 'rejected' | 'applyFailed' = 'rejected';
    try {
      const next = { ...state, content: contentOf(state), candidates, value: await hooks.validateInTime(state) };
      verdict = 'applyFailed';
      if (isActive(next)) await this.#applied.use(next);
    } catch (error) {
      suspect?.fail(verdict, hooks.reasonOf(error));
      this.parts.candidateFailed(error);
      await this.#applied.reapply();
    }
  }

  #reject(error: unknown): void {
    const reason = this.parts.hooks.reasonOf(error);
    if (this.#judged !== null) this.#judged.reason ??= reason;
    if (reason !== this.#repeatedReason) this.parts.failed(error);
  }

  #settle(): void {
    if (this.#judged === null || this.#closed.signal.aborted) return;
    const { state, content, reason } = this.#judged;
    const { fault } = this.#applied;
    const faultReason = fault === null ? null : asReason(`the last good value could not be applied again: ${fault}`);
    // A new instance would start without the lost settings, so this one does not count as current.
    const lost = errorOfLost(this.#valid);
    if (lost !== null && lost.message !== this.#lostMessage) this.parts.failed(lost);
    this.#lostMessage = lost?.message;
    this.parts.settled({
      judged: state,
      content,
      accepted: fault === null && lost === null ? this.#valid : null,
      reason: faultReason ?? reason ?? (lost && asReason(lost.message)),
    });
    if (fault === null && !this.#owesStored()) this.#cancelRetry();
    else if (this.#retry === null) void this.#retryLater();
  }

  /** A canary goes on with its candidate, and tries the stored settings afterwards. */
  #owesStored(): boolean {
    return this.#isUnapplied && this.current.candidates.length === 0;
  }

  #cancelRetry(): void {
    this.#retry?.abort();
    [this.#retry, this.#retryCount] = [null, 0];
  }

  /** A failure of `apply` may be passing, as a refused connection is. */
  async #retryLater(): Promise<void> {
    const { signal } = (this.#retry = new AbortController());
    const count = this.#retryCount;
    if (!(await this.parts.sleeps.sleep(RETRY_DELAYS_MS.slice(0, count + 1).at(-1) ?? 0, signal))) return;
    await this.#enqueue(async () => {
      if (signal.aborted) return;
      if (this.#owesStored() && this.#judged !== null) {
        this.#repeatedReason = this.#judged.reason;
        await this.#judge(this.#judged.state, true);
        await this.#useStored(this.#judged.reason === null);
        this.#repeatedReason = null;
      } else await this.#applied.reapply();
      [this.#retry, this.#retryCount] = [null, count + 1];
      this.#settle();
    });
  }
}
