import type { QueueSpace } from '../commands.js';
import type { LeaseId } from '../ids.js';
import { singleKey, type KeyRange } from '../mvcc/key-range.js';
import type { LeaseInfo } from '../state-machine-api.js';
import type { Actor, AuthReader } from './auth-state.js';
import type { RangePermission } from './permissions.js';

/** One condition that an identity must meet for a request. */
export type Need =
  | { readonly permission: RangePermission; readonly range: KeyRange }
  | { readonly permission: 'lease'; readonly leaseId: LeaseId }
  | { readonly permission: 'admin' };

export type AccessView = { readonly auth: AuthReader; lease(leaseId: LeaseId): LeaseInfo | null };

export const ADMIN_ONLY: readonly Need[] = [{ permission: 'admin' }];

export const leaseNeed = (leaseId: LeaseId): Need => ({ permission: 'lease', leaseId });

export const queueNeed = (permission: RangePermission, space: QueueSpace, name: string): Need => ({
  permission,
  range: { start: `${space}/${name}/`, end: `${space}/${name}0` },
});

/** The access decision, both when a node receives a request and when its command is applied. */
export function meets(view: AccessView, actor: Actor, need: Need): boolean {
  if (actor.permissions.isAdmin) return true;
  if (need.permission === 'admin') return false;
  if (need.permission === 'lease') return mayUseLease(view, actor, need.leaseId);
  return actor.permissions.covers(need.permission, need.range);
}

/** A lease without an owner is open to an identity that could have written all its keys. */
function mayUseLease(view: AccessView, { identity, permissions }: Actor, leaseId: LeaseId): boolean {
  const owner = view.auth.leaseOwner(leaseId);
  if (owner !== undefined) return owner === identity;
  const ranges = view.lease(leaseId)?.keys.map(singleKey) ?? [];
  return ranges.every((range) => permissions.covers('lock', range) || permissions.covers('write', range));
}
