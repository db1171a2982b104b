import { MAX_WRITE_WAIT_MS } from '@latchkey/contracts';
import { ReplicaError, type Clock, type ProposeOptions } from '@latchkey/replica';
import { namesOf, type Reader } from '@latchkey/state-machine';
import { tooManyChecks } from './check-queue.js';
import type { Layers } from './intended-writes.js';
import { unordered, type Entry, type WriteOrder } from './write-order.js';

/** In base64, a question must fit into a message between nodes. A reader that does not get it would count as silent. */
const MAX_QUESTION_BYTES = 2.5 * 1024 * 1024;
const BYTES_PER_KEY = 16;

/** One write's knowledge of the others, while it is checked. */
export type Turn = {
  /**
   * The write, laid over this node's earlier ones that readers may not have yet. Those of other nodes may be stored after it, so
   * it must be valid without them too.
   * @throws WireError if they are too large together
   */
  readonly withOthers: () => Layers;
  /**
   * Takes the write's place among those of all nodes, and gives the objection to it, or null.
   * @param ask is called if the earlier writes are not those of the last `withOthers`
   */
  readonly decide: <Objection>(ask: (layers: Layers) => Promise<Objection | null>) => Promise<Objection | null>;
};

type Proposal = {
  readonly ids: string[];
  readonly listeners: ((other: Entry) => void)[];
  readonly isCurrent: () => boolean;
};

const byPlace = (one: Entry, other: Entry): number => one.ticket - other.ticket;

/**
 * Two writes that a reader accepts one by one may be invalid together, as a higher minimum and a lower maximum are. So
 * writes are ordered, and each is checked on top of the earlier ones. A later one never delays it, so none starves.
 */
export class ConcurrentWrites {
  private readonly proposals = new Map<object, Proposal>();

  constructor(
    private readonly order: WriteOrder,
    private readonly clock: Clock,
  ) {
    order.onPlaced((entry) => {
      for (const { listeners } of this.proposals.values()) for (const listener of listeners) listener(entry);
    });
  }

  /**
   * @param proposal identifies some writes, and must be passed to `ended` afterwards
   * @param views the readers of the write's namespaces
   */
  turnOf(proposal: object, own: Layers, views: readonly Reader[]): Turn {
    const touched = views.filter((view) => touches(own, view));
    const matters = ({ layers }: Entry): boolean =>
      !replaces(own, layers) && touched.some((view) => touches(layers, view));
    const { order, clock } = this;
    const others = order.open().filter(matters);
    const { missCount } = order;
    const begun = (): Proposal => ({ ids: [], listeners: [], isCurrent: order.tenure() });
    const { ids, listeners, isCurrent } = this.proposals.getOrInsertComputed(proposal, begun);
    listeners.push((other) => matters(other) && others.push(other));
    let asked: readonly Entry[] = [];
    let isEarlier = (each: Entry): boolean => each.state === 'accepted' && order.isOwn(each);
    const earlier = (): readonly Entry[] => others.filter(isEarlier).sort(byPlace);
    const withOthers = (): Layers =>
      (asked = earlier()).length === 0 ? own : merged([...asked.map(({ layers }) => layers), own]);
    const decide: Turn['decide'] = async (ask) => {
      if (touched.length === 0 || !this.proposals.has(proposal)) return null;
      const id = order.newId();
      ids.push(id);
      const entry = await order.place(id, own);
      // One with a higher ticket has been accepted only if it did not wait for this one.
      const accepted = new Set(others.filter(({ state }) => state === 'accepted'));
      isEarlier = (each) => accepted.has(each) || (each.state !== 'refused' && byPlace(each, entry) < 0);
      let objection: Awaited<ReturnType<typeof ask>> = null;
      const deadlineMs = clock.nowMs() + MAX_WRITE_WAIT_MS;
      for (let mayHaveMissed = order.missCount !== missCount; ; mayHaveMissed = false) {
        if (!isCurrent()) throw unordered();
        const now = earlier();
        if (!mayHaveMissed && now.length === asked.length && now.every((each, at) => each === asked[at])) break;
        objection = await ask(withOthers());
        // The answer holds only if none of them is refused.
        await this.within(deadlineMs, Promise.all(asked.map(({ decision }) => decision.promise)));
      }
      if (objection === null) order.accept(id);
      else order.end(id);
      return objection;
    };
    return { withOthers, decide };
  }

  /** Keeps the proposal from every leader but the one that has placed its writes. */
  optionsOf(proposal: object): ProposeOptions {
    const { ids = [], isCurrent } = this.proposals.get(proposal) ?? {};
    return ids.length === 0 ? {} : { isCurrent };
  }

  /** The proposal is stored, or has failed. Returns whether it has failed only because its check is outdated. */
  ended(proposal: object, failure?: unknown): boolean {
    const { ids = [], isCurrent } = this.proposals.get(proposal) ?? {};
    const code = failure instanceof ReplicaError ? failure.code : null;
    this.proposals.delete(proposal);
    for (const id of ids)
      if (code === 'OUTCOME_UNKNOWN') this.order.abandon(id);
      else this.order.end(id);
    return code === 'NO_LEADER' && isCurrent?.() === false;
  }

  private async within(deadlineMs: number, work: Promise<unknown>): Promise<void> {
    const { clock } = this;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = clock.setTimer(Math.max(0, deadlineMs - clock.nowMs()), resolve);
    await Promise.race([work, promise]);
    timer.cancel();
  }
}

const touches = (layers: Layers, view: Reader): boolean =>
  [...layers].some(([prefix, values]) => view.prefixes.includes(prefix) && namesOf(values).touches(view));

const replaces = (own: Layers, other: Layers): boolean =>
  [...other].every(([prefix, values]) => [...values.keys()].every((name) => own.get(prefix)?.has(name) === true));

function merged(all: readonly Layers[]): Layers {
  let byteCount = 0;
  const layers = new Map<string, Map<string, Uint8Array | null>>();
  for (const [prefix, values] of all.flatMap((each) => [...each])) {
    const layer = layers.getOrInsertComputed(prefix, () => new Map());
    for (const [name, value] of values) layer.set(name, value);
  }
  for (const [prefix, layer] of layers)
    for (const [name, value] of layer) byteCount += BYTES_PER_KEY + prefix.length + name.length + (value?.length ?? 0);
  if (byteCount > MAX_QUESTION_BYTES) throw tooManyChecks();
  return layers;
}
