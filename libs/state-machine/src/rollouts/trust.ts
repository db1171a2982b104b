// Decides whether a roll-out's participants and author are still authorized after tokens or roles change. Rotating a
// token does not change its identity's rights.
import type { ApplyContext } from '../apply/apply-context.js';
import type { Actor, AuthReader } from '../auth/auth-state.js';
import { SINCE } from '../migrations/rules.js';
import type { LeaseId } from '../ids.js';
import { prefixRange } from '../mvcc/key-range.js';
import { rangesOfPath } from './reader-view.js';
import type { Reader } from './readers.js';
import type { Rollout } from './rollout.js';
import type { RunningRollout } from './rollouts.js';

function some<Item>(items: Iterable<Item>, test: (item: Item) => boolean): boolean {
  for (const item of items) if (test(item)) return true;
  return false;
}

/**
 * Whether the reader may still read its settings. Checks the credential of its last report or, if that is no longer
 * valid, any other credential of its identity.
 */
export function mayStillRead(auth: AuthReader, { leaseId, credential, prefixes, path }: Reader, atMs: number): boolean {
  const owner = auth.leaseOwner(leaseId);
  if (!auth.isEnabled || owner === undefined) return true;
  const mayRead = ({ permissions }: Actor): boolean =>
    prefixes.every((prefix) => rangesOfPath(prefix, path).every((range) => permissions.covers('read', range)));
  const own = auth.actor(credential, atMs);
  return own === null ? some(auth.actorsOf(owner, atMs), mayRead) : mayRead(own);
}

export const takesPart = ({ state, behaviour, proposedAtMs }: ApplyContext, reader: Reader): boolean =>
  behaviour < SINCE.authorizedParticipants || mayStillRead(state.auth, reader, proposedAtMs);

const readersOf = ({ state }: ApplyContext, { participants }: RunningRollout, leaseId: LeaseId): readonly Reader[] =>
  participants.get(leaseId)?.readerIds.flatMap((readerId) => state.readers.get(leaseId, readerId) ?? []) ?? [];

/** The participant has lost a grant that it needs. */
export const hasLostReadAccess = (context: ApplyContext, running: RunningRollout, leaseId: LeaseId): boolean =>
  readersOf(context, running, leaseId).some((reader) => !takesPart(context, reader));

/** The participant's silence is explained by a lost grant or token, and says nothing about the candidate. */
export const hasLostAccessOrToken = (context: ApplyContext, running: RunningRollout, leaseId: LeaseId): boolean =>
  hasLostReadAccess(context, running, leaseId) ||
  readersOf(context, running, leaseId).some(
    ({ credential }) => credential !== '' && context.state.auth.actor(credential, context.proposedAtMs) === null,
  );

/** A login that has merely expired still counts: a pipeline ends long before the roll-out that it has started. */
export const hasLostAuthor = ({ state, proposedAtMs }: ApplyContext, rollout: Rollout): boolean =>
  rollout.isAuthenticated &&
  !some(state.auth.actorsOf(rollout.author, proposedAtMs, rollout.startedAtMs), ({ permissions }) =>
    permissions.covers('write', prefixRange(rollout.prefix)),
  );
