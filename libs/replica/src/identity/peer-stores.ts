import { logIndex, term, type LogIndex, type NodeId, type RaftMessage, type Term } from '@latchkey/raft';
import { PEER_RECORD_SAVE_INTERVAL_MS } from '../limits.js';
import type { FounderStore, StoreClaim, StoreVerdict } from '../ports/identity-messages.js';
import type { PeerRecord } from '../ports/identity-store.js';
import { markOf } from './remembered-claims.js';
import { storeTagOf } from './store-tag.js';

export type JudgedClaim = {
  readonly verdict: Exclude<StoreVerdict, 'notMember'>;
  /** No store was recorded for the peer, or this one differs from it or holds less. */
  readonly isAnother: boolean;
  /** The only fault is that the store's claims do not include the recorded one, which may simply be too old. */
  readonly lacksRecordedClaim: boolean;
};

/** What this node knows about the peer that makes the claim. */
export type ClaimContext = {
  /** The peer may be a voter, so the cluster may rely on its store. */
  readonly isVoter: boolean;
  /** The cluster is bootstrapped, so a voter is expected to have participated and its store not to be new. */
  readonly hasFounded: boolean;
  /** See `PeerRecord`. */
  readonly knownIndex: LogIndex;
};

const NONE = logIndex(0);

type Known = {
  record: PeerRecord;
  /** The record as last saved; null if none is. */
  saved: PeerRecord | null;
  savedAtMs: number;
  isVoter: boolean;
  /** The tag of `record.storeId`. */
  readonly storeTag: number;
};

/**
 * What this node has seen of its peers' stores (FAILURE-MODES 32). Only the records of voters are saved, because no
 * quorum relies on the store of a non-voter.
 */
export class PeerStores {
  private readonly known = new Map<NodeId, Known>();

  /**
   * @param records the records that were loaded from the identity store
   * @param skippedTo see `skippedIndex`
   */
  constructor(
    records: readonly PeerRecord[],
    private skippedTo: LogIndex = NONE,
  ) {
    for (const record of records) {
      const storeTag = storeTagOf(record.storeId);
      this.known.set(record.node, { record, saved: record, savedAtMs: -Infinity, isVoter: true, storeTag });
    }
  }

  /**
   * The index of the latest installed snapshot. A record with a lower `knownIndex` is provisional until the peer is
   * seen participating: in the skipped entries, it may have been demoted, lost data and been promoted again.
   */
  get skippedIndex(): LogIndex {
    return this.skippedTo;
  }

  skipTo(index: LogIndex): void {
    this.skippedTo = index;
  }

  provisionalPeers(): readonly NodeId[] {
    return [...this.known].filter(([, { record }]) => this.isProvisional(record)).map(([node]) => node);
  }

  recordOf(node: NodeId): PeerRecord | null {
    return this.known.get(node)?.record ?? null;
  }

  /** Checks the claim against the record, and records it unless it is refused. */
  judge(node: NodeId, claim: StoreClaim, { isVoter, hasFounded, ...context }: ClaimContext): JudgedClaim {
    const seen = this.bindingFor(node, claim);
    const lacksRecordedClaim = seen !== undefined && lacksOnlyRecordedClaim(claim, seen.record);
    const refusal = seen === undefined ? null : lacksRecordedClaim ? 'behind' : refusalOf(claim, seen.record);
    const isAnother = seen === undefined || refusal !== null;
    if (isVoter && refusal !== null) return { verdict: refusal, isAnother, lacksRecordedClaim };
    // A voter that has participated and now has a new store has lost everything.
    const hasParticipated = seen !== undefined && (seen.record.term > 0 || seen.record.lastIndex > 0);
    if (isVoter && claim.isNew && hasFounded && (seen === undefined || hasParticipated)) {
      return { verdict: seen === undefined ? 'unknown' : 'behind', isAnother, lacksRecordedClaim: false };
    }
    const { storeId, epoch } = claim;
    const isSameTerm = !isAnother && seen.record.term === claim.term;
    const lastIndex = isSameTerm ? maxIndex(seen.record.lastIndex, claim.keptIndex) : claim.keptIndex;
    const currentIndex = isAnother ? context.knownIndex : maxIndex(seen.record.knownIndex, context.knownIndex);
    const knownIndex = this.unconfirmedRecord(node, claim)?.knownIndex ?? currentIndex;
    const mark = markOf(claim.claims, epoch);
    const record = { node, storeId, epoch, mark, term: claim.term, lastIndex, knownIndex };
    this.known.set(node, {
      record,
      saved: seen?.saved ?? null,
      savedAtMs: seen?.savedAtMs ?? -Infinity,
      isVoter,
      storeTag: isAnother ? storeTagOf(storeId) : seen.storeTag,
    });
    return { verdict: 'welcome', isAnother, lacksRecordedClaim: false };
  }

  /** Whether the claim comes from an outdated process: another process has since claimed this store or a copy of it. */
  hasLaterClaim(node: NodeId, claim: StoreClaim): boolean {
    const seen = this.known.get(node)?.record;
    if (seen === undefined || seen.storeId !== claim.storeId) return false;
    return seen.epoch === claim.epoch ? isOtherClaim(claim, seen) : seen.epoch > claim.epoch;
  }

  /** Adopts a peer's records of the initial members that this node has not met. */
  told(stores: readonly FounderStore[]): void {
    for (const store of stores) {
      if (this.known.has(store.node)) continue;
      const record = { ...store, term: term(0), lastIndex: NONE, knownIndex: NONE };
      const storeTag = storeTagOf(store.storeId);
      this.known.set(store.node, { record, saved: null, savedAtMs: -Infinity, isVoter: true, storeTag });
    }
  }

  voterStores(): readonly FounderStore[] {
    const voters = [...this.known.values()].filter(({ isVoter }) => isVoter);
    return voters.map(({ record: { node, storeId, epoch, mark } }) => ({ node, storeId, epoch, mark }));
  }

  /**
   * Returns false if a different store is recorded for the node, so that its message must not count. A peer that was
   * down may still regard a node as a voter, although that node has since left, been wiped and come back under the same
   * id.
   */
  isKnownStore(node: NodeId, storeTag: number): boolean {
    return (this.known.get(node)?.storeTag ?? storeTag) === storeTag;
  }

  /**
   * Advances the sender's record. A vote or acknowledgement is sent only once it is durable, so it proves what the
   * store holds.
   * @returns whether a store is recorded for the sender
   */
  heard(node: NodeId, message: RaftMessage): boolean {
    const known = this.known.get(node);
    if (known === undefined) return false;
    if (message.type === 'appendAccepted') this.advanceRecord(known, message.term, message.matchIndex);
    else if (message.type === 'voteRequest' || message.type === 'voteResponse')
      this.advanceRecord(known, message.term, NONE);
    return true;
  }

  /** Marks the initial voters, so that their records are saved. */
  markFounders(voters: readonly NodeId[]): void {
    for (const node of voters) {
      const known = this.known.get(node);
      if (known !== undefined) known.isVoter = true;
    }
  }

  /**
   * Applies a committed membership. Drops the records of newly promoted voters and returns those nodes, which must be
   * asked again: a non-voter may have replaced its store without this node noticing. Their new records will be saved.
   * @param index the log index of the membership
   */
  applyVoters(voters: readonly NodeId[], index: LogIndex): readonly NodeId[] {
    const uncertain: NodeId[] = [];
    for (const node of voters) {
      const known = this.known.get(node);
      if (known === undefined) continue;
      const { record } = known;
      if (!known.isVoter) uncertain.push(node);
      else if (!this.isProvisional(record))
        known.record = { ...record, knownIndex: maxIndex(record.knownIndex, index) };
    }
    for (const node of uncertain) this.known.delete(node);
    return uncertain;
  }

  /**
   * Drops the records of former voters that are not in `voters`. Returns those nodes, so that the caller can delete
   * their saved records too.
   * @param index the log index of the membership. Memberships are replayed after a restart, and an old one must not
   *   drop a newer record, so a record whose `knownIndex` is at least `index` is kept.
   */
  forgetAllBut(voters: readonly NodeId[], index: LogIndex): readonly NodeId[] {
    const gone: NodeId[] = [];
    for (const [node, { isVoter, record }] of this.known) {
      if (!isVoter || voters.includes(node)) continue;
      // After a failed installation, a voter of the old log may have been recorded under the snapshot's index.
      const isOfSnapshot = index === this.skippedTo && record.knownIndex === index;
      if (record.knownIndex >= index && !isOfSnapshot) continue;
      this.known.delete(node);
      gone.push(node);
    }
    return gone;
  }

  /** All records of voters, to be written at once. */
  takeAll(nowMs: number): readonly PeerRecord[] {
    return this.take(nowMs, () => true);
  }

  /**
   * The records to save now: at once for a new store, claim or membership, and at intervals for a store that only grew.
   */
  takeDue(nowMs: number): readonly PeerRecord[] {
    return this.take(nowMs, ({ record, saved, savedAtMs }) => {
      if (saved === null || saved.storeId !== record.storeId) return true;
      if (saved.epoch !== record.epoch || saved.mark !== record.mark) return true;
      if (saved.knownIndex !== record.knownIndex) return true;
      const hasGrown = record.term !== saved.term || record.lastIndex !== saved.lastIndex;
      return hasGrown && nowMs - savedAtMs >= PEER_RECORD_SAVE_INTERVAL_MS;
    });
  }

  /** Saving these records failed, so they are due again. */
  notSaved(records: readonly PeerRecord[]): void {
    for (const { node } of records) {
      const known = this.known.get(node);
      if (known !== undefined) known.saved = null;
    }
  }

  private isProvisional({ knownIndex }: PeerRecord): boolean {
    return knownIndex < this.skippedTo;
  }

  /** The record that stays provisional despite the claim: a starting peer may be on a store that was since replaced. */
  private unconfirmedRecord(node: NodeId, { takesPart }: StoreClaim): PeerRecord | null {
    const record = this.recordOf(node);
    return record !== null && !takesPart && this.isProvisional(record) ? record : null;
  }

  /** What the claim must be checked against: nothing if the skipped entries can explain why it differs. */
  private bindingFor(node: NodeId, claim: StoreClaim): Known | undefined {
    const known = this.known.get(node);
    return known !== undefined && this.isProvisional(known.record) && mayFollow(claim, known.record)
      ? undefined
      : known;
  }

  private take(nowMs: number, isDue: (known: Known) => boolean): readonly PeerRecord[] {
    const due: PeerRecord[] = [];
    for (const known of this.known.values()) {
      if (!known.isVoter || !isDue(known)) continue;
      known.saved = known.record;
      known.savedAtMs = nowMs;
      due.push(known.record);
    }
    return due;
  }

  /** Runs for every response of a follower, so it allocates only if the record advances. */
  private advanceRecord(known: Known, seenTerm: Term, lastIndex: LogIndex): void {
    const { record } = known;
    if (seenTerm < record.term || (seenTerm === record.term && lastIndex <= record.lastIndex)) return;
    // Not `...record`: see "Avoid a spread" in docs/internals/hot-path.md.
    const { node, storeId, epoch, mark, knownIndex } = record;
    known.record = { node, storeId, epoch, mark, term: seenTerm, lastIndex, knownIndex };
  }
}

/**
 * Why the claim must be refused, or null. A log never shrinks within a term, but in a later term its tail may be
 * replaced by a shorter one. A higher epoch proves little, because a rolled-back store also raises its epoch with each
 * start. The marks tell the two apart.
 */
function refusalOf(claim: StoreClaim, seen: PeerRecord): 'replaced' | 'behind' | null {
  if (claim.storeId !== seen.storeId) return 'replaced';
  const isOlder = isOtherClaim(claim, seen) || claim.epoch < seen.epoch;
  return isOlder || hasEarlierPosition(claim, seen) ? 'behind' : null;
}

/**
 * Whether the claim contradicts the record, but may come from a store that was promoted since. Either a majority has
 * admitted it, or it is another store that has got further than the recorded one, unlike one from before a rejoin.
 */
function mayFollow(claim: StoreClaim, seen: PeerRecord): boolean {
  const refusal = refusalOf(claim, seen);
  if (claim.takesPart) return refusal !== null;
  return refusal === 'replaced' && claim.lastIndex > seen.knownIndex && !hasEarlierPosition(claim, seen);
}

function hasEarlierPosition(claim: StoreClaim, seen: PeerRecord): boolean {
  return claim.term < seen.term || (claim.term === seen.term && claim.lastIndex < seen.lastIndex);
}

/** Whether the store has a different mark at the recorded epoch, which means that it was rolled back or copied. */
function isOtherClaim({ claims }: StoreClaim, seen: PeerRecord): boolean {
  const mark = markOf(claims, seen.epoch);
  return mark !== null && seen.mark !== null && mark !== seen.mark;
}

/**
 * Whether the claim's only fault is that its list of recent loads (`claims`) no longer includes the one that this node
 * recorded. The store may have been rolled back, or only have been loaded many times since.
 *
 * Always false if the peer already participates, because a majority has then accepted its store. Without this
 * exception, a node that was down for a long time would refuse all of its peers.
 */
function lacksOnlyRecordedClaim(claim: StoreClaim, seen: PeerRecord): boolean {
  if (claim.takesPart || seen.mark === null || markOf(claim.claims, seen.epoch) !== null) return false;
  return refusalOf(claim, seen) === null;
}

function maxIndex(one: LogIndex, other: LogIndex): LogIndex {
  return one > other ? one : other;
}
