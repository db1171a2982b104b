import type { ApplyContext } from '../apply/apply-context.js';
import type { RefusalCode } from '../outcomes.js';
import { formatDetailList } from './audit-trail.js';
import {
  ADMIN_ROLE,
  CERTIFICATE_PREFIX,
  MAX_CREDENTIALS,
  MAX_GRANTS_PER_ROLE,
  MAX_ROLES,
  tokenIdOf,
  type AuditNote,
  type IssueCommand,
  type RevokeCommand,
  type RoleCommand,
  type StoredGrant,
} from './command-types.js';
import { isExpired } from './auth-state.js';
import { losesLastAdmin } from './last-admin.js';

/** The audit note of a successful change, or the code with which it was refused. */
export type AuthResult = AuditNote | RefusalCode;

export function issue(context: ApplyContext, command: IssueCommand): AuthResult {
  const { auth } = context.state;
  const { reason, credential, identity, roles, ttlMs, node } = command;
  const enables = reason === 'enable' || reason === 'bootstrap';
  if (enables ? auth.isEnabled : auth.isSpent(credential)) return 'AUTH_EXISTS';
  if (roles.some((role) => auth.grantsOf(role) === undefined)) return 'AUTH_NOT_FOUND';
  const createdAtMs = Math.floor(context.proposedAtMs);
  const stored = { identity, roles, createdAtMs, expiresAtMs: ttlMs === 0 ? 0 : createdAtMs + ttlMs };
  if (!Number.isSafeInteger(stored.expiresAtMs)) return 'MALFORMED';
  if (auth.credentials.all.has(credential)) {
    if (!command.force && losesLastAdmin(context, { credential, stored })) return 'LAST_ADMIN';
  } else if (reason === 'create' && !makeRoom(context)) return 'AUTH_FULL';
  auth.credentials.set(credential, stored);
  if (enables) auth.enable();
  if (reason === 'bootstrap' || reason === 'recover') auth.spend(credential);
  const created = tokenIdOf(credential) === null ? 'certificate.map' : 'token.create';
  return {
    action: reason === 'create' ? created : `auth.${reason}`,
    target: publicName(credential),
    detail: formatDetailList([
      `identity ${identity}`,
      ...roles.map((role) => `role ${role}`),
      ...(node === '' ? [] : [`node ${node}`]),
    ]),
  };
}

/** Expired tokens are kept until their room is needed, so that their users get a precise error. */
function makeRoom({ state, proposedAtMs }: ApplyContext): boolean {
  const { credentials } = state.auth;
  if (credentials.all.size < MAX_CREDENTIALS) return true;
  const expired = [...credentials.all].filter(([, stored]) => isExpired(stored, proposedAtMs));
  for (const [credential] of expired) credentials.delete(credential);
  return expired.length > 0;
}

export function revoke(context: ApplyContext, { credential, force }: RevokeCommand): AuthResult {
  const { auth } = context.state;
  const stored = auth.stored(credential);
  if (stored === undefined) return 'AUTH_NOT_FOUND';
  if (!force && losesLastAdmin(context, { credential })) return 'LAST_ADMIN';
  auth.credentials.delete(credential);
  auth.logins.delete(credential);
  const action = tokenIdOf(credential) === null ? 'certificate.unmap' : 'token.revoke';
  return { action, target: publicName(credential), detail: formatDetailList([`identity ${stored.identity}`]) };
}

export function changeRole(context: ApplyContext, command: RoleCommand): AuthResult {
  const { roles } = context.state.auth;
  const { step, name } = command;
  const before = roles.all.get(name);
  if (name === ADMIN_ROLE || (step === 'create' && before !== undefined)) return 'AUTH_EXISTS';
  if (before === undefined && step !== 'create' && step !== 'set') return 'AUTH_NOT_FOUND';
  const grants = grantsAfter(before ?? [], command);
  if (grants === null) return 'AUTH_NOT_FOUND';
  if (grants.length > MAX_GRANTS_PER_ROLE || (before === undefined && roles.all.size >= MAX_ROLES)) return 'AUTH_FULL';
  if (!command.force && losesLastAdmin(context, { role: name, grants })) return 'LAST_ADMIN';
  if (step === 'delete') deleteRole(context, name);
  else roles.set(name, grants);
  return { action: `role.${step}`, target: name, detail: formatDetailList(command.grants.map(grantText)) };
}

/** Null if a grant to revoke is absent: success would suggest that the access is gone. */
function grantsAfter(before: readonly StoredGrant[], { step, grants }: RoleCommand): readonly StoredGrant[] | null {
  if (step === 'delete') return [];
  const byText = (list: readonly StoredGrant[]): Map<string, StoredGrant> =>
    new Map(list.map((grant) => [grantText(grant), grant]));
  const after = byText(step === 'set' ? [] : before);
  for (const [text, grant] of byText(grants)) {
    if (step !== 'revoke') after.set(text, grant);
    else if (!after.delete(text)) return null;
  }
  return [...after.values()];
}

/** Also removes the role from all credentials, which would otherwise gain a later role of the same name. */
function deleteRole({ state }: ApplyContext, name: string): void {
  const { roles, credentials, logins } = state.auth;
  roles.delete(name);
  for (const table of [credentials, logins]) {
    for (const [credential, stored] of table.all) {
      if (stored.roles.includes(name))
        table.set(credential, { ...stored, roles: stored.roles.filter((role) => role !== name) });
    }
  }
}

const publicName = (credential: string): string => tokenIdOf(credential) ?? credential.slice(CERTIFICATE_PREFIX.length);

const grantText = ({ permission, resource, name }: StoredGrant): string =>
  permission === 'admin' ? permission : `${permission} ${resource} ${name}`;
