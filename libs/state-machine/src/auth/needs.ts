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

export const readNeed = (range: KeyRange): Need => ({ permission: 'read', range });

export const writeNeed = (range: KeyRange): Need => ({ permission: 'write', range });

export const leaseNeed = (leaseId: LeaseId): Need => ({ permission: 'lease', leaseId });

export const queueNeed = (permission: RangePermission, space: QueueSpace, name: string): Need => ({
  permission,
  range: { start: `${space}/${name}/`, end: `${space}/${name}0` },
});

type Coverage = 'covers' | 'coversByName';

/** The access decision of the node that receives a request. */
export const meets = (view: AccessView, actor: Actor, need: Need): boolean => decide(view, actor, need, 'coversByName');

/**
 * The access decision when a command is applied. It goes by key ranges alone, because existing logs must replay
 * unchanged.
 */
export const meetsInLog = (view: AccessView, actor: Actor, need: Need): boolean => decide(view, actor, need, 'covers');

function decide(view: AccessView, { identity, permissions }: Actor, need: Need, coverage: Coverage): boolean {
  if (permissions.isAdmin) return true;
  if (need.permission === 'admin') return false;
  if (need.permission !== 'lease') return permissions[coverage](need.permission, need.range);
  const owner = view.auth.leaseOwner(need.leaseId);
  if (owner !== undefined) return owner === identity;
  // A lease without an owner is open to an identity that could have written all its keys.
  const ranges = view.lease(need.leaseId)?.keys.map(singleKey) ?? [];
  return ranges.every((range) => permissions[coverage]('lock', range) || permissions[coverage]('write', range));
}
