import { MAX_WRITE_WAIT_MS } from '@latchkey/contracts';
import type { NodeId } from '@latchkey/raft';
import type { Clock } from '@latchkey/replica';
import { namesOf, type Reader } from '@latchkey/state-machine';
import type { PeerVersions } from '../../cluster/upgrade/peer-versions.js';
import type { Layers } from './intended-writes.js';

/** How long a write waits for a peer to confirm that it knows of it. */
const CONFIRMATION_MS = 200;

/** One write's knowledge of the others, while it is checked. */
export type Turn = {
  /** Whether another write to its readers has passed since `withOthers` was last called. */
  readonly isOvertaken: () => boolean;
  /** The write, laid over those that have passed but that readers may not have yet. */
  readonly withOthers: () => Layers;
  /** Tells all nodes. True if a write through another has passed at the same time, and this one must ask again. */
  readonly pass: () => Promise<boolean>;
};

type Parts = {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly peers: Pick<PeerVersions, 'notify' | 'onNotice'>;
  readonly connectedPeers: () => readonly NodeId[];
};
type Passed = { readonly from: NodeId; readonly layers: Layers };
type Proposal = { readonly ids: number[]; readonly listeners: ((other: Passed) => void)[] };
/** Values are in base64. */
type Sent = readonly (readonly [prefix: string, values: readonly (readonly [string, string | null])[]])[];
type Notice = {
  readonly writePassed?: { readonly id: number; readonly layers: Sent };
  readonly writeKnown?: number;
  readonly writeEnded?: number;
};

/** Two writes that a reader accepts one by one may be invalid together, as a higher minimum and a lower maximum are. */
export class ConcurrentWrites {
  private readonly proposals = new Map<object, Proposal>();
  /** Of all nodes, by node and id. */
  private readonly passed = new Map<string, Passed>();
  private readonly unconfirmed = new Map<number, (peer: NodeId) => void>();
  private lastId = 0;

  constructor(private readonly parts: Parts) {
    parts.peers.onNotice(({ from, notice }) => this.receive(from, notice));
  }

  /** @param proposal identifies some writes until `ended` */
  started(proposal: object): void {
    this.proposals.set(proposal, { ids: [], listeners: [] });
  }

  /** @param views the readers of the write's namespaces */
  turnOf(proposal: object, own: Layers, views: readonly Reader[]): Turn {
    const touched = views.filter((view) => touches(own, view));
    const matters = ({ layers }: Passed): boolean =>
      !replaces(own, layers) && touched.some((view) => touches(layers, view));
    const others = [...this.passed.values()].filter(matters);
    let askedCount = others.length;
    this.proposals.get(proposal)?.listeners.push((other) => matters(other) && others.push(other));
    return {
      isOvertaken: () => others.length > askedCount,
      withOthers: () =>
        (askedCount = others.length) === 0 ? own : merged([...others.map(({ layers }) => layers), own]),
      pass: async () => {
        if (touched.length > 0) await this.announce(proposal, own);
        // If two notices cross, each node has the other's before its confirmation. Only one of them gives way.
        return others.slice(askedCount).some(({ from }) => from < this.parts.nodeId);
      },
    };
  }

  /** The proposal is stored, or has failed. */
  ended(proposal: object): void {
    const { nodeId, peers, connectedPeers } = this.parts;
    for (const id of this.proposals.get(proposal)?.ids ?? []) {
      this.passed.delete(`${nodeId} ${id}`);
      for (const peer of connectedPeers()) peers.notify(peer, { writeEnded: id });
    }
    this.proposals.delete(proposal);
  }

  private async announce(proposal: object, own: Layers): Promise<void> {
    const { nodeId, clock, peers, connectedPeers } = this.parts;
    const [id, waiting] = [(this.lastId += 1), new Set(connectedPeers())];
    this.proposals.get(proposal)?.ids.push(id);
    this.add(id, { from: nodeId, layers: own });
    if (waiting.size === 0) return;
    const layers: Sent = Array.from(own, ([prefix, values]) => [
      prefix,
      Array.from(values, ([name, value]) => [name, value && Buffer.from(value).toString('base64')]),
    ]);
    await new Promise<void>((resolve) => {
      const timer = clock.setTimer(CONFIRMATION_MS, resolve);
      this.unconfirmed.set(id, (peer) => {
        if (!waiting.delete(peer) || waiting.size > 0) return;
        timer.cancel();
        resolve();
      });
      for (const peer of waiting) peers.notify(peer, { writePassed: { id, layers } });
    });
    this.unconfirmed.delete(id);
  }

  private add(id: number, write: Passed): void {
    this.passed.set(`${write.from} ${id}`, write);
    for (const { listeners } of this.proposals.values()) for (const listener of listeners) listener(write);
  }

  private receive(from: NodeId, { writePassed, writeKnown, writeEnded }: Notice): void {
    if (writeKnown !== undefined) this.unconfirmed.get(writeKnown)?.(from);
    if (writeEnded !== undefined) this.passed.delete(`${from} ${writeEnded}`);
    if (writePassed === undefined) return;
    const { id, layers } = writePassed;
    const decoded = (values: Sent[number][1]): ReadonlyMap<string, Uint8Array | null> =>
      new Map(values.map(([name, text]) => [name, text === null ? null : Buffer.from(text, 'base64')]));
    this.add(id, { from, layers: new Map(layers.map(([prefix, values]) => [prefix, decoded(values)])) });
    this.parts.peers.notify(from, { writeKnown: id });
    // The notice of its end may be lost.
    this.parts.clock.setTimer(MAX_WRITE_WAIT_MS, () => this.passed.delete(`${from} ${id}`));
  }
}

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
