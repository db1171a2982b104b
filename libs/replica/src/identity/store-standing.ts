import { logIndex, type LogIndex, type Membership, type NodeId, type Term } from '@latchkey/raft';
import type { StoreIdentity } from '../ports/identity-store.js';
import { LogStoreError, type DurableState } from '../ports/log-store.js';
import { hasVote, NO_MEMBERS, votersOf } from '../quorum-of.js';

/**
 * How a node comes with this store. `alone`: there is nobody else who could say anything. `founding`: the cluster's first start.
 * `joining`: it has nothing, and nobody counts on it. `returning`: it has taken part before.
 */
export type StandingKind = 'alone' | 'founding' | 'joining' | 'returning';

export type StoreStanding = {
  readonly kind: StandingKind;
  /** The latest of the log, committed or not; else the first one. */
  readonly membership: Membership;
  /** Where that stands in the log, at the latest; 0 for the first one. */
  readonly membershipIndex: LogIndex;
  /** With which the core begins when neither log nor checkpoint has one. */
  readonly initialMembership: Membership;
  /** Who may have a vote, by any membership of log and checkpoint. */
  readonly possibleVoters: readonly NodeId[];
  /**
   * Of a node that is the only voter, as far as it knows: the others of its settings. One of them may know of a cluster that was joined
   * by others since: then this store has lost everything, or was set back to the time before.
   */
  readonly askedFirst: readonly NodeId[];
};

/** Settings that a store is looked at by. */
export type StandingContext = {
  readonly nodeId: NodeId;
  /** The first members; nobody for a node that joins. */
  readonly configured: Membership;
  readonly configuredPeers: readonly NodeId[];
};

/** @throws LogStoreError `foreign` when the store was founded with others, and has nothing that says more */
export function standingOf(identity: StoreIdentity, durable: DurableState, context: StandingContext): StoreStanding {
  const { nodeId } = context;
  const memberships = membershipsOf(durable);
  const initialMembership = initialMembershipOf(identity, memberships.length > 0, context);
  const latest = memberships.at(-1);
  const membership = latest?.membership ?? initialMembership;
  const all = [initialMembership, ...memberships.map((known) => known.membership)];
  const isOnly = isOnlyVoter(membership, nodeId);
  const askedFirst = isOnly ? context.configuredPeers.filter((id) => id !== nodeId) : [];
  return {
    kind: isOnly && askedFirst.length === 0 ? 'alone' : kindOf(identity, membership, nodeId),
    askedFirst,
    membership,
    membershipIndex: latest?.index ?? logIndex(0),
    initialMembership,
    possibleVoters: [...new Set(all.flatMap(votersOf))],
  };
}

/** What is in force before the first membership of the log. */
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
  // An empty one is that of a node that had not heard of any when it made the checkpoint.
  if (checkpoint !== null && votersOf(checkpoint.membership).length > 0) known.push(checkpoint);
  for (const entry of entries) if (entry.type === 'membership') known.push(entry);
  return known;
}

/** See `StoreClaim`. */
export type StorePosition = { readonly term: Term; readonly lastIndex: LogIndex; readonly keptIndex: LogIndex };

/** What the store of a node that begins shows to others. */
export function positionOf({ hardState, base, entries, checkpoint }: DurableState): StorePosition {
  const last = entries.at(-1) ?? base;
  const isOfThisTerm = last.term === hardState.currentTerm;
  const keptIndex = isOfThisTerm ? last.index : (checkpoint?.index ?? base.index);
  return { term: hardState.currentTerm, lastIndex: last.index, keptIndex };
}

/** Not where the record of its own says that this very store has had the vote back. */
export function wantsItsVoteBack({ wantsVoteBack, storeId, peers }: StoreIdentity, nodeId: NodeId): boolean {
  return wantsVoteBack && peers.find(({ node }) => node === nodeId)?.storeId !== storeId;
}
