import type { WireQueueEntry } from '@latchkey/contracts';
import { instanceText } from '@latchkey/text';
import { LockHeldError } from '../errors/latchkey-error.js';
import { namesOf, type EntryRequest } from './entry-request.js';

const MAX_SHOWN_OWNER_CHARACTERS = 200;

type Refusal = Pick<LockHeldError, 'code' | 'details'>;
type OwnLeases = { readonly ownLease: string | undefined; readonly abandoned: { has(lease: string): boolean } };

/** The error for a request that was not granted, naming the lock and, if `details.holder` is given, its holder. */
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

function describeHolder(holder: Partial<WireQueueEntry>, { ownLease, abandoned }: OwnLeases): string {
  const { owner = null, instance = null, lease, fencingToken, holdId, ttlMs } = holder;
  // Quoted, because another client chose this text and it may end up in a log.
  const where = instance === null ? '' : `, instance ${JSON.stringify(instanceText(instance))}`;
  const under = holdId === undefined ? `lease ${lease}` : `a timed hold with a TTL of ${ttlMs} ms`;
  const facts = `${under}, fencing token ${fencingToken}${where}`;
  const caller = abandoned.has(lease ?? '')
    ? 'a session that this client has lost'
    : lease === ownLease
      ? 'another caller of this client'
      : 'another client';
  // An election's owner is the leader's value, as bytes.
  if (owner === null || ArrayBuffer.isView(owner)) return `${caller} (${facts})`;
  return `${JSON.stringify(owner).slice(0, MAX_SHOWN_OWNER_CHARACTERS)}, ${caller} (${facts})`;
}
