import { LockNotHeldError, type Latchkey, type TimedHold } from '@latchkey/sdk';
import { E_LOCK_NOT_OWNED } from '@verrou/core';
import type { LockStore } from '@verrou/core/types';

const MIN_TTL_MS = 100;
const MAX_TTL_MS = 86_400_000;

/** A lock without a TTL gets the longest one, 24 hours. */
const termsOf = (ttl: number | null): { ttlMs: number } => ({
  ttlMs: Math.max(MIN_TTL_MS, Math.ceil(ttl ?? MAX_TTL_MS)),
});

/** A verrou store on timed locks. It keeps no state, so any replica can release or extend a lock. */
export class LatchkeyStore implements LockStore {
  constructor(private readonly latchkey: Latchkey) {}

  async save(key: string, owner: string, ttl: number | null): Promise<boolean> {
    return (await this.latchkey.timedLock(key, termsOf(ttl)).tryAcquire({ owner })) !== null;
  }

  async delete(key: string, owner: string): Promise<void> {
    await (await this.holdOf(key, owner)).release();
  }

  async extend(key: string, owner: string, duration: number): Promise<void> {
    try {
      await (await this.holdOf(key, owner)).extend(termsOf(duration));
    } catch (error) {
      throw error instanceof LockNotHeldError ? new E_LOCK_NOT_OWNED() : error;
    }
  }

  async forceDelete(key: string): Promise<void> {
    await this.latchkey.lock(key).forceRelease();
  }

  async exists(key: string): Promise<boolean> {
    const { holders } = await this.latchkey.lock(key).inspect();
    // A hold whose time is up stays listed until its end is committed.
    return holders.some(({ remainingMs }) => remainingMs !== 0);
  }

  /** Verrou names a hold by its owner, and has no place for an id. */
  private async holdOf(key: string, owner: string): Promise<TimedHold> {
    const { holders } = await this.latchkey.lock(key).inspect();
    const id = holders.find((holder) => holder.owner === owner)?.holdId;
    const hold = id === undefined ? null : await this.latchkey.timedLock(key, termsOf(null)).resume(id);
    if (hold === null) throw new E_LOCK_NOT_OWNED();
    return hold;
  }
}
