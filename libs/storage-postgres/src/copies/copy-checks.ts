import { LogStoreError } from '@latchkey/replica';
import type { ClientBase } from 'pg';
import type { LogEnd } from './sighting.js';

/** What a store with standbys checks. Each call throws a `LogStoreError` `fenced` for a copy, or any error of the client. */
export interface CopyChecks {
  /**
   * Lets a store that has found all its writes load from this server. After a restart or a failover, that takes a roll call.
   * @param checks the store's own, which share the round trip. Nothing is judged or written unless they pass
   */
  admit(
    client: ClientBase,
    owner: string,
    confirmed: { readonly logEnd: LogEnd | null },
    checks: Promise<unknown>,
  ): Promise<void>;
  /** Throws `unavailable` once the database has changed, which a connection through a pooler can outlast. */
  assertAdmitted(): void;
  /** A restore can replace the tables under an open session. */
  assertSameTables(client: ClientBase): Promise<void>;
  /** Whether a new connection has reached the original. */
  isOriginal(client: ClientBase): Promise<boolean>;
}

/** The code makes the process stand by, and the next claim deals with the copy. */
export const isACopy = (reason: string): LogStoreError =>
  new LogStoreError('fenced', `the database is a copy: ${reason}`, { summary: 'the database is a copy' });

export const mayBeACopy = (reason: string): LogStoreError =>
  new LogStoreError('fenced', `the database may be a copy: ${reason}`, { summary: 'the database may be a copy' });
