// A connection that the network has dropped in silence fails only at its time-out. That is most of a lease's TTL, and a
// sole voter could renew no lease meanwhile. So a confirmation that takes long is also tried on a new connection.
import { setTimeout as sleep } from 'node:timers/promises';

const SLOW_WRITE_MS = 100;
/** A few turns of the driver. */
const NEXT_WRITE_MS = 5;
const FIRST_SPARE_AFTER_MS = 500;
const SPARE_INTERVAL_MS = 1_000;
/** Each takes a connection of a server that may be overloaded. */
const MAX_SPARES = 4;

type Caller = { readonly atMs: number; readonly resolve: () => void; readonly reject: (error: unknown) => void };

/**
 * The callers of `confirmClaim`. Any check of the claim serves all that called before it began, so on a slow database a
 * caller waits for at most the statement in flight and one more.
 */
export class PendingConfirmations {
  /** Counts the calls. A check notes it when it begins, and passes it to `confirm`. */
  lastCall = 0;
  private readonly callers: Caller[] = [];
  /** With the last call that each serves. */
  private readonly spares = new Map<AbortController, number>();
  private nextSpareAtMs = 0;
  private timer: NodeJS.Timeout | undefined;

  /** @param spare checks the claim on a new connection; false if it cannot tell */
  constructor(private readonly spare: (signal: AbortSignal) => Promise<boolean>) {}

  get areWaiting(): boolean {
    return this.callers.length > 0;
  }

  add(): Promise<void> {
    this.lastCall += 1;
    return new Promise((resolve, reject) => {
      if (this.callers.push({ atMs: performance.now(), resolve, reject }) === 1) this.planSpare();
    });
  }

  confirm(throughCall: number): void {
    if (this.areWaiting) for (const { resolve } of this.take(throughCall)) resolve();
  }

  fail(error: unknown): void {
    for (const { reject } of this.take(this.lastCall)) reject(error);
  }

  private take(throughCall: number): readonly Caller[] {
    const taken = this.callers.splice(0, this.callers.length - (this.lastCall - throughCall));
    for (const [spare, call] of this.spares) if (call <= throughCall && this.spares.delete(spare)) spare.abort();
    this.planSpare();
    return taken;
  }

  private planSpare(): void {
    clearTimeout(this.timer);
    const [oldest] = this.callers;
    if (oldest === undefined) return;
    const dueMs = Math.max(oldest.atMs + FIRST_SPARE_AFTER_MS, this.nextSpareAtMs);
    this.timer = setTimeout(() => void this.trySpare(), Math.max(0, Math.ceil(dueMs - performance.now())));
  }

  private async trySpare(): Promise<void> {
    this.nextSpareAtMs = performance.now() + SPARE_INTERVAL_MS;
    this.planSpare();
    if (this.spares.size === MAX_SPARES) return;
    const [spare, call] = [new AbortController(), this.lastCall];
    this.spares.set(spare, call);
    try {
      if (await this.spare(spare.signal).finally(() => this.spares.delete(spare))) this.confirm(call);
    } catch (error) {
      if (!spare.signal.aborted) this.fail(error);
    }
  }
}

/** Waits for a write. After a slow one, lets the next write start, which then confirms in place of a statement before it. */
export async function yieldsToNextWrite(write: Promise<void>): Promise<boolean> {
  const startedAtMs = performance.now();
  await write.catch(() => undefined);
  return performance.now() - startedAtMs >= SLOW_WRITE_MS && sleep(NEXT_WRITE_MS, true);
}
