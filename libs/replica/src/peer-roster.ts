import type { Membership, NodeId } from '@latchkey/raft';
import type { PeerSender } from './peer-sender.js';
import type { Clock } from './ports/clock.js';
import type { PeerAddress, PeerTransport } from './ports/peer-transport.js';

export type PeerRosterOptions = {
  readonly nodeId: NodeId;
  /** The nodes named in the settings, whether or not they are members. */
  readonly configured: readonly NodeId[];
  /** Their configured addresses, which are passed on to peers whose own settings lack them. */
  readonly addresses: ReadonlyMap<NodeId, string>;
  readonly transport: Pick<PeerTransport, 'setPeers'>;
  readonly sender: PeerSender;
  readonly clock: Pick<Clock, 'nowMs'>;
  /** After this long without a leader, and then at this interval, the node asks its peers for the membership. */
  readonly askIntervalMs: number;
  /** How long to stay connected to a non-member: a removed node, or one that a peer reported. */
  readonly keepOthersMs: number;
};

type OtherPeer = { readonly peer: PeerAddress; readonly untilMs: number; readonly isCaller?: boolean };

/**
 * Decides which peers the transport connects to:
 * - The members of the latest membership in the log, committed or not. A learner must be connected before it can
 *   receive the entry that adds it.
 * - The members of the committed membership, because the latest one may be rolled back.
 * - For a while, removed nodes. They must learn of their removal, or they would campaign forever (FAILURE-MODES 15).
 *
 * A node that was down during a membership change may not know the current leader, and would refuse its connections
 * forever. So while it has no leader, it asks its peers for the membership in their logs. An outdated response is
 * harmless: it only opens connections for a while.
 */
export class PeerRoster {
  private isOpen = false;
  private isStale = true;
  private committedMembership: Membership | null = null;
  private latestMembership: Membership | null = null;
  private members = new Map<NodeId, PeerAddress>();
  /** Addresses reported by peers, for members whose address is in neither log nor settings. The latest report wins. */
  private readonly reportedAddresses = new Map<NodeId, string>();
  /** Peers that are not members according to the local log, and when to disconnect from each. */
  private readonly others = new Map<NodeId, OtherPeer>();
  private leaderId: NodeId | null = null;
  private askAtMs = Infinity;
  private published = '';
  private knowsMembers = false;
  private hasKnownOthers = false;

  constructor(private readonly options: PeerRosterOptions) {}

  get needsUpdate(): boolean {
    return this.isOpen && this.isStale;
  }

  /** The latest membership in the log, available even before the node is admitted. Null before the first update. */
  get membership(): Membership | null {
    return this.latestMembership;
  }

  /** Whether no membership of this process has had another node. */
  get wasAlwaysAlone(): boolean {
    return !this.hasKnownOthers;
  }

  /** Called once the transport has started. */
  open(): void {
    this.isOpen = true;
    this.isStale = true;
    // Admission needs verdicts from the members in the log, and from the configured nodes, which may know a newer
    // membership.
    this.addConfigured(this.options.clock.nowMs());
  }

  /** Called when the latest membership in the log may have changed. */
  logChanged(): void {
    this.isStale = true;
  }

  committed(membership: Membership): void {
    this.committedMembership = membership;
    this.isStale = true;
  }

  leaderChanged(leaderId: NodeId | null): void {
    this.leaderId = leaderId;
    if (leaderId !== null) this.askAtMs = Infinity;
    else if (this.askAtMs === Infinity) this.askAtMs = this.options.clock.nowMs() + this.options.askIntervalMs;
  }

  /**
   * Sends the latest membership to `asker`, which has no leader. This node responds even if it has no leader either:
   * the node with the most up-to-date log may need the vote of one that does not know it yet, and no election can
   * succeed until the two are connected.
   */
  answer(asker: NodeId): void {
    const membership = this.latestMembership;
    if (membership === null || membership.voters.length === 0) return;
    // The log has no addresses for the initial members, so take them from the settings.
    const addresses = peersOf(membership).flatMap(({ id, address }) => {
      const known = address ?? this.options.addresses.get(id);
      return known === undefined ? [] : [[id, known] as const];
    });
    const isKnown = addresses.length > 0;
    const answer = isKnown ? { ...membership, addresses: Object.fromEntries(addresses) } : membership;
    this.options.sender.send(asker, { type: 'members', membership: answer });
  }

  /**
   * Connects, for a while, to the members that a peer reported. Its membership may be newer or older than the local
   * one.
   */
  told(membership: Membership): void {
    const untilMs = this.options.clock.nowMs() + this.options.keepOthersMs;
    for (const peer of peersOf(membership)) {
      if (peer.id === this.options.nodeId) continue;
      if (peer.address !== null) this.reportedAddresses.set(peer.id, peer.address);
      if (!this.members.has(peer.id)) this.others.set(peer.id, { peer: this.withAddress(peer), untilMs });
    }
    this.publish();
  }

  /** Connects, for a while, to a node that has dialled this one, unless this node has members to talk to. */
  called(id: NodeId): void {
    if (this.members.size > 0 || id === this.options.nodeId) return;
    const untilMs = this.options.clock.nowMs() + this.options.keepOthersMs;
    this.others.set(id, { peer: this.withAddress({ id, address: null }), untilMs, isCaller: true });
    this.publish();
  }

  /** Whether the node is a peer only because it has dialled this one. */
  isCaller(id: NodeId): boolean {
    return this.others.get(id)?.isCaller === true;
  }

  /** @param latest the latest membership of the log */
  update(latest: Membership, nowMs: number): void {
    this.isStale = false;
    this.latestMembership = latest;
    const before = this.members;
    const memberships = this.committedMembership === null ? [latest] : [this.committedMembership, latest];
    const members = memberships.flatMap(peersOf);
    // A node that has emptied its store has no membership, so it keeps its previous peers.
    if (members.length === 0) return this.publish();
    this.members = new Map(members.map((peer) => [peer.id, peer]));
    for (const { id } of members) this.others.delete(id);
    this.knowsMembers = true;
    this.members.delete(this.options.nodeId);
    this.hasKnownOthers ||= this.members.size > 0;
    for (const [id, peer] of before) {
      if (!this.members.has(id)) this.others.set(id, { peer, untilMs: nowMs + this.options.keepOthersMs });
    }
    this.publish();
  }

  nextDeadlineMs(): number {
    let deadlineMs = this.askAtMs;
    for (const { untilMs } of this.others.values()) deadlineMs = Math.min(deadlineMs, untilMs);
    return deadlineMs;
  }

  expire(nowMs: number): void {
    if (nowMs < this.nextDeadlineMs()) return;
    if (nowMs >= this.askAtMs) this.ask(nowMs);
    for (const [id, { peer, untilMs }] of this.others) {
      if (nowMs < untilMs) continue;
      // Stay connected to the leader until the log lists it as a member.
      if (id === this.leaderId) this.others.set(id, { peer, untilMs: nowMs + this.options.keepOthersMs });
      else this.others.delete(id);
    }
    this.publish();
  }

  private ask(nowMs: number): void {
    this.askAtMs = nowMs + this.options.askIntervalMs;
    this.addConfigured(nowMs);
    for (const id of [...this.members.keys(), ...this.others.keys()]) {
      this.options.sender.send(id, { type: 'membersWanted' });
    }
  }

  /** Connects to the configured nodes for a while, since every member in the local log may have been replaced. */
  private addConfigured(nowMs: number): void {
    const { configured, nodeId, keepOthersMs } = this.options;
    for (const id of configured) {
      if (id === nodeId || this.members.has(id)) continue;
      // An address that a peer reported may be newer than the settings. It wins for as long as peers keep reporting it.
      if (typeof this.others.get(id)?.peer.address === 'string') continue;
      this.others.set(id, { peer: { id, address: null }, untilMs: nowMs + keepOthersMs });
    }
    this.publish();
  }

  private withAddress({ id, address }: PeerAddress): PeerAddress {
    if (address !== null || this.options.configured.includes(id)) return { id, address };
    return { id, address: this.reportedAddresses.get(id) ?? null };
  }

  /**
   * The peers to connect to. A new node has no membership until it receives one. Until then it uses the configured
   * nodes, at their configured addresses, and the members that those report: admission needs a majority of the voters,
   * and the settings may name only one of them.
   */
  private peers(): PeerAddress[] {
    const { configured, nodeId } = this.options;
    const members = [...this.members.values()].map((peer) => this.withAddress(peer));
    const peers = [...members, ...[...this.others.values()].map(({ peer }) => peer)];
    if (this.knowsMembers) return peers;
    const settings = configured.filter((id) => id !== nodeId).map((id) => ({ id, address: null }));
    return [...settings, ...peers.filter(({ id }) => !configured.includes(id))];
  }

  private publish(): void {
    if (!this.isOpen) return;
    const peers = this.peers();
    peers.sort((one, other) => (one.id < other.id ? -1 : 1));
    const published = JSON.stringify(peers);
    if (published === this.published) return;
    this.published = published;
    this.options.transport.setPeers(peers);
  }
}

function peersOf({ voters, votersOutgoing, learners, addresses }: Membership): PeerAddress[] {
  return [...voters, ...votersOutgoing, ...learners].map((id) => ({ id, address: addresses?.[id] ?? null }));
}
