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
  encode: (sink, { isExtension, credential, identity, issuer, issuerKeys, roles, ttlMs }) => {
    sink.byte(Number(isExtension));
    for (const text of [credential, identity, issuer, issuerKeys]) sink.text(text);
    TEXTS.encode(sink, roles);
    sink.varint(ttlMs);
  },
  decode: (source) => ({
    type: 'authLogin',
    isExtension: decodeFlag(source),
    credential: TEXT.decode(source),
    identity: TEXT.decode(source),
    issuer: TEXT.decode(source),
    issuerKeys: LONG_TEXT.decode(source),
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
    auth.setIssuer(command.identity, command.issuer, command.issuerKeys);
    hash.mixBytes(rowValue((sink) => LOGIN.encode(sink, command)));
    return { type: 'clusterUpdated', revision: keySpace.revision };
  },
  work: () => 1,
};

/** Only an existing login of the same identity is extended, so an extension cannot undo a revocation. */
function extend(
  { state: { auth } }: ApplyContext,
  { credential }: LoginCommand,
  stored: StoredCredential,
): RefusalCode | null {
  const before = auth.logins.all.get(credential);
  if (before?.identity !== stored.identity) return 'AUTH_NOT_FOUND';
  auth.setLogin(credential, { ...stored, createdAtMs: before.createdAtMs });
  if (stored.expiresAtMs < before.expiresAtMs || before.roles.some((role) => !stored.roles.includes(role)))
    auth.changed();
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
  const detail = formatDetailList(roles.map((role) => `role ${role}`));
  const note = { action: 'login', target: tokenIdOf(credential) ?? '', detail };
  audit({ ...context, actor: auth.actor(credential, proposedAtMs) }, 'login', note);
  return null;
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
