import { MAX_WRITE_WAIT_MS } from '@latchkey/contracts';
import type { NodeId } from '@latchkey/raft';
import type { Clock } from '@latchkey/replica';
import { namesOf, type Reader } from '@latchkey/state-machine';
import type { PeerVersions } from '../../cluster/upgrade/peer-versions.js';
import type { Layers } from './intended-writes.js';

/** How long a write waits for a peer to confirm that it knows of it. */
const CONFIRMATION_MS = 200;
/** How long another node's write counts. The notice of its end may be lost. */
const MAX_REMOTE_MS = 2 * MAX_WRITE_WAIT_MS;

/** One write's knowledge of the others, while it is checked. */
export type Turn = {
  /** The write, laid over the earlier ones that readers may not have yet. */
  readonly withOthers: () => Layers;
  /**
   * Takes the write's place among those of all nodes, and gives the objection to it, or null.
   * @param ask is called if the earlier writes are not those of the last `withOthers`
   */
  readonly decide: <Objection>(ask: (layers: Layers) => Promise<Objection | null>) => Promise<Objection | null>;
};

type Parts = {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly peers: Pick<PeerVersions, 'notify' | 'onNotice'>;
  readonly connectedPeers: () => readonly NodeId[];
  readonly readBarrier: () => Promise<unknown>;
};
/** A write that has taken its place. Tickets are Lamport timestamps, so all nodes order the writes alike. */
type Entry = {
  readonly from: NodeId;
  readonly ticket: number;
  readonly layers: Layers;
  readonly decision: PromiseWithResolvers<void>;
  state: 'undecided' | 'accepted' | 'refused';
};
type Proposal = { readonly entries: Entry[]; readonly listeners: ((other: Entry) => void)[] };
/** Values are in base64. */
type Sent = readonly (readonly [prefix: string, values: readonly (readonly [string, string | null])[]])[];
/** Each number is a ticket. */
type Notice = {
  readonly writeEntered?: { readonly ticket: number; readonly layers: Sent };
  readonly writeKnown?: number;
  readonly writeAccepted?: number;
  readonly writeEnded?: number;
};

/**
 * Two writes that a reader accepts one by one may be invalid together, as a higher minimum and a lower maximum are. So
 * writes are ordered, and each is checked on top of the earlier ones. A later one never delays it, so none starves.
 */
export class ConcurrentWrites {
  private readonly proposals = new Map<object, Proposal>();
  /** Of all nodes, by node and ticket. */
  private readonly entries = new Map<string, Entry>();
  private readonly unconfirmed = new Map<number, (peer: NodeId) => void>();
  private lastTicket = 0;

  constructor(private readonly parts: Parts) {
    parts.peers.onNotice(({ from, notice }) => this.receive(from, notice));
  }

  /**
   * @param proposal identifies some writes, and must be passed to `ended` afterwards
   * @param views the readers of the write's namespaces
   */
  turnOf(proposal: object, own: Layers, views: readonly Reader[]): Turn {
    const touched = views.filter((view) => touches(own, view));
    const matters = ({ layers }: Entry): boolean =>
      !replaces(own, layers) && touched.some((view) => touches(layers, view));
    const others = [...this.entries.values()].filter(matters);
    const { entries = [], listeners = [] } = this.proposals.get(proposal) ?? {};
    this.proposals.set(proposal, { entries, listeners });
    listeners.push((other) => matters(other) && others.push(other));
    let asked: readonly Entry[] = [];
    let isEarlier = ({ state }: Entry): boolean => state === 'accepted';
    const earlier = (): readonly Entry[] => others.filter(isEarlier).sort(byPlace);
    const withOthers = (): Layers =>
      (asked = earlier()).length === 0 ? own : merged([...asked.map(({ layers }) => layers), own]);
    const decide: Turn['decide'] = async (ask) => {
      if (touched.length === 0) return null;
      // The time keeps the tickets of a restarted node above its earlier ones.
      const ticket = Math.max(this.lastTicket + 1, Math.floor(this.parts.clock.wallTimeMs()));
      const entry = this.add(this.parts.nodeId, ticket, own);
      entries.push(entry);
      await this.announce(entry);
      // One with a higher ticket has been accepted only if it did not hear of this one in time.
      const accepted = new Set(earlier());
      isEarlier = (each) => accepted.has(each) || (each.state !== 'refused' && byPlace(each, entry) < 0);
      let objection: Awaited<ReturnType<typeof ask>> = null;
      const deadlineMs = this.parts.clock.nowMs() + MAX_WRITE_WAIT_MS;
      for (;;) {
        const now = earlier();
        if (now.length === asked.length && now.every((each, at) => each === asked[at])) break;
        objection = await ask(withOthers());
        // The answer holds only if none of them is refused.
        await this.within(deadlineMs, Promise.all(asked.map(({ decision }) => decision.promise)));
      }
      this.tell(objection === null ? { writeAccepted: ticket } : { writeEnded: ticket });
      return objection;
    };
    return { withOthers, decide };
  }

  /** The proposal is stored, or has failed. */
  ended(proposal: object): void {
    for (const { ticket, state } of this.proposals.get(proposal)?.entries ?? [])
      if (state !== 'refused') this.tell({ writeEnded: ticket });
    this.proposals.delete(proposal);
  }

  /** A peer's confirmation follows its own notices. So afterwards, this node knows every write with a lower ticket. */
  private async announce({ ticket, layers: own }: Entry): Promise<void> {
    const { clock, peers, connectedPeers } = this.parts;
    const waiting = new Set(connectedPeers());
    if (waiting.size === 0) return;
    const layers: Sent = Array.from(own, ([prefix, values]) => [
      prefix,
      Array.from(values, ([name, value]) => [name, value && Buffer.from(value).toString('base64')]),
    ]);
    const { promise, resolve } = Promise.withResolvers<void>();
    this.unconfirmed.set(ticket, (peer) => waiting.delete(peer) && waiting.size === 0 && resolve());
    for (const peer of waiting) peers.notify(peer, { writeEntered: { ticket, layers } });
    await this.within(clock.nowMs() + CONFIRMATION_MS, promise);
    this.unconfirmed.delete(ticket);
    // A slow peer must not stop writes. But they need the leader anyway, and its response follows its notices too.
    if (waiting.size > 0) await this.parts.readBarrier();
  }

  private async within(deadlineMs: number, work: Promise<unknown>): Promise<void> {
    const { clock } = this.parts;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = clock.setTimer(Math.max(0, deadlineMs - clock.nowMs()), resolve);
    await Promise.race([work, promise]);
    timer.cancel();
  }

  /** Tells all nodes, this one included. */
  private tell(notice: Notice): void {
    const { nodeId, peers, connectedPeers } = this.parts;
    this.receive(nodeId, notice);
    for (const peer of connectedPeers()) peers.notify(peer, notice);
  }

  private add(from: NodeId, ticket: number, layers: Layers): Entry {
    const entry: Entry = { from, ticket, layers, decision: Promise.withResolvers(), state: 'undecided' };
    this.lastTicket = Math.max(this.lastTicket, ticket);
    this.entries.set(`${from} ${ticket}`, entry);
    for (const { listeners } of this.proposals.values()) for (const listener of listeners) listener(entry);
    return entry;
  }

  private receive(from: NodeId, { writeEntered, writeKnown, writeAccepted, writeEnded }: Notice): void {
    if (writeKnown !== undefined) this.unconfirmed.get(writeKnown)?.(from);
    const entry = this.entries.get(`${from} ${writeAccepted ?? writeEnded}`);
    if (entry?.state === 'undecided') entry.state = writeAccepted === undefined ? 'refused' : 'accepted';
    entry?.decision.resolve();
    if (writeEnded !== undefined) this.entries.delete(`${from} ${writeEnded}`);
    if (writeEntered === undefined) return;
    const { ticket, layers } = writeEntered;
    const decoded = (values: Sent[number][1]): ReadonlyMap<string, Uint8Array | null> =>
      new Map(values.map(([name, text]) => [name, text === null ? null : Buffer.from(text, 'base64')]));
    this.add(from, ticket, new Map(layers.map(([prefix, values]) => [prefix, decoded(values)])));
    this.parts.peers.notify(from, { writeKnown: ticket });
    this.parts.clock.setTimer(MAX_REMOTE_MS, () => this.entries.delete(`${from} ${ticket}`));
  }
}

const byPlace = (one: Entry, other: Entry): number => one.ticket - other.ticket || (one.from < other.from ? -1 : 1);

const touches = (layers: Layers, view: Reader): boolean =>
  [...layers].some(([prefix, values]) => view.prefixes.includes(prefix) && namesOf(values).touches(view));

const replaces = (own: Layers, other: Layers): boolean =>
  [...other].every(([prefix, values]) => [...values.keys()].every((name) => own.get(prefix)?.has(name) === true));

function merged(all: readonly Layers[]): Layers {
  const layers = new Map<string, ReadonlyMap<string, Uint8Array | null>>();
  for (const [prefix, values] of all.flatMap((each) => [...each]))
    layers.set(prefix, new Map([...(layers.get(prefix) ?? []), ...values]));
  return layers;
}
