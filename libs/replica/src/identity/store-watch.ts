import {
  logIndex,
  type LogIndex,
  type Membership,
  type MembershipChange,
  type NodeId,
  type SnapshotMeta,
} from '@latchkey/raft';
import { hasItsVote, HistoryReleases, type LeaderMembership } from './history-releases.js';
import type { LeaderView } from '../leader-view.js';
import { PeerStores } from './peer-stores.js';
import type { IdentityMessage, StoreClaim, StoreVerdict } from '../ports/identity-messages.js';
import type { PeerMessage } from '../ports/peer-transport.js';
import type { IdentityStore, PeerRecord, StoreId, StoreIdentity } from '../ports/identity-store.js';
import { hasVote, isMemberOf, votersOf } from '../quorum-of.js';
import { markOf } from './remembered-claims.js';
import { isRecoverable } from '../persistence/store-reload.js';
import { wantsItsVoteBack, type StorePosition, type StoreStanding } from './store-standing.js';
import { isVoteOrConfirmation } from './store-tag.js';

/** What `StoreWatch` needs from the driver. */
export interface StoreWatchHost {
  send(to: NodeId, message: IdentityMessage): void;
  connectedPeers(): readonly NodeId[];
  /** The position that the local store would report after a restart; null until the core has first started. */
  position(): StorePosition | null;
  /** Null before the core was built for the first time. */
  readonly view: LeaderView | null;
  /** The latest membership of the log; null while no core runs. */
  latestMembership(): Membership | null;
  /**
   * Makes the core forget what the old store of the non-voter `peer` acknowledged. Takes effect at once: the core may
   * be about to promote that peer on its old progress, and the progress of a voter is never reset.
   */
  forgetProgress(peer: NodeId): void;
  changeMembership(change: MembershipChange): Promise<unknown>;
  confirmLeadership(): Promise<void>;
  nowMs(): number;
  schedule(): void;
  warn(message: string, details: Readonly<Record<string, unknown>>): void;
}

export type StoreWatchOptions = {
  readonly nodeId: NodeId;
  readonly incarnation: number;
  readonly store: IdentityStore;
  readonly identity: StoreIdentity;
  readonly standing: StoreStanding;
  /** The position of the store when it was loaded. */
  readonly loaded: StorePosition;
  readonly host: StoreWatchHost;
  /** Called when this node, after rejoining, has been promoted to voter again. */
  readonly onVoteRegained: () => void;
};

export type ReceivedRaft = Extract<PeerMessage, { readonly type: 'raft' }>;

const DUPLICATE_PROCESS = 'two processes run as one node, on copies of its database: stop the earlier one';

/** Stands in the node's own record until it is promoted again, because its real id there records the promotion. */
const NO_STORE: StoreId = '00000000-0000-0000-0000-000000000000';

type StoreClaimMessage = Extract<IdentityMessage, { readonly type: 'storeClaim' }>;

/** Tracks the peers' stores, and reports this node's store to them (FAILURE-MODES 32). */
export class StoreWatch {
  readonly peers: PeerStores;
  readonly releases: HistoryReleases;
  private isRunning = false;
  private committed: Membership;
  private committedIndex = logIndex(0);
  /** `PeerStores.skippedIndex` when the core started; 0 until then, because the voters are not known exactly. */
  private startIndex = logIndex(0);
  private wantsVote: boolean;
  private lastClaim = '';
  /** `IdentityStore.keepClaim` has succeeded, is in flight, or has failed permanently. */
  private keepsClaim = false;
  /** Peers that sent a message from an unknown or unexpected store. They are asked for their claim. */
  private readonly doubted = new Set<NodeId>();
  /** Peers whose connected process is outdated: a later process has claimed the same store or a copy of it. */
  private readonly superseded = new Set<NodeId>();
  private writing: Promise<void> = Promise.resolve();

  constructor(private readonly options: StoreWatchOptions) {
    const { nodeId, identity, standing, host, incarnation } = options;
    const own = identity.peers.find(({ node }) => node === nodeId);
    const others = identity.peers.filter((record) => record !== own);
    this.peers = new PeerStores(others, own?.knownIndex);
    this.committed = standing.initialMembership;
    this.wantsVote = wantsItsVoteBack(identity, nodeId);
    this.releases = new HistoryReleases({
      incarnation,
      send: (to, message) => host.send(to, message),
      changeMembership: (change) => host.changeMembership(change),
      confirmLeadership: () => host.confirmLeadership(),
      schedule: () => host.schedule(),
      warn: (message, details) => host.warn(message, details),
    });
  }

  /** Whether this node was a voter before it rejoined, and is still waiting to be promoted again. */
  get wantsVoteBack(): boolean {
    return this.wantsVote;
  }

  /** Whether the cluster is bootstrapped, as far as this node knows. */
  get hasFounded(): boolean {
    const { identity, standing } = this.options;
    if (!identity.isNew || identity.founders !== null || this.committedIndex > 0) return true;
    // A joining node may be running before the cluster exists.
    return this.isRunning && standing.kind !== 'joining';
  }

  /** Called when the core starts. */
  begin(checkpoint: SnapshotMeta | null): void {
    this.isRunning = true;
    // A snapshot is recorded before it is installed, so it may be missing.
    this.startIndex = logIndex(Math.min(this.peers.skippedIndex, checkpoint?.index ?? 0));
    this.peers.skipTo(this.startIndex);
    if (checkpoint === null) return;
    this.committed = checkpoint.membership;
    this.forget(this.peers.forgetAllBut(votersOf(this.committed), checkpoint.index));
    for (const peer of this.peers.provisionalPeers()) this.doubted.add(peer);
  }

  /**
   * Records the initial voters, before any Raft message is sent. Their stores are saved first: a node that knew the
   * initial voters but not their stores would mistake a store that is still new for a wiped one.
   * @throws LogStoreError
   */
  async rememberFounders(founders: readonly NodeId[], nowMs: number): Promise<void> {
    const { store, identity } = this.options;
    this.peers.markFounders(founders);
    await store.rememberPeers(this.peers.takeAll(nowMs));
    if (identity.founders === null) await store.rememberFounders(founders);
  }

  claim(): StoreClaim {
    const { identity, host, loaded } = this.options;
    const { storeId, epoch, claims, founders } = identity;
    const position = host.position() ?? loaded;
    const isUnused = identity.isNew && position.term === 0 && position.lastIndex === 0;
    // A store that records the initial members was not wiped, even if its log is still empty.
    const isNew = isUnused && (founders === null || founders.length === 0);
    return { storeId, epoch, claims, takesPart: this.isRunning, isNew, ...position };
  }

  /** Checks a peer's claim and returns the verdict. The peer is sent a verdict if it asked for one. */
  takeClaim(from: NodeId, { claim, wantsVerdict }: StoreClaimMessage): StoreVerdict {
    const { host } = this.options;
    const isVoter = this.mayVote(from);
    const knownIndex = logIndex(Math.max(this.committedIndex, this.startIndex));
    const context = { isVoter, hasFounded: this.hasFounded, knownIndex };
    const { verdict, isAnother, lacksRecordedClaim } = this.peers.judge(from, claim, context);
    if (verdict === 'welcome') {
      this.releases.welcomed(from, claim.storeId);
      if (isAnother && this.isRunning) host.forgetProgress(from);
      this.saveDueRecords();
    }
    this.detectDuplicateProcess(from, claim, verdict);
    const hasNoVote = claim.isNew && this.hasFounded && !isVoter;
    const told = this.wasRemoved(from, claim) ? 'notMember' : hasNoVote ? 'noVote' : verdict;
    // Send no `behind` that rests only on a missing claim while this node is not admitted itself: it may have been down
    // for long, so that its record is outdated. The peer gets its verdicts from other nodes.
    const isDoubtful = lacksRecordedClaim && !this.isRunning && told === 'behind';
    if (wantsVerdict && !isDoubtful) this.tellVerdict(from, claim, told);
    return verdict;
  }

  /**
   * Returns false if the Raft message comes from the wrong store or an outdated process, and must be ignored. If in
   * doubt about the sender's store, the next `beat` asks it for its claim.
   */
  heard(from: NodeId, received: ReceivedRaft): boolean {
    const { message, storeTag } = received;
    const isOfLatest = this.superseded.size === 0 || !this.superseded.has(from) || !isVoteOrConfirmation(received);
    const isKnown = isOfLatest && (storeTag === undefined || this.peers.isKnownStore(from, storeTag));
    const isRemembered = isKnown && this.peers.heard(from, message);
    // The peer's claim may have been lost. Until it arrives, the acknowledgements of an earlier store still count.
    if (!isRemembered) this.doubted.add(from);
    return isKnown;
  }

  membershipCommitted(index: LogIndex, membership: Membership): void {
    this.committed = membership;
    this.committedIndex = index;
    const voters = votersOf(membership);
    this.requestClaims(this.peers.applyVoters(voters, index));
    this.forget(this.peers.forgetAllBut(voters, index));
  }

  /**
   * A snapshot replaces the log up to `index`, so the peers must confirm their records; see `PeerStores.skippedIndex`.
   * It must not be installed before this resolves, or the next process would take outdated records for current ones.
   * @throws LogStoreError
   */
  snapshotAccepted(index: LogIndex): Promise<void> {
    const { host, store } = this.options;
    this.peers.skipTo(index);
    this.requestClaims(host.connectedPeers());
    const saved = this.writing.then(() => store.rememberPeers([this.ownRecord()]));
    this.afterWrites(() => saved);
    return saved;
  }

  /** Runs about once a second: reports changes of this store to the peers, and saves changed peer records. */
  beat(): void {
    const { host } = this.options;
    const claim = this.claim();
    const text = JSON.stringify(claim);
    if (text !== this.lastClaim) {
      this.lastClaim = text;
      for (const peer of host.connectedPeers()) host.send(peer, { type: 'storeClaim', claim, wantsVerdict: false });
    }
    this.saveDueRecords();
    this.keepClaim();
    this.requestClaims([...this.doubted]);
    this.doubted.clear();
    if (this.wantsVote) this.askForVote();
  }

  /** Handles the leader's confirmation that this node is a voter again, and records it; see `wantsItsVoteBack`. */
  voteGiven(storeIdOfNode: StoreId): void {
    const { nodeId, identity, store, onVoteRegained } = this.options;
    const isVoter = storeIdOfNode === identity.storeId && this.committed.voters.includes(nodeId);
    if (!this.wantsVote || !isVoter) return;
    this.wantsVote = false;
    this.afterWrites(() => store.rememberPeers([this.ownRecord()]));
    onVoteRegained();
  }

  /** The committed and the latest membership, if this node is the leader; otherwise null. */
  leaderMembership(): LeaderMembership | null {
    const { view } = this.options.host;
    const latest = this.options.host.latestMembership();
    return latest === null || view?.role !== 'leader'
      ? null
      : { view, latest, committed: this.committed, membershipIndex: this.membershipIndex };
  }

  /** The index of the latest membership that is known to be committed, or was in the log at startup. */
  private get membershipIndex(): LogIndex {
    const { membershipIndex } = this.options.standing;
    return this.committedIndex > membershipIndex ? this.committedIndex : membershipIndex;
  }

  /** Resolves when no call to the store is in flight. */
  idle(): Promise<void> {
    return this.writing;
  }

  /**
   * Detects a peer that was started elsewhere from a copy of its database while its old process still runs. Each
   * process would vote and acknowledge entries without knowing what the other has done.
   */
  private detectDuplicateProcess(from: NodeId, claim: StoreClaim, verdict: StoreVerdict): void {
    if (verdict === 'welcome') this.superseded.delete(from);
    if (verdict !== 'behind' || !claim.takesPart || !this.peers.hasLaterClaim(from, claim)) return;
    if (!this.superseded.has(from)) {
      const details = { node: from, epoch: claim.epoch, latestEpoch: this.peers.recordOf(from)?.epoch };
      this.options.host.warn(DUPLICATE_PROCESS, details);
    }
    this.superseded.add(from);
  }

  private askForVote(): void {
    const { host, nodeId, identity } = this.options;
    const own = this.leaderMembership();
    const leaderId = host.view?.leaderId ?? null;
    // A leader's log has every committed entry, so its own membership is current.
    if (own !== null && hasItsVote(own, nodeId)) this.voteGiven(identity.storeId);
    // Ask even if this node appears to be a voter: it may be replaying memberships from before its demotion.
    else if (leaderId !== null && leaderId !== nodeId) {
      host.send(leaderId, { type: 'voteWanted', storeId: identity.storeId });
    }
  }

  private mayVote(node: NodeId): boolean {
    if (!this.isRunning) return this.options.standing.possibleVoters.includes(node);
    const latest = this.options.host.latestMembership();
    return hasVote(this.committed, node) || (latest !== null && hasVote(latest, node));
  }

  /** Whether the peer was removed from the cluster. A node with a new store is just waiting to be added. */
  private wasRemoved(node: NodeId, { isNew }: StoreClaim): boolean {
    const latest = this.options.host.latestMembership();
    if (isNew || latest === null || this.committedIndex === 0) return false;
    return !isMemberOf(this.committed, node) && !isMemberOf(latest, node);
  }

  private tellVerdict(to: NodeId, { storeId, epoch, isNew }: StoreClaim, verdict: StoreVerdict): void {
    const { hasFounded } = this;
    const { host, standing } = this.options;
    const { membershipIndex } = this;
    const membership = this.committedIndex === membershipIndex ? this.committed : standing.membership;
    const founderStores = isNew && hasFounded && verdict === 'welcome' ? this.peers.voterStores() : [];
    const known = { hasFounded, membership, membershipIndex, founderStores };
    host.send(to, { type: 'storeVerdict', storeId, epoch, verdict, ...known });
  }

  /** Asks the peers for their claims: a node that is asked for a verdict sends its own claim first. */
  private requestClaims(peers: readonly NodeId[]): void {
    const { host } = this.options;
    const claim = this.claim();
    for (const peer of peers) host.send(peer, { type: 'storeClaim', claim, wantsVerdict: true });
  }

  private forget(gone: readonly NodeId[]): void {
    if (gone.length > 0) this.afterWrites(() => this.options.store.forgetPeers(gone));
  }

  private saveDueRecords(): void {
    if (!this.isRunning) return;
    const due = this.peers.takeDue(this.options.host.nowMs());
    if (due.length > 0) this.save(due);
  }

  /** What the next process must know: whether this node was promoted again, and which entries it skipped. */
  private ownRecord(): PeerRecord {
    const { storeId, epoch, claims, term, keptIndex } = this.claim();
    return {
      node: this.options.nodeId,
      storeId: this.wantsVote ? NO_STORE : storeId,
      epoch,
      mark: markOf(claims, epoch),
      term,
      lastIndex: keptIndex,
      knownIndex: this.peers.skippedIndex,
    };
  }

  /**
   * Has the store retain the current claim; see `IdentityStore.keepClaim`. Retried after recoverable errors, because
   * peers may identify this store by that claim for a long time.
   */
  private keepClaim(): void {
    if (this.keepsClaim) return;
    this.keepsClaim = true;
    const { store, identity } = this.options;
    this.afterWrites(async () => {
      try {
        await store.keepClaim(identity.epoch);
      } catch (error) {
        this.keepsClaim = !isRecoverable(error);
        throw error;
      }
    });
  }

  private save(records: readonly PeerRecord[]): void {
    this.afterWrites(async () => {
      try {
        await this.options.store.rememberPeers(records);
      } catch (error) {
        this.peers.notSaved(records);
        throw error;
      }
    });
  }

  /**
   * Runs writes one at a time. A failure is only logged here, because the log store reports a broken database.
   */
  private afterWrites(write: () => Promise<void>): void {
    this.writing = this.writing.then(write).catch((error: unknown) => {
      this.options.host.warn('failed to save the store identities of peers', { error: String(error) });
    });
  }
}
