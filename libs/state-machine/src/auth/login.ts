import type { ApplyContext } from '../apply/apply-context.js';
import { decodeFlag } from '../codec/fields.js';
import type { CommandDefinition } from '../command-definition.js';
import { rowValue } from '../config/config-rows.js';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import type { RefusalCode } from '../outcomes.js';
import { refusal } from '../refusal.js';
import { audit, formatDetailList } from './audit-trail.js';
import { LONG_TEXT, TEXT, TEXTS } from './auth-codec.js';
import { tokenIdOf, type LoginCommand, type StoredCredential } from './command-types.js';
import { ADMIN_ONLY } from './needs.js';

/** While there is room, an expired login is kept for one to two such periods, in which its client can still extend it. */
const KEPT_PERIOD_MS = 3_600_000;

/** Like the commands of administrators, it ignores the quota. Unlike them, it makes no node recheck its clients. */
export const LOGIN: CommandDefinition<'authLogin'> = {
  tag: 69,
  since: BEHAVIOURS.release2,
  needs: () => ADMIN_ONLY,
  audit: null,
  encode: (sink, { isExtension, credential, identity, issuer, roles, ttlMs }) => {
    sink.byte(Number(isExtension));
    for (const text of [credential, identity, issuer]) sink.text(text);
    TEXTS.encode(sink, roles);
    sink.varint(ttlMs);
  },
  decode: (source) => ({
    type: 'authLogin',
    isExtension: decodeFlag(source),
    credential: TEXT.decode(source),
    identity: TEXT.decode(source),
    issuer: TEXT.decode(source),
    roles: TEXTS.decode(source),
    ttlMs: source.varint(),
  }),
  execute: (context, command) => {
    const { auth, hash, keySpace } = context.state;
    const createdAtMs = Math.floor(context.proposedAtMs);
    // A deleted role is gone from the tokens, and an extension must not bring its name back.
    const roles = command.roles.filter((role) => auth.grantsOf(role) !== undefined);
    const stored = { identity: command.identity, roles, createdAtMs, expiresAtMs: createdAtMs + command.ttlMs };
    if (command.ttlMs === 0 || !Number.isSafeInteger(stored.expiresAtMs)) return refusal('MALFORMED');
    const code = (command.isExtension ? extend : create)(context, command, stored);
    if (code !== null) return refusal(code);
    auth.setIssuer(command.identity, command.issuer);
    hash.mixBytes(rowValue((sink) => LOGIN.encode(sink, command)));
    return { type: 'clusterUpdated', revision: keySpace.revision };
  },
  work: () => 1,
};

/** Keeps the keys that were fetched last, so that a node that was cut off cannot bring back a withdrawn one. */
export const ISSUER_KEYS: CommandDefinition<'authIssuerKeys'> = {
  tag: 70,
  since: BEHAVIOURS.release2,
  needs: () => ADMIN_ONLY,
  audit: null,
  encode: (sink, { issuer, keys, fetchedAtMs }) => {
    for (const text of [issuer, keys]) sink.text(text);
    sink.varint(fetchedAtMs);
  },
  decode: (source) => ({
    type: 'authIssuerKeys',
    issuer: TEXT.decode(source),
    keys: LONG_TEXT.decode(source),
    fetchedAtMs: source.varint(),
  }),
  execute: ({ state: { auth, hash, keySpace } }, command) => {
    if (command.fetchedAtMs > auth.keysOf(command.issuer).fetchedAtMs) auth.setKeys(command.issuer, command);
    hash.mixBytes(rowValue((sink) => ISSUER_KEYS.encode(sink, command)));
    return { type: 'clusterUpdated', revision: keySpace.revision };
  },
  work: () => 1,
};

/** Only an existing login of the same identity is extended, so an extension cannot undo a revocation. */
function extend(context: ApplyContext, { credential }: LoginCommand, stored: StoredCredential): RefusalCode | null {
  const { auth } = context.state;
  const before = auth.logins.all.get(credential);
  if (before?.identity !== stored.identity) return 'AUTH_NOT_FOUND';
  auth.setLogin(credential, { ...stored, createdAtMs: before.createdAtMs });
  const losesRole = before.roles.some((role) => !stored.roles.includes(role));
  if (losesRole || stored.expiresAtMs < before.expiresAtMs) auth.changed();
  if (losesRole || stored.roles.length > before.roles.length) auditLogin(context, credential, stored);
  return null;
}

function create(
  context: ApplyContext,
  { credential, roles }: LoginCommand,
  stored: StoredCredential,
): RefusalCode | null {
  const { state, proposedAtMs } = context;
  const { auth } = state;
  const { identity } = stored;
  // An equal identity would own the same leases.
  if (auth.stored(credential) !== undefined || auth.credentialsOf(identity).length > 0) return 'AUTH_EXISTS';
  if (stored.roles.length < roles.length) return 'AUTH_NOT_FOUND';
  const keptSinceMs = (Math.floor(proposedAtMs / KEPT_PERIOD_MS) - 1) * KEPT_PERIOD_MS;
  removeExpired(context, auth.logins.hasRoomFor(identity) ? keptSinceMs : proposedAtMs);
  if (!auth.logins.hasRoomFor(identity)) return 'AUTH_FULL';
  auth.setLogin(credential, stored);
  auditLogin(context, credential, stored);
  return null;
}

function auditLogin(context: ApplyContext, credential: string, { roles }: StoredCredential): void {
  const detail = formatDetailList(roles.map((role) => `role ${role}`));
  const note = { action: 'login', target: tokenIdOf(credential) ?? '', detail };
  audit({ ...context, actor: context.state.auth.actor(credential, context.proposedAtMs) }, 'login', note);
}

/** Spares the logins that may have started a running roll-out, which would abort without its author. */
function removeExpired({ state: { auth, rollouts } }: ApplyContext, atMs: number): void {
  const running = [...rollouts.running.values()].map(({ rollout }) => rollout);
  for (const [credential, { identity, createdAtMs, expiresAtMs }] of auth.logins.expiredBy(atMs)) {
    const isAuthor = running.some(
      ({ author, startedAtMs }) => author === identity && createdAtMs <= startedAtMs && startedAtMs < expiresAtMs,
    );
    if (!isAuthor) auth.setLogin(credential, null);
  }
}
