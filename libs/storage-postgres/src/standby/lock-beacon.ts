import type { StoreConnection } from '../connection/store-connection.js';

/**
 * Shows a pooled process's heartbeat to a process whose role has no counter, and which reads only
 * advisory locks. The locks belong to an open transaction, which has no snapshot and no id, and so keeps no old rows.
 */
export class LockBeacon {
  private key: number | null = null;

  constructor(readonly connection: StoreConnection) {}

  /** The statement that advances the heartbeat. A reader takes the highest count, and the first one stays meanwhile. */
  next(key: number, nextCount: number): string {
    const lock = (count: number): string => `SELECT pg_try_advisory_xact_lock_shared(${key}, ${count})`;
    const isNew = this.key === null;
    const hasChanged = key !== this.key;
    this.key = key;
    if (!hasChanged) return `ROLLBACK TO beat; ${lock(nextCount)}`;
    return `${isNew ? 'BEGIN; SAVEPOINT key' : 'ROLLBACK TO key'}; ${lock(0)}; SAVEPOINT beat`;
  }

  /** Never rejects. Without the rollback, the pooler would close the server session. */
  async close(): Promise<void> {
    await this.connection.end('ROLLBACK');
  }
}
