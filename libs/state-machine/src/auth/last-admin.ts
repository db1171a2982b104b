import type { ApplyContext } from '../apply/apply-context.js';
import { ADMIN_ROLE, type StoredCredential, type StoredGrant } from './command-types.js';
import { isExpired } from './auth-state.js';

/** A credential or role with its new value. The value is absent for a removal. */
type PlannedChange = {
  readonly credential?: string;
  readonly stored?: StoredCredential;
  readonly role?: string;
  readonly grants?: readonly StoredGrant[];
};

const ADMINS = { none: 0, expiring: 1, permanent: 2 } as const;

/** Whether the change leaves no administrator, or leaves only expiring ones where there was a permanent one. */
export const losesLastAdmin = (context: ApplyContext, change: PlannedChange): boolean =>
  context.state.auth.isEnabled && adminsAfter(context, change) < adminsAfter(context, {});

function adminsAfter({ state: { auth }, proposedAtMs }: ApplyContext, change: PlannedChange): number {
  const adminRoles = new Set([ADMIN_ROLE]);
  for (const [role, present] of auth.roles.all) {
    const grants = role === change.role ? (change.grants ?? []) : present;
    if (grants.some(({ permission }) => permission === 'admin')) adminRoles.add(role);
  }
  let best: number = ADMINS.none;
  for (const [credential, present] of auth.credentials.all) {
    const stored = credential === change.credential ? change.stored : present;
    if (stored === undefined || isExpired(stored, proposedAtMs) || !stored.roles.some((role) => adminRoles.has(role)))
      continue;
    if (stored.expiresAtMs === 0) return ADMINS.permanent;
    best = ADMINS.expiring;
  }
  return best;
}
