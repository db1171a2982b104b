import type { Frame } from '../../locks/call-chain.js';
import type { Lock } from '../../locks/lock.js';
import { listenForAbort, stopListening } from '../../waiting/shared-signal.js';
import { Turns } from '../../waiting/turns.js';

export const MAX_TIMER_MS: number = 2 ** 31 - 1;

/** A lock whose method has ended. */
export type KeptLock = {
  readonly names: readonly string[];
  readonly lock: Lock;
  readonly frame: Frame;
  /** Whether the enclosure's later calls may use it. */
  readonly isShared: boolean;
  /** Aborts when its hold ends. */
  readonly ended: AbortSignal;
  /** Settles like the lock's `run`, after the release. */
  readonly finished: () => Promise<unknown>;
};

/** Something around a `@Locked` call that commits after it: a transaction, or a decorator or interceptor that may have one. */
export class Enclosure {
  /** Its calls share its locks, so they must take turns by name themselves. */
  readonly turns: Turns = new Turns();
  readonly kept: KeptLock[] = [];
  /** A batch job may keep thousands. */
  readonly #keptByName = new Map<string, readonly KeptLock[]>();
  #onEnded = (): void => undefined;
  readonly ended: Promise<void> = new Promise<void>((resolve) => (this.#onEnded = resolve));
  isOpen = true;
  readonly #limits: NodeJS.Timeout[] = [];
  #failure: unknown;

  /** @param onLoss called when a lock ends before the enclosure does */
  constructor(
    private readonly cleanUp: () => void = () => undefined,
    private readonly onLoss: () => void = () => undefined,
  ) {}

  /** Resolves when the lock may be released. */
  keep(kept: KeptLock): Promise<void> {
    this.kept.push(kept);
    for (const name of kept.isShared ? kept.names : []) this.#keptByName.set(name, [...this.keptOf([name]), kept]);
    if (this.isOpen) listenForAbort(kept.ended, this.onLoss);
    return this.ended;
  }

  keptOf(names: readonly string[]): KeptLock[] {
    return names.flatMap((name) => this.#keptByName.get(name) ?? []);
  }

  /** Whether an earlier call keeps the hold that has this `ended` signal. */
  keeps(names: readonly string[], ended: AbortSignal): boolean {
    return names.every((name) => this.keptOf([name]).some((each) => each.ended === ended));
  }

  /** Treats it like the loss of a lock if it is still open after that time. */
  limit(ms: number, error: () => Error): void {
    if (this.isOpen && ms <= MAX_TIMER_MS) this.#limits.push(setTimeout(() => this.fail(error()), ms).unref());
  }

  /** Treats it like the loss of a lock. */
  fail(error: unknown): void {
    this.#failure ??= error;
    this.onLoss();
  }

  /** @throws if one of its locks was lost */
  assertHeld(): void {
    if (this.#failure !== undefined) throw this.#failure;
    for (const { lock } of this.kept) if (lock.remainingMs === 0) lock.assertHeld();
  }

  /** Releases its locks, and returns the errors of their calls. */
  async end(): Promise<readonly unknown[]> {
    if (this.isOpen) this.cleanUp();
    this.isOpen = false;
    for (const timer of this.#limits) clearTimeout(timer);
    for (const { ended } of this.kept) stopListening(ended, this.onLoss);
    this.#onEnded();
    // The context of a task may refer to this for long.
    this.#keptByName.clear();
    const outcomes = await Promise.allSettled(this.kept.splice(0).map(({ finished }) => finished()));
    return outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? [outcome.reason] : []));
  }
}
