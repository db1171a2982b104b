import type { NodeId } from '@latchkey/raft';
import { ReplicaError, type Clock, type Timer } from '@latchkey/replica';
import type { PeerVersions } from '../../cluster/upgrade/peer-versions.js';
import { Listeners } from '../../runtime/listeners.js';
import type { Layers } from './intended-writes.js';
import { decoded, encoded, type Placed, type WriteNotice } from './write-notices.js';

/** How often a node asks whether a write is still open, because the notice of its end may be lost. */
const INQUIRY_INTERVAL_MS = 1_000;
/** An offer, or the response to it, may be lost. */
const MAX_OFFERS = 3;

/** A write that has its place. The leader issues the tickets, so all nodes order the writes alike. */
export type Entry = {
  readonly id: string;
  readonly owner: NodeId;
  readonly ticket: number;
  readonly layers: Layers;
  readonly decision: PromiseWithResolvers<void>;
  state: 'undecided' | 'accepted' | 'refused';
};

type Parts = {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly peers: Pick<PeerVersions, 'notify' | 'onNotice' | 'of'>;
  readonly connectedPeers: () => readonly NodeId[];
  readonly leadership: () => { readonly currentTerm: number; readonly leaderId: NodeId | null };
  readonly readBarrier: () => Promise<unknown>;
  /** Resolves once every proposal that has reached this node is committed. */
  readonly commitAll: () => Promise<unknown>;
};

export const unordered = (): ReplicaError =>
  new ReplicaError('NO_LEADER', 'safe', 'no leader has ordered the write; request not executed');

/**
 * Orders the writes that the nodes are checking. The leader places each, tells all nodes, and keeps it for as long as it may yet be
 * stored. So a node that has a place knows all earlier writes, whatever the links between followers do (decision 55).
 */
export class WriteOrder {
  private readonly entries = new Map<string, Entry>();
  private readonly timers = new Map<string, Timer>();
  /** This node's writes that have not ended, and whether each is accepted. */
  private readonly own = new Map<string, boolean>();
  private readonly placed = new Listeners<Entry>();
  /** The time tells this process from an earlier one of the node. */
  private readonly idPrefix: string;
  private lastNumber = 0;
  private term = 0;
  /** Of the leader's last notice to all nodes in this term. */
  private lastSerial = 0;
  /** Rises whenever a write may have been stored that this node does not know as accepted. */
  missCount = 0;

  readonly onPlaced = this.placed.add;

  constructor(private readonly parts: Parts) {
    this.idPrefix = `${parts.nodeId} ${Math.floor(parts.clock.wallTimeMs()).toString(36)} `;
    parts.peers.onNotice(({ from, notice }) => 'writeTerm' in notice && this.receive(from, notice));
  }

  /** The writes of all nodes that have a place, and have not ended. */
  open(): readonly Entry[] {
    this.enter(this.parts.leadership().currentTerm);
    return [...this.entries.values()];
  }

  /** Returns a test of whether the term and the connection to its leader are still those of now. A place holds only that long. */
  tenure(): () => boolean {
    const { leadership, peers } = this.parts;
    const { currentTerm, leaderId } = leadership();
    const connection = leaderId && peers.of(leaderId);
    return () => {
      const now = leadership();
      const isSameLeader = leaderId !== null && now.leaderId === leaderId && now.currentTerm === currentTerm;
      return isSameLeader && peers.of(leaderId) === connection;
    };
  }

  isOwn({ owner }: Entry): boolean {
    return owner === this.parts.nodeId;
  }

  /** The id must be passed to `end` or `abandon` afterwards. */
  newId(): string {
    this.lastNumber += 1;
    const id = this.idPrefix + this.lastNumber;
    this.own.set(id, false);
    return id;
  }

  /** @throws ReplicaError if no leader gives it a place */
  async place(id: string, layers: Layers): Promise<Entry> {
    for (let count = 0; count < MAX_OFFERS && this.own.has(id); count += 1) {
      if (count > 0) this.missCount += 1;
      const issuer = this.issuer();
      if (issuer === this.parts.nodeId) this.issue(id, issuer, layers);
      else {
        this.send(issuer, { writeOffered: { id, layers: encoded(layers) } });
        // The leader's response follows its notices.
        await this.parts.readBarrier();
      }
      const entry = this.entries.get(id);
      if (entry !== undefined) return entry;
    }
    throw unordered();
  }

  accept(id: string): void {
    if (!this.own.has(id)) return;
    this.own.set(id, true);
    this.report({ writeAccepted: id });
  }

  /** The write is stored, or never will be. */
  end(id: string): void {
    const isAccepted = this.own.get(id) === true;
    if (this.own.delete(id)) this.report({ writeEnded: id, ...(isAccepted && { writeAccepted: id }) });
  }

  /** The write may yet be stored. The leader's next inquiry finds that out. */
  abandon(id: string): void {
    this.own.delete(id);
  }

  /** The node that places this node's writes. A leader of Latchkey 1.0 places nothing, and checks none of its own writes either. */
  private issuer(): NodeId | null {
    const { nodeId, peers, leadership } = this.parts;
    const { currentTerm, leaderId } = leadership();
    this.enter(currentTerm);
    if (currentTerm < this.term) return null;
    if (leaderId === null || leaderId === nodeId) return leaderId;
    const build = peers.of(leaderId);
    return build && (build.supportedClusterVersion === undefined ? nodeId : leaderId);
  }

  /** A write of an earlier term is in the log already, or is checked again. */
  private enter(term: number): void {
    if (term <= this.term) return;
    [this.term, this.lastSerial] = [term, 0];
    for (const id of this.entries.keys()) this.apply({ writeLost: id });
  }

  private send(to: NodeId | null, notice: WriteNotice): void {
    if (to !== null) this.parts.peers.notify(to, { ...notice, writeTerm: this.term });
  }

  private report(notice: WriteNotice): void {
    const issuer = this.issuer();
    if (issuer === this.parts.nodeId) return this.announce(notice);
    this.apply(notice);
    this.send(issuer, notice);
  }

  private announce(notice: WriteNotice): void {
    this.apply(notice);
    this.tellPeers(() => notice);
  }

  private tellPeers(build: (peer: NodeId) => WriteNotice): void {
    const { nodeId, leadership, connectedPeers } = this.parts;
    this.lastSerial += 1;
    if (leadership().leaderId !== nodeId) return;
    for (const peer of connectedPeers()) this.send(peer, { ...build(peer), writeSerial: this.lastSerial });
  }

  private issue(id: string, owner: NodeId, layers: Layers): void {
    if (this.entries.has(id)) {
      // Its owner has missed this place, or an earlier one.
      for (const entry of this.entries.values()) this.send(owner, this.noticeOf(entry, owner));
      return;
    }
    const entry = this.add({ id, owner, ticket: this.lastSerial + 1, layers });
    this.tellPeers((peer) => this.noticeOf(entry, peer));
  }

  private noticeOf({ id, owner, ticket, layers, state }: Entry, peer: NodeId): WriteNotice {
    const earlier = peer === owner ? [...this.entries.values()].filter((each) => each.ticket < ticket) : [];
    return {
      writePlaced: { id, owner, ticket, layers: encoded(layers), earlierIds: earlier.map((each) => each.id) },
      ...(state === 'accepted' && { writeAccepted: id }),
    };
  }

  private add(place: Pick<Entry, 'id' | 'owner' | 'ticket' | 'layers'>): Entry {
    const entry: Entry = { ...place, decision: Promise.withResolvers(), state: 'undecided' };
    this.entries.set(entry.id, entry);
    this.planInquiry(entry);
    this.placed.tell(entry);
    return entry;
  }

  private planInquiry(entry: Entry): void {
    const { nodeId, clock, peers } = this.parts;
    const { id, owner } = entry;
    const inquire = (): void => {
      this.planInquiry(entry);
      const issuer = this.issuer();
      if (issuer !== nodeId) this.send(issuer, { writeAsked: id });
      else if (peers.of(owner) !== null) this.send(owner, { writeAsked: id });
      else if (!this.own.has(id)) this.giveUp(id);
    };
    this.timers.set(id, clock.setTimer(INQUIRY_INTERVAL_MS, inquire));
  }

  /** Its owner will send no proposal of it any more, but may have sent one. After a failure, the next inquiry tries again. */
  private giveUp(id: string): void {
    if (!this.entries.has(id)) return;
    this.parts.commitAll().then(
      () => this.issuer() === this.parts.nodeId && this.entries.has(id) && this.announce({ writeLost: id }),
      () => undefined,
    );
  }

  private receive(from: NodeId, { writeTerm = 0, writeSerial = 0, ...notice }: WriteNotice): void {
    const { writeOffered: offered, writePlaced: placed, writeAsked, writeLost } = notice;
    this.enter(writeTerm);
    const isIssuer = this.issuer() === this.parts.nodeId;
    if (writeTerm < this.term) return;
    if (writeAsked !== undefined) {
      if (!(isIssuer ? this.entries : this.own).has(writeAsked)) this.send(from, { writeLost: writeAsked });
    } else if (!isIssuer) {
      if (writeSerial > this.lastSerial + 1) this.missCount += 1;
      this.lastSerial = Math.max(this.lastSerial, writeSerial);
      if (placed !== undefined) this.learn(placed);
      this.apply(notice);
    } else if (offered !== undefined) {
      // Otherwise the inquiry would take its owner for gone.
      if (this.parts.peers.of(from) !== null) this.issue(offered.id, from, decoded(offered.layers));
    } else if (writeLost !== undefined) this.giveUp(writeLost);
    else this.announce(notice);
  }

  /** An own place is of no use without the earlier ones, so the write is offered again. */
  private learn({ earlierIds, layers, ...place }: Placed): void {
    const isKnown = (id: string): boolean =>
      this.entries.has(id) || (id.startsWith(this.idPrefix) && !this.own.has(id));
    const isUsable = !this.own.has(place.id) || earlierIds.every(isKnown);
    if (isUsable && !this.entries.has(place.id)) this.add({ ...place, layers: decoded(layers) });
  }

  private apply({ writeAccepted, writeEnded, writeLost }: WriteNotice): void {
    const id = writeAccepted ?? writeEnded ?? writeLost ?? '';
    const entry = this.entries.get(id);
    if (entry === undefined) return;
    if (writeLost !== undefined) this.missCount += 1;
    if (entry.state === 'undecided') entry.state = writeAccepted === undefined ? 'refused' : 'accepted';
    entry.decision.resolve();
    if (writeEnded === undefined && writeLost === undefined) return;
    this.timers.get(id)?.cancel();
    this.timers.delete(id);
    this.entries.delete(id);
  }
}
