import { logIndex, type LogIndex, type Membership, type NodeId, type Term } from '@latchkey/raft';
import type { StoreIdentity } from '../ports/identity-store.js';
import { LogStoreError, type DurableState } from '../ports/log-store.js';
import type { ConfirmedPosition } from '../ports/store-witness.js';
import { hasVote, NO_MEMBERS, votersOf } from '../quorum-of.js';
import { SecondClusterError } from './second-cluster.js';

/**
 * The node's situation at startup, according to its store and settings.
 * - `alone`: it is the sole voter, and has no other node to ask.
 * - `founding`: it is an initial member, at the cluster's first start.
 * - `joining`: its store is empty, and it does not expect to be a voter.
 * - `returning`: it has participated before.
 */
export type StandingKind = 'alone' | 'founding' | 'joining' | 'returning';

export type StoreStanding = {
  readonly kind: StandingKind;
  /** The latest membership in the log or checkpoint, committed or not; otherwise the initial one. */
  readonly membership: Membership;
  /** An upper bound of the log index of `membership`; 0 for the initial one. */
  readonly membershipIndex: LogIndex;
  /** The membership that the core starts with if neither log nor checkpoint has one. */
  readonly initialMembership: Membership;
  /** Every node that is a voter in the initial membership, or in any membership of the log or checkpoint. */
  readonly possibleVoters: readonly NodeId[];
  /**
   * If this node believes that it is the sole voter, the other nodes in its settings; otherwise empty. One of them may
   * know that the cluster has grown since, which means that this store was wiped or rolled back.
   */
  readonly askedFirst: readonly NodeId[];
  /** The settings name no other node, so only a node that dials this one can tell it that the cluster has grown. */
  readonly needsCallers: boolean;
};

/** The settings against which a store is checked. */
export type StandingContext = {
  readonly nodeId: NodeId;
  /** The configured initial membership; empty for a joining node. */
  readonly configured: Membership;
  readonly configuredPeers: readonly NodeId[];
  /** See `PeerTransport.reportsCallers`. */
  readonly reportsCallers?: boolean;
};

/**
 * @throws LogStoreError `foreign` if the store holds a second cluster, or has other initial members than the settings
 * and no later membership
 */
export function standingOf(identity: StoreIdentity, durable: DurableState, context: StandingContext): StoreStanding {
  const { nodeId } = context;
  const memberships = membershipsOf(durable);
  const initialMembership = initialMembershipOf(identity, memberships.length > 0, context);
  const latest = memberships.at(-1);
  const membership = latest?.membership ?? initialMembership;
  const all = [initialMembership, ...memberships.map((known) => known.membership)];
  const isOnly = isOnlyVoter(membership, nodeId);
  // Other marked stores rejoin, which would erase what clients have written to this one.
  if (isOnly && identity.lost === 'diverged')
    throw new SecondClusterError('a member of a larger cluster has reported that this node belongs to it');
  const others = context.configuredPeers.filter((id) => id !== nodeId);
  const needsCallers = others.length === 0 && context.reportsCallers === true;
  const kind = kindOf(identity, membership, nodeId);
  const isAlone = isOnly && others.length === 0 && !(needsCallers && kind === 'founding');
  return {
    kind: isAlone ? 'alone' : kind,
    askedFirst: isOnly ? others : [],
    needsCallers,
    membership,
    membershipIndex: latest?.index ?? logIndex(0),
    initialMembership,
    possibleVoters: [...new Set(all.flatMap(votersOf))],
  };
}

/** The membership that applies before the log's first membership entry. */
function initialMembershipOf(
  { founders }: StoreIdentity,
  hasMembership: boolean,
  { configured }: StandingContext,
): Membership {
  if (founders === null) return configured;
  if (founders.length === 0) return NO_MEMBERS;
  const isSame = founders.length === configured.voters.length && founders.every((id) => configured.voters.includes(id));
  if (isSame) return configured;
  if (hasMembership || configured.voters.length === 0) return { ...NO_MEMBERS, voters: founders };
  throw new LogStoreError(
    'foreign',
    `this store was initialized with the members ${founders.join(', ')}, and the settings name ${configured.voters.join(', ')}: ` +
      'start the node with its initial members, and change the members of the running cluster; ' +
      'or give it an empty database',
  );
}

function isOnlyVoter(membership: Membership, nodeId: NodeId): boolean {
  const voters = votersOf(membership);
  return voters.length === 1 && voters[0] === nodeId;
}

function kindOf(identity: StoreIdentity, membership: Membership, nodeId: NodeId): StandingKind {
  if (!identity.isNew || (identity.founders !== null && identity.founders.length > 0)) return 'returning';
  return identity.founders === null && hasVote(membership, nodeId) ? 'founding' : 'joining';
}

type KnownMembership = { readonly index: LogIndex; readonly membership: Membership };

function membershipsOf({ checkpoint, entries }: DurableState): readonly KnownMembership[] {
  const known: KnownMembership[] = [];
  // The membership is empty if the node took the checkpoint before it had received one.
  if (checkpoint !== null && votersOf(checkpoint.membership).length > 0) known.push(checkpoint);
  for (const entry of entries) if (entry.type === 'membership') known.push(entry);
  return known;
}

/** A store's term and log position. The fields are documented on `StoreClaim`. */
export type StorePosition = { readonly term: Term; readonly lastIndex: LogIndex; readonly keptIndex: LogIndex };

/** The position of a freshly loaded store, as reported to peers. */
export function positionOf({ hardState, base, entries, checkpoint }: DurableState): StorePosition {
  const last = entries.at(-1) ?? base;
  const isOfThisTerm = last.term === hardState.currentTerm;
  const keptIndex = isOfThisTerm ? last.index : (checkpoint?.index ?? base.index);
  return { term: hardState.currentTerm, lastIndex: last.index, keptIndex };
}

/**
 * Whether the node still has to ask for promotion. A record of itself with this `storeId` shows that it was promoted.
 */
export function wantsItsVoteBack({ wantsVoteBack, storeId, peers }: StoreIdentity, nodeId: NodeId): boolean {
  return wantsVoteBack && peers.find(({ node }) => node === nodeId)?.storeId !== storeId;
}

/** Whether the store was rolled back: it has the id in the witness's record `confirmed`, but an earlier position. */
export function holdsLess(
  { storeId }: StoreIdentity,
  durable: DurableState,
  confirmed: ConfirmedPosition | null,
): boolean {
  if (confirmed?.storeId !== storeId) return false;
  const { term, lastIndex } = positionOf(durable);
  return term < confirmed.term || (term === confirmed.term && lastIndex < confirmed.keptIndex);
}
