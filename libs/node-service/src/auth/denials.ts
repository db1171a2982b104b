import { errorBody, type ErrorBody } from '@latchkey/contracts';
import {
  CERTIFICATE_PREFIX,
  isSingleKey,
  prefixRange,
  type Actor,
  type AuthReader,
  type KeyRange,
  type Need,
} from '@latchkey/state-machine';
import { WireError } from '../wire/wire-error.js';
import { textOfBytes } from '../wire/key-text.js';
import type { Principal } from './principal.js';

const quoted = (bytes: string): string => JSON.stringify(textOfBytes(bytes));

export function unauthenticated(auth: AuthReader, { credential }: Principal): ErrorBody {
  const refuse = (reason: string, message: string): ErrorBody => errorBody('UNAUTHENTICATED', message, { reason });
  if (credential === '') return refuse('missing', 'this cluster requires a token or a client certificate');
  if (credential.startsWith(CERTIFICATE_PREFIX))
    return refuse(
      'unknown',
      `the certificate subject ${quoted(credential.slice(CERTIFICATE_PREFIX.length))} is not mapped to a role; map it or send a token`,
    );
  const stored = auth.stored(credential);
  if (stored === undefined) return refuse('unknown', 'the token is unknown or has been revoked');
  return refuse('expired', `the token expired at ${new Date(stored.expiresAtMs).toISOString()}`);
}

/** Names only what the caller asked for, never what is stored there or who owns it. */
export function permissionDenied({ identity, roles }: Actor, need: Need): ErrorBody {
  return errorBody('PERMISSION_DENIED', `identity ${quoted(identity)} ${lack(need)}`, {
    identity: textOfBytes(identity),
    permission: need.permission,
    roles: roles.map(textOfBytes),
  });
}

function lack(need: Need): string {
  if (need.permission === 'admin') return 'lacks the admin permission';
  if (need.permission === 'lease') return `does not own lease ${need.leaseId}`;
  return `lacks the ${need.permission} permission on ${subjectOf(need.range)}`;
}

function subjectOf(range: KeyRange): string {
  const { start, end } = range;
  if (!isSingleKey(range) && prefixRange(start).end !== end)
    return `all keys from ${quoted(start)} to ${quoted(end ?? '')}`;
  const [, namespace] = /^config\/([^/]+)\//.exec(start) ?? [];
  if (namespace !== undefined) return `config namespace ${quoted(namespace)}`;
  const [, kind, name = ''] = /^(lock|election)s\/(.+)\//s.exec(start) ?? [];
  if (kind !== undefined) return `${kind} ${quoted(name)}`;
  if (start === '') return 'all keys, settings, locks and elections';
  return isSingleKey(range) ? `key ${quoted(start)}` : `all keys with prefix ${quoted(start)}`;
}

/** @throws WireError */
export function throwIfDenied(denial: ErrorBody | null): void {
  if (denial !== null) throw new WireError(denial);
}
