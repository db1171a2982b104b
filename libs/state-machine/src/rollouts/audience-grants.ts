// An instance reports text, such as why its validator rejected a setting, and that text may quote anything that the instance
// can read. The text's audience is a copy of the instance's grants to read: only a caller who has all of them sees the text.
// Store `audienceOf` with the text, and check `needsOfAudience` before showing it.
import type { ApplyContext } from '../apply/apply-context.js';
import type { Actor } from '../auth/auth-state.js';
import type { StoredGrant } from '../auth/command-types.js';
import type { Need } from '../auth/needs.js';
import { rangesOf } from '../auth/permissions.js';
import { SINCE } from '../migrations/rules.js';
import { CONFIG_PREFIX } from '../config/command-types.js';
import type { LeaseId } from '../ids.js';
import { audienceBytes, type Audience } from './audience.js';
import type { Reader } from './readers.js';

const MAX_AUDIENCE_BYTES = 2_048;
/** The keys of `@CronOnce` contain no application data, so grants on them are left out of an audience. */
const CRON_PREFIX = 'cron/';
const EVERYTHING: readonly StoredGrant[] = [
  { permission: 'read', resource: 'key', name: '' },
  { permission: 'reveal', resource: 'config', name: '*' },
];

/** The audience of text in the log entry that is being applied, whose sender has the session `leaseId`. */
export function audienceOf(context: ApplyContext, leaseId: LeaseId, prefixes: readonly string[]): Audience {
  if (context.behaviour < SINCE.audiences) return null;
  return audienceFor(context.actor, context.state.readers.ofSession(leaseId), prefixes);
}

/**
 * The audience of text from `actor`. Null, which stands for everything, without authentication, for an administrator, and if
 * the grants are too large to store.
 * @param readers its subscriptions to settings. Their namespaces count too, because it may still hold values for which it has lost the grant.
 * @param prefixes further namespaces that it reads, as key prefixes
 */
export function audienceFor(
  actor: Actor | null,
  readers: Iterable<Reader>,
  prefixes: readonly string[] = [],
): Audience {
  if (actor === null || actor.permissions.isAdmin) return null;
  const granted = actor.permissions.grants.filter(
    ({ permission, resource, name }) =>
      permission !== 'write' &&
      (resource === 'config' || ((resource === 'key' || resource === 'key-tree') && !name.startsWith(CRON_PREFIX))),
  );
  const held = new Set([...prefixes, ...[...readers].flatMap((reader) => reader.prefixes)]);
  const audience = [...held]
    .sort()
    .map((prefix): StoredGrant => ({
      permission: 'read',
      resource: 'config',
      name: prefix.slice(CONFIG_PREFIX.length),
    }))
    .filter((grant) => !rangesOf(grant).every((range) => actor.permissions.covers('read', range)))
    .concat(granted);
  return audienceBytes(audience) > MAX_AUDIENCE_BYTES ? null : audience;
}

/**
 * The permissions that a caller needs to see text with this audience.
 * @param mayQuoteSecrets false for an SDK that withholds its messages once it has revealed a secret
 */
export const needsOfAudience = (audience: Audience, mayQuoteSecrets: boolean): readonly Need[] =>
  (audience ?? EVERYTHING).flatMap((grant) => {
    const permission = grant.permission === 'reveal' && mayQuoteSecrets ? 'reveal' : 'read';
    return rangesOf(grant).map((range) => ({ permission, range }));
  });
