// What the list must hold, by what the applications themselves have experienced. It knows nothing of nodes or logs.
import { SHARE_INTERVAL_MS } from '../../../libs/node-service/src/config/readers/acceptances.js';

const MINUTE_MS = 60_000;
/** Covers a report, a round trip and an election. */
const MARGIN_MS = 4_000;

/** `must` and `may` bound the list. They differ only close to a change. */
export type Expectation = { readonly must: readonly string[]; readonly may: readonly string[] };

class LockStory {
  grantedAtMs = 0;
  gaveUpAtMs = -Infinity;
  releasedAtMs = -Infinity;
  /** Oldest first. */
  readonly holds = new Set<{ readonly sinceMs: number; readonly isShared: boolean }>();
  /** When each present wait began. */
  readonly waits = new Set<{ readonly sinceMs: number }>();

  /** With a positive margin: certainly. With a negative one: possibly. */
  isStuck(nowMs: number, marginMs: number): boolean {
    const isWaitedFor = [...this.waits].some(({ sinceMs }) => nowMs - sinceMs >= marginMs);
    const [oldest] = this.holds;
    if (oldest === undefined) return false;
    if ([...this.waits].some(({ sinceMs }) => marginMs < 0 && nowMs - sinceMs >= 5 * MINUTE_MS + marginMs)) return true;
    const idleSinceMs = oldest.isShared ? oldest.sinceMs : this.grantedAtMs;
    // A node that restarts may forget it, so the longer memory is only possible.
    const isOnOldHold = marginMs < 0 && this.gaveUpAtMs - idleSinceMs >= MINUTE_MS + marginMs;
    const agoMs = nowMs - this.gaveUpAtMs;
    const hasGivenUp =
      this.gaveUpAtMs - this.releasedAtMs > marginMs &&
      agoMs >= marginMs &&
      agoMs < (isOnOldHold ? 10 : 1) * MINUTE_MS - marginMs;
    return nowMs - idleSinceMs >= MINUTE_MS + marginMs && (isWaitedFor || hasGivenUp);
  }
}

export class Model {
  private readonly locks = new Map<string, LockStory>();
  /** By namespace: since when it has a problem, which may lie ahead. */
  private readonly settings = new Map<string, number>();
  private readonly possibleAtMs = new Map<string, number>();

  constructor(private readonly nowMs: () => number) {}

  /** A caller begins to wait. Call the result with whether it got the locks. */
  waits(names: readonly string[]): (isGranted: boolean) => void {
    const wait = { sinceMs: this.nowMs() };
    for (const name of names) this.lock(name).waits.add(wait);
    return (isGranted) => {
      for (const lock of names.map((name) => this.lock(name))) {
        lock.waits.delete(wait);
        if (!isGranted) lock.gaveUpAtMs = this.nowMs();
      }
    };
  }

  /** A caller has got the locks. Call the result when it no longer has them. */
  holds(names: readonly string[], isShared = false): () => void {
    this.notePossible();
    const locks = names.map((name) => this.lock(name));
    const hold = { sinceMs: this.nowMs(), isShared };
    for (const lock of locks) Object.assign(lock, { grantedAtMs: this.nowMs() }).holds.add(hold);
    return () => {
      this.notePossible();
      for (const lock of locks) {
        if (!isShared || [...lock.holds][0] === hold) lock.releasedAtMs = this.nowMs();
        lock.holds.delete(hold);
      }
    };
  }

  rejects(namespace: string): void {
    this.settings.set(namespace, this.nowMs());
  }

  fallsBehind(namespace: string): void {
    this.settings.set(namespace, this.nowMs() + MINUTE_MS);
  }

  recovers(namespace: string): void {
    this.notePossible();
    this.settings.delete(namespace);
  }

  /** An acceptance is no log entry, so the other nodes learn of it only when it is shared. */
  catchesUp(namespace: string): void {
    this.recovers(namespace);
    const name = `setting ${namespace}`;
    if (this.possibleAtMs.get(name) === this.nowMs()) this.possibleAtMs.set(name, this.nowMs() + SHARE_INTERVAL_MS);
  }

  expectation(): Expectation {
    this.notePossible();
    const may = [...this.possibleAtMs].filter(([, atMs]) => this.nowMs() - atMs <= MARGIN_MS).map(([name]) => name);
    return { must: this.problems(MARGIN_MS), may };
  }

  private notePossible(): void {
    for (const name of this.problems(-MARGIN_MS)) this.possibleAtMs.set(name, this.nowMs());
  }

  private problems(marginMs: number): readonly string[] {
    const nowMs = this.nowMs();
    return [
      ...[...this.locks].filter(([, lock]) => lock.isStuck(nowMs, marginMs)).map(([name]) => `lock ${name}`),
      ...[...this.settings].filter(([, sinceMs]) => nowMs - sinceMs >= marginMs).map(([name]) => `setting ${name}`),
    ];
  }

  private lock(name: string): LockStory {
    const lock = this.locks.get(name) ?? new LockStory();
    this.locks.set(name, lock);
    return lock;
  }
}
