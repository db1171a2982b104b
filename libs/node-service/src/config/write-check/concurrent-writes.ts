import { namesOf, type Reader } from '@latchkey/state-machine';
import type { Layers } from './intended-writes.js';

/** One write's knowledge of the others, while it is checked. */
export type Turn = {
  /** Whether another write to its readers has passed since `withOthers` was last called. */
  readonly isOvertaken: () => boolean;
  /** The write, laid over those that have passed but may not be stored yet. */
  readonly withOthers: () => Layers;
  readonly pass: () => void;
};

type Proposal = { readonly passed: Layers[]; readonly listeners: ((other: Layers) => void)[] };

/** Two writes that a reader accepts one by one may be invalid together, as a higher minimum and a lower maximum are. */
export class ConcurrentWrites {
  private readonly proposals = new Map<object, Proposal>();

  /** @param proposal identifies some writes until `ended` */
  started(proposal: object): void {
    this.proposals.set(proposal, { passed: [], listeners: [] });
  }

  /** @param views the readers of the write's namespaces */
  turnOf(proposal: object, own: Layers, views: readonly Reader[]): Turn {
    const touched = views.filter((view) => touches(own, view));
    const matters = (other: Layers): boolean => !replaces(own, other) && touched.some((view) => touches(other, view));
    let isOvertaken = false;
    this.proposals.get(proposal)?.listeners.push((other) => (isOvertaken ||= matters(other)));
    return {
      isOvertaken: () => isOvertaken,
      withOthers: () => {
        isOvertaken = false;
        const others = [...this.proposals.values()].flatMap(({ passed }) => passed).filter(matters);
        return others.length === 0 ? own : merged([...others, own]);
      },
      pass: () => {
        this.proposals.get(proposal)?.passed.push(own);
        for (const { listeners } of this.proposals.values()) for (const listener of listeners) listener(own);
      },
    };
  }

  /** The proposal is stored, or has failed. */
  ended(proposal: object): void {
    this.proposals.delete(proposal);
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
