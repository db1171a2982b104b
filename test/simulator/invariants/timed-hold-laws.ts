import type { ApplyResult, StateReader } from '@latchkey/state-machine';
import type { Report } from './invariant.js';

type Hold = { ttlMs: number; dueMs: number; isEnded: boolean; isReleased: boolean };

/** Compares the committed life of each timed hold with what its callers were told. Times are those of the simulation. */
export class TimedHoldLaws {
  private readonly holds = new Map<string, Hold>();

  /** @param maxClockRate the fastest clock of any node */
  constructor(
    private readonly reportAs: (invariant: string) => Report,
    private readonly maxClockRate: number,
  ) {}

  committed({ leaseChanges }: ApplyResult, reader: StateReader, nowMs: number): void {
    for (const change of leaseChanges) {
      const { leaseId } = change;
      if (change.type === 'granted' && reader.lease(leaseId)?.isHold === true) {
        const { ttlMs } = change;
        this.holds.set(leaseId, { ttlMs, dueMs: nowMs + ttlMs / this.maxClockRate, isEnded: false, isReleased: false });
        if (reader.lease(leaseId)?.keys.some((key) => reader.queueKeyDetails(key)?.grantedAtMs === null) === true)
          this.reportAs('freeWaiting')(`the time of ${leaseId} runs while it waits`);
      }
      const hold = this.holds.get(leaseId);
      if (hold === undefined) continue;
      if (change.type === 'retimed') hold.ttlMs = change.ttlMs;
      if (change.type !== 'ended') continue;
      hold.isEnded = true;
      hold.isReleased = change.reason === 'revoked';
      this.checkLasted(leaseId, hold, nowMs);
    }
  }

  isEnded(id: string): boolean {
    return this.holds.get(id)?.isEnded !== false;
  }

  /** Until when the hold must last, unless it is released. */
  dueMs(id: string): number {
    return this.holds.get(id)?.dueMs ?? 0;
  }

  /** A shorter TTL may apply from the call on. Returns the function to call when the extension is acknowledged. */
  extending(id: string, ttlMs: number | undefined, sentAtMs: number): (nowMs: number) => void {
    const hold = this.holds.get(id);
    if (hold === undefined) throw new Error(`a caller has the hold ${id}, which never started`);
    hold.dueMs = Math.min(hold.dueMs, sentAtMs + (ttlMs ?? Infinity) / this.maxClockRate);
    return (nowMs) => {
      hold.dueMs = sentAtMs + (ttlMs ?? hold.ttlMs) / this.maxClockRate;
      if (hold.isEnded) this.checkLasted(id, hold, nowMs);
    };
  }

  private checkLasted(id: string, { dueMs, isReleased }: Hold, nowMs: number): void {
    if (!isReleased && Math.ceil(nowMs) < dueMs) this.reportAs('holdLasts')(`${id} expired ${dueMs - nowMs} ms early`);
  }
}
