import { assertNever, type LogIndex, type Membership, type NodeId } from '@latchkey/raft';
import { Admission, type AdmissionDecision } from './admission.js';
import {
  ADMISSION_ASK_HEARTBEATS,
  RELEASE_ASK_ELECTION_TIMEOUTS,
  RELOAD_BACKOFF_MAX_MS,
  RELOAD_BACKOFF_MIN_MS,
  STORE_CLAIM_INTERVAL_MS,
} from '../limits.js';
import { LostHistory } from './lost-history.js';
import type { IdentityMessage } from '../ports/identity-messages.js';
import type { LossReason, NewHistory, RejoinReason, StoreId, StoreIdentity } from '../ports/identity-store.js';
import type { DurableState } from '../ports/log-store.js';
import type { PeerMessage } from '../ports/peer-transport.js';
import { hasVote } from '../quorum-of.js';
import { isCorrupt, isRecoverable, isRollback } from '../persistence/store-reload.js';
import type { NodeIdentityOptions } from './identity-options.js';
import { holdsLess, positionOf, standingOf, type StandingKind, type StoreStanding } from './store-standing.js';
import { isConfirmation, storeTagOf } from './store-tag.js';
import { StoreWatch, type ReceivedRaft } from './store-watch.js';

/** The contents of the store. `durable` is null if the log is corrupt. */
type Opened = { readonly identity: StoreIdentity; readonly durable: DurableState | null };

/**
 * - `closed`: the store has not been opened yet.
 * - `busy`: waiting for a store call, whose result determines the next stage.
 * - `admitting`, `rejoining`, `running`: as in `ReplicaPhase`.
 * - `marking`: the store is being marked as lost, after which the process exits.
 * - `ended`: the node has stopped.
 */
type Stage = 'closed' | 'busy' | 'admitting' | 'rejoining' | 'running' | 'marking' | 'ended';

/**
 * Takes a node from opening its store to participating in Raft (FAILURE-MODES 29, 32). It reads the store's identity
 * and asks the peers whether it is the store that they know (`Admission`). If not, it asks the leader to stop relying
 * on the store's votes and entries (`LostHistory`), empties the store, and rejoins as a learner.
 */
export class NodeIdentity {
  private stage: Stage = 'closed';
  private opened: Opened | null = null;
  standing: StoreStanding | null = null;
  private admission: Admission | null = null;
  private watch: StoreWatch | null = null;
  private lost: LostHistory | null = null;
  private storeTag = 0;
  private lastReason: RejoinReason | null = null;
  /** A leader has released this node: the cluster no longer relies on its old data. */
  private isReleased = false;
  private nextAskMs = Infinity;
  private retryDelayMs = RELOAD_BACKOFF_MIN_MS;
  private inFlight: Promise<void> = Promise.resolve();

  constructor(private readonly options: NodeIdentityOptions) {}

  /** Null until the store has been read. */
  get storeId(): StoreId | null {
    return this.opened?.identity.storeId ?? null;
  }

  /** Why the node is rejoining. For a former voter, it stays set until the node is promoted again. */
  get reason(): RejoinReason | null {
    return this.lastReason;
  }

  /** Reads the store, and starts the core at once if no peer's verdict is needed. @throws LogStoreError */
  async open(): Promise<void> {
    this.stage = 'busy';
    await this.read();
    const { standing } = this;
    if (standing?.kind === 'alone' || (standing?.kind === 'joining' && this.isReleased)) await this.startCore();
  }

  /** Whether the store can be marked as lost: the node is participating or waiting for admission. */
  get mayLose(): boolean {
    return this.stage === 'running' || this.stage === 'admitting';
  }

  /**
   * Marks the store so that the next process does not use its data. This process must then exit. @throws LogStoreError
   */
  markLost(reason: LossReason): Promise<void> {
    this.setStage('marking');
    this.nextAskMs = Infinity;
    this.lastReason = reason;
    const marked = this.options.store.markLost(reason);
    this.inFlight = marked.catch(() => undefined);
    return marked;
  }

  receive(from: NodeId, message: IdentityMessage): void {
    const { watch, stage } = this;
    if (stage === 'closed' || this.isDone) return;
    switch (message.type) {
      case 'storeClaim':
        return this.takeClaim(from, message);
      case 'storeVerdict':
        return this.takeVerdict(from, message);
      case 'releaseAnswer':
        return this.takeReleaseAnswer(from, message);
      case 'releaseWanted': {
        const membership = watch?.leaderMembership() ?? null;
        if (membership !== null) watch?.releases.asked(from, message, membership);
        return;
      }
      case 'voteWanted': {
        const membership = watch?.leaderMembership() ?? null;
        const isKnown = watch?.peers.recordOf(from)?.storeId === message.storeId;
        if (membership !== null)
          watch?.releases.voteWanted({ node: from, storeId: message.storeId, isKnown }, membership);
        return;
      }
      case 'voteGiven':
        return watch?.voteGiven(message.storeId);
      default:
        return assertNever(message);
    }
  }

  /** Returns false if the Raft message must be ignored; see `StoreWatch.heard`. */
  heard(from: NodeId, message: ReceivedRaft): boolean {
    return this.watch?.heard(from, message) ?? true;
  }

  /** Adds this store's tag to an outgoing vote or append response. */
  withStoreTag(message: PeerMessage): PeerMessage {
    if (message.type !== 'raft' || this.opened === null || !isConfirmation(message)) return message;
    return { type: 'raft', message: message.message, storeTag: this.storeTag };
  }

  /**
   * Sends the peer this store's claim or, while rejoining, a release request. The claim is sent in the stage `marking`
   * too: if this process dies before the store is marked, a peer that knows what the store held will refuse it.
   */
  peerUp(peer: NodeId): void {
    if (this.stage === 'rejoining') this.lost?.ask(peer);
    else if (this.stage !== 'closed' && this.stage !== 'ended') this.sendClaim(peer);
  }

  membershipCommitted(index: LogIndex, membership: Membership): void {
    this.watch?.membershipCommitted(index, membership);
  }

  /** See `StoreWatch.snapshotAccepted`. */
  snapshotAccepted(index: LogIndex): Promise<void> | undefined {
    return this.watch?.snapshotAccepted(index);
  }

  /** Called in each turn of the driver. Does the work that is due in the current stage. */
  advance(nowMs: number): void {
    switch (this.stage) {
      case 'admitting':
        return this.seekAdmission(nowMs);
      case 'rejoining':
        if (nowMs >= this.nextAskMs) this.askForRelease(nowMs);
        return;
      case 'running':
        if (this.watch?.releases.hasConfirmed === true) this.release();
        if (nowMs < this.nextAskMs) return;
        this.nextAskMs = nowMs + STORE_CLAIM_INTERVAL_MS;
        return this.watch?.beat();
      case 'closed':
      case 'busy':
      case 'marking':
      case 'ended':
        return;
    }
  }

  nextDeadlineMs(): number {
    if (this.stage === 'busy') return Infinity;
    const graceEndsMs = this.stage === 'admitting' ? (this.admission?.nextDeadlineMs() ?? Infinity) : Infinity;
    return Math.min(this.nextAskMs, graceEndsMs);
  }

  /** Resolves when the store calls in flight have ended. The store must not be reloaded before that. */
  idle(): Promise<unknown> {
    return Promise.all([this.inFlight, this.watch?.idle(), this.lost?.idle()]);
  }

  /** Stops permanently. */
  close(): Promise<unknown> {
    this.stage = 'ended';
    this.nextAskMs = Infinity;
    return this.idle();
  }

  private async read(): Promise<void> {
    const { nodeId, host, store } = this.options;
    const durable = await this.load();
    const identity = await store.identify();
    this.opened = { identity, durable };
    this.storeTag = storeTagOf(identity.storeId);
    if (durable === null) return this.startRejoining('corrupt');
    this.standing = standingOf(identity, durable, this.options);
    if (identity.lost !== null) return this.startRejoining(identity.lost);
    if (holdsLess(identity, durable, this.options.witness?.read() ?? null)) return this.startRejoining('behind');
    this.watch = this.newWatch(identity, durable, this.standing);
    const { heartbeatIntervalMs } = this.options;
    this.admission = new Admission({ nodeId, standing: this.standing, heartbeatIntervalMs });
    this.setStage('admitting');
    host.phaseChanged('admitting', this.standing.membership);
  }

  private newWatch(identity: StoreIdentity, durable: DurableState, standing: StoreStanding): StoreWatch {
    const { nodeId, incarnation, host, store } = this.options;
    const loaded = positionOf(durable);
    const onVoteRegained = (): void => this.rejoined();
    return new StoreWatch({ nodeId, incarnation, store, identity, standing, loaded, host, onVoteRegained });
  }

  /** Returns null if the log is corrupt. @throws LogStoreError */
  private async load(): Promise<DurableState | null> {
    try {
      return await this.options.logStore.load();
    } catch (error) {
      if (!this.noteIfCorrupt(error)) throw error;
      return null;
    }
  }

  /** Logs the cause, because rejoining erases the evidence. */
  private noteIfCorrupt(error: unknown): boolean {
    if (!isCorrupt(error) || isRollback(error)) return false;
    this.options.host.warn('the store is damaged', { error: String(error) });
    return true;
  }

  private seekAdmission(nowMs: number): void {
    const decision: AdmissionDecision = this.admission?.decide(nowMs) ?? { type: 'wait' };
    switch (decision.type) {
      case 'admitted':
        return this.runStoreAction(() => this.startCore());
      case 'lost':
        return this.startRejoining(decision.reason);
      case 'removed':
        return this.options.host.removed();
      case 'wait':
        if (nowMs < this.nextAskMs) return;
        this.nextAskMs = nowMs + ADMISSION_ASK_HEARTBEATS * this.options.heartbeatIntervalMs;
        for (const peer of this.options.host.connectedPeers()) this.sendClaim(peer);
        return;
      default:
        assertNever(decision);
    }
  }

  /** Starts participating with the loaded state. @throws LogStoreError */
  private async startCore(): Promise<void> {
    const { opened, standing, watch, options } = this;
    const durable = opened?.durable ?? null;
    if (opened === null || durable === null || standing === null || watch === null) return;
    // Otherwise a turn during the store calls below would admit the node again, and start a second core.
    this.setStage('busy');
    const { initialMembership } = standing;
    const isFounder = hasVote(initialMembership, options.nodeId);
    if (isFounder) await watch.rememberFounders(initialMembership.voters, options.host.nowMs());
    const joinedIndex = await this.rememberJoined(opened.identity, standing.kind);
    try {
      await options.host.restore(durable);
    } catch (error) {
      if (!this.noteIfCorrupt(error)) throw error;
      // The core has not started, so nothing based on this data has been sent.
      return this.startRejoining('corrupt');
    }
    if (this.isDone) return;
    this.setStage('running');
    if (watch.wantsVoteBack) this.lastReason ??= 'replaced';
    else this.rejoined();
    watch.begin(durable.checkpoint);
    options.host.begin(durable, { initialMembership, joinedIndex });
  }

  /**
   * Records `joinedIndex` for a joining node. The log that it receives starts with old memberships, in which this node,
   * or an earlier one with the same id, may have been a voter or even the only voter. After a restart, nothing else
   * would tell those from the current membership.
   * @throws LogStoreError
   */
  private async rememberJoined({ joinedIndex }: StoreIdentity, kind: StandingKind): Promise<LogIndex> {
    const knownIndex = this.admission?.knownIndex ?? joinedIndex;
    if (kind !== 'joining' || knownIndex <= joinedIndex) return joinedIndex;
    await this.options.store.rememberJoined(knownIndex);
    return knownIndex;
  }

  /** Gives up the store's data before the core has started, and begins asking the leader for a release. */
  private startRejoining(reason: RejoinReason): void {
    const { opened } = this;
    if (opened === null) return;
    const { nodeId, store, host } = this.options;
    const onVoteNoted = (): void => {
      if (this.stage !== 'rejoining') return;
      this.nextAskMs = -Infinity;
      host.schedule();
    };
    this.lost = new LostHistory({ nodeId, identity: opened.identity, store, host, reason, onVoteNoted });
    this.lastReason = reason;
    this.setStage('rejoining');
    host.phaseChanged('rejoining', this.standing?.membership ?? null);
    host.rejoining(reason);
  }

  private askForRelease(nowMs: number): void {
    this.nextAskMs = nowMs + RELEASE_ASK_ELECTION_TIMEOUTS * this.options.electionTimeoutMs;
    this.lost?.askAllPeers();
  }

  private takeReleaseAnswer(from: NodeId, answer: Extract<IdentityMessage, { readonly type: 'releaseAnswer' }>): void {
    const { lost, stage, options } = this;
    if (stage !== 'rejoining' || lost === null) return;
    if (!lost.answered(from, answer)) return;
    const { wantsVoteBack } = lost;
    const storeId = options.newStoreId();
    this.runStoreAction(() =>
      this.rejoinWithEmptyStore({ storeId, wantsVoteBack, joinedIndex: answer.membershipIndex }),
    );
  }

  /**
   * Empties the store and reopens it. Safe to repeat after a failure, because nothing is written to the store in
   * between.
   */
  private async rejoinWithEmptyStore(history: NewHistory): Promise<void> {
    await this.options.store.startAnew(history);
    await this.read();
    this.isReleased = true;
    if (this.standing?.kind === 'joining') await this.startCore();
  }

  /** Runs `action`. After a recoverable error, it waits and starts over with `open`. */
  private runStoreAction(action: () => Promise<void>): void {
    this.setStage('busy');
    this.inFlight = action().catch((error: unknown) => this.failed(error));
    void this.inFlight.then(() => this.options.host.schedule());
  }

  private failed(error: unknown): void {
    const { host, clock } = this.options;
    if (this.isDone) return;
    if (!isRecoverable(error)) return host.fail(error);
    this.setStage('busy');
    const delayMs = this.retryDelayMs;
    this.retryDelayMs = Math.min(delayMs * 2, RELOAD_BACKOFF_MAX_MS);
    host.warn('the store cannot be used yet', { code: error.code, error: error.message, delayMs });
    clock.setTimer(delayMs, () => {
      if (this.stage === 'busy') this.runStoreAction(() => this.open());
    });
  }

  private takeClaim(from: NodeId, message: Extract<IdentityMessage, { readonly type: 'storeClaim' }>): void {
    const { watch, stage } = this;
    // The peer records of a store that has lost data cannot be trusted.
    if (watch === null || stage === 'rejoining') return;
    // Send this node's claim first: the peer ignores a verdict from a store that it has not checked.
    if (message.wantsVerdict) this.sendClaim(from, false);
    const verdict = watch.takeClaim(from, message);
    this.admission?.judged(from, verdict);
    this.options.host.schedule();
  }

  private takeVerdict(from: NodeId, message: Extract<IdentityMessage, { readonly type: 'storeVerdict' }>): void {
    const own = this.opened?.identity;
    if (this.stage !== 'admitting' || message.storeId !== own?.storeId || message.epoch !== own.epoch) return;
    this.admission?.answered(from, message);
    if (this.standing?.kind === 'founding') {
      const { nodeId } = this.options;
      this.watch?.peers.told(message.founderStores.filter(({ node }) => node !== nodeId));
    }
    this.options.host.schedule();
  }

  private sendClaim(peer: NodeId, mayAsk = true): void {
    if (this.watch === null) return;
    const wantsVerdict = mayAsk && (this.stage === 'admitting' || this.standing?.needsCallers === true);
    this.options.host.send(peer, { type: 'storeClaim', claim: this.watch.claim(), wantsVerdict });
  }

  private release(): void {
    const { watch, options } = this;
    if (watch === null) return;
    watch.releases.release(watch.leaderMembership(), (peer) => options.host.forgetProgress(peer));
  }

  private rejoined(): void {
    if (this.lastReason === null) return;
    this.lastReason = null;
    this.options.host.rejoining(null);
  }

  private get isDone(): boolean {
    return this.stage === 'marking' || this.stage === 'ended';
  }

  private setStage(stage: Stage): void {
    if (this.isDone) return;
    this.stage = stage;
    this.nextAskMs = stage === 'busy' ? Infinity : -Infinity;
  }
}
