// Text from an instance may quote anything that the instance can read. It is stored with a copy of those grants, because the
// instance and its role may be gone by the time somebody asks.
import type { ApplyContext } from '../apply/apply-context.js';
import { GRANTS } from '../auth/auth-codec.js';
import type { StoredGrant } from '../auth/command-types.js';
import type { Need } from '../auth/needs.js';
import { rangesOf } from '../auth/permissions.js';
import { BEHAVIOURS } from '../behaviour-flags.js';
import type { ByteSink } from '../codec/byte-sink.js';
import type { ByteSource } from '../codec/byte-source.js';
import { decodeFlag, encodePresence } from '../codec/fields.js';
import { CONFIG_PREFIX } from '../config/command-types.js';
import type { LeaseId } from '../ids.js';

/** The grants that a caller must cover to see the text. Null stands for all settings and keys. */
export type Audience = readonly StoredGrant[] | null;

const MAX_AUDIENCE_BYTES = 2_048;
const GRANT_OVERHEAD_BYTES = 16;
/** The keys of `@CronOnce` hold nothing of the application's. */
const CRON_PREFIX = 'cron/';
const EVERYTHING: readonly StoredGrant[] = [
  { permission: 'read', resource: 'key', name: '' },
  { permission: 'reveal', resource: 'config', name: '*' },
];

export const audienceBytes = (audience: Audience): number =>
  audience?.reduce((sum, { name }) => sum + GRANT_OVERHEAD_BYTES + name.length, 0) ?? 0;

/** Of text that the entry's sender reports. Its readers count too, because it may hold values whose grant it has lost. */
export function audienceOf(context: ApplyContext, leaseId: LeaseId, prefixes: readonly string[]): Audience {
  const { actor, state } = context;
  if (actor === null || actor.permissions.isAdmin || context.behaviour < BEHAVIOURS.plans) return null;
  const granted = actor.permissions.grants.filter(
    ({ permission, resource, name }) =>
      permission !== 'write' && (resource === 'config' || (resource === 'key' && !name.startsWith(CRON_PREFIX))),
  );
  const held = new Set([...prefixes, ...[...state.readers.ofSession(leaseId)].flatMap((reader) => reader.prefixes)]);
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

/** @param mayQuoteSecrets false for an SDK that withholds its messages once it has revealed a secret */
export const needsOfAudience = (audience: Audience, mayQuoteSecrets: boolean): readonly Need[] =>
  (audience ?? EVERYTHING).flatMap((grant) => {
    const permission = grant.permission === 'reveal' && mayQuoteSecrets ? 'reveal' : 'read';
    return rangesOf(grant).map((range) => ({ permission, range }));
  });

export function encodeAudience(sink: ByteSink, audience: Audience): void {
  if (encodePresence(sink, audience)) GRANTS.encode(sink, audience);
}

export const decodeAudience = (source: ByteSource): Audience => (decodeFlag(source) ? GRANTS.decode(source) : null);
