import type { CanaryCandidate } from '../readers/reader.js';
import type { FeedState } from './config-feed.js';
import type { Hooks } from './hooks.js';

/** Settings that have passed the validator. */
export type Valid<Value> = FeedState & {
  readonly value: Value;
  /** A fingerprint that is equal for equal settings. */
  readonly content: string;
  /** The candidates that are laid over the stored settings. */
  readonly candidates: readonly CanaryCandidate[];
};

type AppliedParts<Value extends object> = {
  readonly hooks: Hooks<Value>;
  readonly closed: AbortSignal;
  /** Runs a step when no other is running. */
  readonly enqueue: (step: () => Promise<void>) => void;
  readonly changed: (current: Valid<Value>) => void;
  readonly failed: (error: unknown) => void;
};

/** The value in use, and the calls of `apply` that keep the application in line with it. Its caller runs one method at a time. */
export class AppliedValue<Value extends object> {
  /** Why `current` is not in effect: `apply` failed for another value, and then for this one. */
  fault: string | null = null;
  /** What the application has in effect. Null if that is unknown. */
  #applied: Valid<Value> | null;

  /** @param current has been applied */
  constructor(
    private readonly parts: AppliedParts<Value>,
    public current: Valid<Value>,
  ) {
    this.#applied = current;
  }

  /**
   * Applies a value and makes it the current one, unless one of its candidates has ended meanwhile. Settings that are in effect already
   * are not applied again, except with `isForced`.
   * @throws HookError, after which the caller must `reapply` or use another value
   */
  async use(next: Valid<Value>, isForced: boolean = false): Promise<void> {
    const applied = this.#applied;
    const isInEffect = !isForced && applied !== null && applied.content === next.content;
    const used = isInEffect ? { ...next, value: applied.value } : next;
    if (!isInEffect) await this.#apply(used);
    if (isActive(used)) this.show(used, isForced);
  }

  /** Makes a value the current one without applying it. */
  show(next: Valid<Value>, isForced: boolean = false): void {
    if (this.parts.closed.aborted) return;
    const isChange = isForced || next.content !== this.current.content;
    this.current = isChange ? next : { ...next, value: this.current.value };
    if (isChange) this.parts.changed(next);
  }

  /** Puts the current value into effect again, unless it is an ended candidate, which is about to be replaced. */
  async reapply(): Promise<void> {
    if (this.#applied !== null || !isActive(this.current)) return;
    try {
      await this.#apply(this.current);
    } catch (error) {
      const previous = this.fault;
      this.fault = this.parts.hooks.reasonOf(error);
      if (this.fault !== previous) this.parts.failed(error);
      for (const candidate of this.current.candidates) candidate.fail('applyFailed', this.fault);
    }
  }

  async #apply(next: Valid<Value>): Promise<void> {
    if (this.parts.closed.aborted) return;
    this.#applied = null;
    await this.parts.hooks.apply(next.value, () => this.parts.enqueue(() => this.#undoLateCall(next)));
    this.#applied = next;
    this.fault = null;
  }

  async #undoLateCall(late: Valid<Value>): Promise<void> {
    if (late.content === this.current.content) return;
    this.#applied = null;
    await this.reapply();
  }
}

export const isActive = ({ candidates }: Pick<Valid<unknown>, 'candidates'>): boolean =>
  candidates.every((candidate) => candidate.isActive);
