import type { NodeId } from '@latchkey/raft';
import { ReplicaError, type Clock } from '@latchkey/replica';
import type { PeerVersions } from '../../cluster/upgrade/peer-versions.js';
import { Listeners } from '../../runtime/listeners.js';
import type { Layers } from './intended-writes.js';

/** How long another node's write counts without a renewal. The notice of its end may be lost. */
const MAX_REMOTE_MS = 3_000;
const RENEWAL_INTERVAL_MS = 1_000;
/** An offer is lost if its connection closes, or the leader changes. */
const MAX_OFFERS = 3;
const MAX_ENDED_IDS = 10_000;

/** A write that has its place. The leader issues the tickets, so all nodes order the writes alike. */
export type Entry = {
  readonly id: string;
  readonly ticket: number;
  readonly layers: Layers;
  readonly decision: PromiseWithResolvers<void>;
  state: 'undecided' | 'accepted' | 'refused';
};

type Parts = {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly peers: Pick<PeerVersions, 'notify' | 'onNotice' | 'onAnnounced' | 'of'>;
  readonly connectedPeers: () => readonly NodeId[];
  readonly leaderId: () => NodeId | null;
  readonly readBarrier: () => Promise<unknown>;
};
/** Values are in base64. */
type Sent = readonly (readonly [prefix: string, values: readonly (readonly [string, string | null])[]])[];
/** Each string is an id. */
type Notice = {
  readonly writeOffered?: { readonly id: string; readonly layers: Sent };
  readonly writePlaced?: { readonly id: string; readonly ticket: number; readonly layers: Sent };
  readonly writeRenewed?: string;
  readonly writeAccepted?: string;
  readonly writeEnded?: string;
};

export const byPlace = (one: Entry, other: Entry): number => one.ticket - other.ticket || (one.id < other.id ? -1 : 1);

/**
 * Orders the writes that the nodes are checking. The leader places each and tells all nodes, and its messages keep their order. So a
 * node that has a place knows all earlier writes, whatever the links between followers do, and no write waits for a follower.
 */
export class WriteOrder {
  private readonly entries = new Map<string, Entry>();
  private readonly timers = new Map<string, ReturnType<Clock['setTimer']>>();
  /** This node's writes that have not ended. */
  private readonly ownIds = new Set<string>();
  /** A write is heard of twice, from the leader and from its own node, and the slower notice must not revive it. */
  private readonly endedIds = new Set<string>();
  private readonly placed = new Listeners<Entry>();
  private lastNumber = 0;
  private lastTicket = 0;
  /** Rises whenever a peer has connected. */
  connectionCount = 0;

  readonly onPlaced = this.placed.add;

  constructor(private readonly parts: Parts) {
    parts.peers.onNotice(({ from, notice }) => this.receive(from, notice));
    parts.peers.onAnnounced((peer) => {
      this.connectionCount += 1;
      for (const entry of this.entries.values()) parts.peers.notify(peer, noticeOf(entry));
    });
  }

  /** The writes of all nodes that have a place, and have not ended. */
  open(): readonly Entry[] {
    return [...this.entries.values()];
  }

  /** The id must be passed to `end` afterwards. */
  newId(): string {
    this.lastNumber = this.after(this.lastNumber);
    const id = `${this.parts.nodeId} ${this.lastNumber}`;
    this.ownIds.add(id);
    return id;
  }

  /** @throws ReplicaError if no leader gives it a place */
  async place(id: string, layers: Layers): Promise<Entry> {
    const { nodeId, peers, leaderId, readBarrier } = this.parts;
    for (let count = 0; count < MAX_OFFERS && this.ownIds.has(id); count += 1) {
      const leader = leaderId();
      // A leader of Latchkey 1.0 places nothing, and checks none of its own writes either.
      const isOld = leader !== null && peers.of(leader) !== null && !peers.of(leader)?.supportedClusterVersion;
      if (leader === nodeId || isOld) this.issue(id, layers);
      else if (leader !== null) peers.notify(leader, { writeOffered: { id, layers: encoded(layers) } });
      // The leader's response follows its notices.
      if (leader !== nodeId) await readBarrier();
      const entry = this.entries.get(id);
      if (entry === undefined) continue;
      // For a later leader, which this one may not have reached.
      if (leader !== nodeId) this.tellPeers(() => noticeOf(entry));
      return entry;
    }
    throw new ReplicaError('NO_LEADER', 'safe', 'no leader has ordered the write; request not executed');
  }

  accept(id: string): void {
    this.receive(this.parts.nodeId, { writeAccepted: id });
  }

  /** The write is stored, or has failed. */
  end(id: string): void {
    if (this.ownIds.delete(id)) this.receive(this.parts.nodeId, { writeEnded: id });
  }

  /** The time keeps the numbers of a restarted node above its earlier ones. */
  private after(last: number): number {
    return Math.max(last + 1, Math.floor(this.parts.clock.wallTimeMs()));
  }

  private issue(id: string, layers: Layers): void {
    const entry = this.entries.get(id) ?? this.add(id, this.after(this.lastTicket), layers);
    if (entry !== null) this.tellPeers(() => noticeOf(entry));
  }

  private tellPeers(build: () => Notice): void {
    let notice: Notice | undefined;
    for (const peer of this.parts.connectedPeers()) this.parts.peers.notify(peer, (notice ??= build()));
  }

  private add(id: string, ticket: number, layers: Layers): Entry | null {
    if (this.endedIds.has(id)) return null;
    const entry: Entry = { id, ticket, layers, decision: Promise.withResolvers(), state: 'undecided' };
    this.lastTicket = Math.max(this.lastTicket, ticket);
    this.entries.set(id, entry);
    this.keep(id);
    this.placed.tell(entry);
    return entry;
  }

  /** Plans the renewal of an own write, or the expiry of another node's. */
  private keep(id: string): void {
    const { nodeId, clock } = this.parts;
    this.timers.get(id)?.cancel();
    const timer = this.ownIds.has(id)
      ? clock.setTimer(RENEWAL_INTERVAL_MS, () => this.receive(nodeId, { writeRenewed: id }))
      : clock.setTimer(MAX_REMOTE_MS, () => this.drop(id));
    this.timers.set(id, timer);
  }

  private drop(id: string): void {
    this.timers.get(id)?.cancel();
    this.timers.delete(id);
    this.entries.delete(id);
  }

  private receive(from: NodeId, notice: Notice): void {
    const { nodeId, leaderId } = this.parts;
    const { writeOffered: offered, writePlaced: placed, writeRenewed, writeAccepted, writeEnded } = notice;
    if (offered !== undefined && leaderId() === nodeId) this.issue(offered.id, decoded(offered.layers));
    const id = placed?.id ?? writeRenewed ?? writeAccepted ?? writeEnded;
    if (id === undefined || this.endedIds.has(id)) return;
    const known = this.entries.get(id);
    const entry = known ?? (placed && this.add(id, placed.ticket, decoded(placed.layers)));
    const isDecided = entry?.state === 'undecided' && (writeAccepted ?? writeEnded) !== undefined;
    if (isDecided) {
      entry.state = writeAccepted === undefined ? 'refused' : 'accepted';
      entry.decision.resolve();
    }
    if (writeEnded !== undefined) this.forget(id);
    if (known !== undefined && writeRenewed !== undefined) this.keep(id);
    // Passed on only once, because two nodes may both take themselves for the leader.
    const isRenewed = writeRenewed?.startsWith(`${from} `) === true;
    const isNews = entry !== known || isRenewed || isDecided || writeEnded !== undefined;
    if (isNews && (from === nodeId || leaderId() === nodeId)) this.tellPeers(() => notice);
  }

  private forget(id: string): void {
    this.drop(id);
    this.endedIds.add(id);
    for (const oldest of this.endedIds) {
      if (this.endedIds.size <= MAX_ENDED_IDS) break;
      this.endedIds.delete(oldest);
    }
  }
}

const noticeOf = ({ id, ticket, layers, state }: Entry): Notice => ({
  writePlaced: { id, ticket, layers: encoded(layers) },
  ...(state === 'accepted' && { writeAccepted: id }),
});

const encoded = (layers: Layers): Sent =>
  Array.from(layers, ([prefix, values]) => [
    prefix,
    Array.from(values, ([name, value]) => [name, value && Buffer.from(value).toString('base64')]),
  ]);

const decoded = (layers: Sent): Layers =>
  new Map(
    layers.map(([prefix, values]) => [
      prefix,
      new Map(values.map(([name, text]) => [name, text === null ? null : Buffer.from(text, 'base64')])),
    ]),
  );
