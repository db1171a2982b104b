import type { WireQueueEntry } from '@latchkey/contracts';
import { LockHeldError } from '../errors/latchkey-error.js';
import { namesOf, type EntryRequest } from './entry-request.js';

type Refusal = Pick<LockHeldError, 'code' | 'details'>;
type OwnLeases = { readonly ownLease: string | undefined; readonly abandoned: { has(lease: string): boolean } };

/**
 * The error for a request that was not granted. Its message says nothing about who holds the lock, because GraphQL servers and
 * other frameworks send it to the application's callers.
 */
export function lockHeldError(request: EntryRequest, { code, details }: Refusal, own: OwnLeases): LockHeldError {
  const names = namesOf(request).map((name) => JSON.stringify(name));
  const subject = `${request.space === 'locks' ? 'lock' : 'election'} ${names.join(' or ')}`;
  // The wire contract of both codes.
  const holder: Partial<WireQueueEntry> | null = details['holder'] ?? null;
  const held =
    holder === null || details['waiting'] === true
      ? 'is not held, but an earlier request is ahead in its queue, such as a lockAll() that waits for another lock'
      : `is held by ${describeHolder(holder, own)}`;
  const isAfterWait = code === 'LOCK_WAIT_TIMEOUT';
  return new LockHeldError(isAfterWait ? `timed out waiting: ${subject} ${held}` : `${subject} ${held}`, {
    code: isAfterWait ? code : 'LOCK_HELD',
    details: { ...details, name: request.name },
  });
}

function describeHolder({ lease, holdId }: Partial<WireQueueEntry>, { ownLease, abandoned }: OwnLeases): string {
  if (holdId !== undefined) return 'a timed hold';
  if (abandoned.has(lease ?? '')) return 'a session that this client has lost';
  return lease === ownLease ? 'another caller of this client' : 'another client';
}
