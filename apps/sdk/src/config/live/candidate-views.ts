import { CoalescedTask } from '../coalesced-task.js';
import type { CanaryCandidate, Candidate, RolloutParticipant, Validation } from '../readers/reader.js';
import { isOutage, OUTAGE_PAUSE_MS } from '../readers/retries.js';
import type { Sleeps } from '../../waiting/sleeps.js';
import { contentOf, isLater, type FeedState, type Position } from './config-feed.js';
import { asReason, type Hooks } from './hooks.js';
import type { LiveSource } from './live-source.js';
import type { LiveValue } from './live-value.js';

type ViewParts<Value extends object> = {
  readonly source: LiveSource;
  readonly hooks: Hooks<Value>;
  readonly value: LiveValue<Value>;
  readonly sleeps: Sleeps;
  readonly candidateFailed: (error: unknown) => void;
  /** Resolves when each `change` listener has been called with the value. A bake must not begin before that. */
  readonly announced?: () => Promise<unknown>;
};

/**
 * Passes the stored settings on to the value, with the candidates of a canary laid over them.
 *
 * A write may be the promotion of a candidate, or abort it, and the watch does not say so. A canary therefore reads the settings between two
 * reads of its assignments. If both list the same candidates, they all existed at the revision of the settings, and any that has ended
 * had ended before it. So no mixed state is used, and a promoted candidate gives way to equal settings.
 */
export class CandidateViews<Value extends object> implements RolloutParticipant {
  readonly #reading = new CoalescedTask(() => this.#readUntilConfirmed());
  /** The waiting callers of `adopt`. */
  readonly #adoptions = new Map<CanaryCandidate, () => void>();
  /** The current candidates. The list is replaced on every change, so that a read can tell that it is out of date. */
  #candidates: readonly CanaryCandidate[] = [];
  /**
   * Whether stored settings are held back, which lasts from the first candidate until the reader has caught up after
   * the last.
   */
  #isCanary = false;
  #isOpen = false;
  #lastRead: Promise<void> = Promise.resolve();

  /** @param latest the newest stored settings known, which may be those of a last-known-good file */
  constructor(
    private readonly parts: ViewParts<Value>,
    private latest: FeedState,
  ) {}

  /**
   * Lets candidates be used from now on. An assignment can overtake the response to the registration, and `live` must
   * resolve with the stored settings.
   */
  opened(): void {
    this.#isOpen = true;
    if (this.#isCanary) this.#readAgain();
  }

  hasSeen(position: Position): boolean {
    return position.historyEpoch === this.latest.historyEpoch && !isLater(position, this.latest);
  }

  /** Takes stored settings, unless newer ones are known. */
  stored(state: FeedState, isWrite: boolean): void {
    if (!isLater(state, this.latest)) return;
    this.latest = state;
    if (this.#isCanary) this.#readAgain();
    else void this.parts.value.offerStored(state, isWrite);
  }

  /** Resolves when the settings taken so far are in use, or rejected. */
  async settled(): Promise<void> {
    if (this.#isCanary) await this.#lastRead;
    await this.parts.value.idle;
  }

  async check(given: Candidate): Promise<Validation> {
    const { source, hooks, sleeps } = this.parts;
    const layers = source.layersOf(given);
    const { id, namespace, wantsDeclared } = given;
    const candidate = { id, namespace, wantsDeclared, changes: layers.flatMap(({ changes }) => changes) };
    const pace = sleeps.pacer();
    // A roll-out in another layer may end either way.
    const others = this.#candidates;
    let stored: FeedState, alone: FeedState, combined: FeedState | false;
    try {
      const views = await source.read();
      const viewOf = async (candidates: readonly Candidate[]): Promise<FeedState> => {
        await pace();
        return views(candidates);
      };
      stored = await viewOf([]);
      alone = await viewOf(layers);
      combined = others.length > 0 && (await viewOf([...others, ...layers]));
      await pace();
    } catch (error) {
      if (isOutage(error)) throw error;
      return { reason: unreadable(error) };
    }
    try {
      const output = await hooks.validateInTime(alone, pace);
      if (combined) await hooks.validateInTime(combined, pace);
      await pace();
      const isAffected = [alone, combined].some((state) => state && contentOf(state) !== contentOf(stored));
      await pace();
      return {
        reason: null,
        isAffected,
        findings: async (signal) => ({
          ...(await hooks.findings({ candidate, stored, state: alone, output }, signal)),
          ...(given.otherLayers && { written: new Set(candidate.changes.map(({ key }) => key)) }),
        }),
      };
    } catch (error) {
      return { reason: hooks.reasonOf(error) };
    }
  }

  async adopt(candidate: CanaryCandidate): Promise<void> {
    this.#candidates = [...this.#candidates, candidate];
    this.#isCanary = true;
    this.#readAgain();
    await new Promise<void>((resolve) => this.#adoptions.set(candidate, resolve));
    await this.parts.announced?.();
  }

  release(candidate: CanaryCandidate): void {
    if (this.#remove(candidate)) this.#readAgain();
  }

  drop(candidate: CanaryCandidate): void {
    if (!this.#remove(candidate)) return;
    if (this.#candidates.length === 0) return this.dropAll();
    if (this.parts.value.current.candidates.includes(candidate)) void this.parts.value.offerStored(this.latest, false);
    this.#readAgain();
  }

  dropAll(): void {
    if (!this.#isCanary) return;
    for (const candidate of this.#candidates) this.#remove(candidate);
    this.#candidates = [];
    this.#isCanary = false;
    void this.parts.value.offerStored(this.latest, false);
  }

  async health(): Promise<string | null> {
    try {
      await this.parts.hooks.checkHealth();
      return null;
    } catch (error) {
      this.parts.candidateFailed(error);
      return this.parts.hooks.reasonOf(error);
    }
  }

  #remove(candidate: CanaryCandidate): boolean {
    if (!this.#candidates.includes(candidate)) return false;
    this.#candidates = this.#candidates.filter((each) => each !== candidate);
    this.#endAdoption(candidate);
    return true;
  }

  #endAdoption(candidate: CanaryCandidate): void {
    this.#adoptions.get(candidate)?.();
    this.#adoptions.delete(candidate);
  }

  #readAgain(): void {
    if (this.#isOpen) this.#lastRead = this.#reading.request();
  }

  async #readUntilConfirmed(): Promise<void> {
    while (this.#isCanary) {
      const candidates = this.#candidates;
      try {
        return await this.#read(candidates);
      } catch (error) {
        const suspect = candidates.at(-1);
        if (candidates !== this.#candidates) return;
        if (isOutage(error)) await this.parts.sleeps.sleep(OUTAGE_PAUSE_MS);
        else if (suspect === undefined) return this.dropAll();
        else return suspect.fail('rejected', unreadable(error));
      }
    }
  }

  /**
   * Reads the settings and offers them with these candidates. Offers nothing if the candidates change meanwhile, which
   * requests another read.
   */
  async #read(candidates: readonly CanaryCandidate[]): Promise<void> {
    const { source, value } = this.parts;
    const views = await source.read();
    const [first] = candidates;
    const [stored, state] = await Promise.all([views([]), first && views(candidates), first?.confirm()]);
    if (candidates !== this.#candidates) return;
    if (isLater(stored, this.latest)) this.latest = stored;
    if (state === undefined) return this.dropAll();
    await value.offerOverlay(stored, { state, candidates });
    for (const candidate of value.current.candidates) this.#endAdoption(candidate);
  }
}

/**
 * The reason to report when the settings cannot be read. It is safe to share, because a node's message quotes no
 * secret.
 */
const unreadable = (error: unknown): string => asReason(`the settings cannot be read: ${String(error)}`);
