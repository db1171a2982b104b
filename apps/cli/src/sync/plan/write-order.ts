// A change is atomic within one namespace only. This orders the namespaces so that no service sees a third value in between.
import { keysAbove } from '@latchkey/config/rules';
import type { ConfigDifference } from '@latchkey/sdk';
import type { Changes, Stack } from '../../effects/fleet.js';

/** One atomic change. `isWhole`: it has all changes of its file. */
export type Step = {
  readonly namespace: string;
  readonly changes: readonly ConfigDifference[];
  readonly isWhole: boolean;
};

export function changesOf(steps: readonly Step[]): Changes {
  const all = new Map<string, readonly ConfigDifference[]>();
  for (const { namespace, changes } of steps) all.set(namespace, [...(all.get(namespace) ?? []), ...changes]);
  return all;
}

type Write = { readonly namespace: string; readonly change: ConfigDifference };

const RANKS = { added: 0, changed: 1, removed: 2 };

/**
 * Where two layers write the same key, additions come first and deletions last. Additions start at the layer that wins, and deletions end
 * there. So the value that a service sees changes once at most.
 */
export class WriteOrder {
  readonly #pending: Map<string, readonly ConfigDifference[]>;
  readonly #earlier = new Map<ConfigDifference, ConfigDifference[]>();
  readonly #done = new Set<ConfigDifference>();

  constructor(
    private readonly all: Changes,
    private readonly stacks: readonly Stack[],
  ) {
    this.#pending = new Map([...all].filter(([, changes]) => changes.length > 0));
    const writes = [...all].flatMap(([namespace, changes]) => changes.map((change) => ({ namespace, change })));
    const byKey = new Map<string, Write[]>();
    for (const write of writes)
      if (byKey.get(write.change.key)?.push(write) === undefined) byKey.set(write.change.key, [write]);
    for (const write of writes)
      for (const key of [write.change.key, ...keysAbove(write.change.key)])
        for (const other of byKey.get(key) ?? []) {
          this.#order(write, other);
          this.#order(other, write);
        }
  }

  /** The steps that may come next. A file is split only if no whole one may. Empty when all are done. */
  next(): readonly Step[] {
    const isReady = (change: ConfigDifference): boolean =>
      (this.#earlier.get(change) ?? []).every((each) => this.#done.has(each));
    const pending = Array.from(this.#pending, ([namespace, changes]) => this.#stepOf(namespace, changes));
    const whole = pending.filter(({ changes }) => changes.every(isReady));
    const parts = pending
      .map(({ namespace, changes }) => this.#stepOf(namespace, changes.filter(isReady)))
      .filter(({ changes }) => changes.length > 0);
    // Services that have the same layers in opposite orders can leave no order that suits all.
    return [whole, parts, pending].find((steps) => steps.length > 0) ?? [];
  }

  finish({ namespace, changes }: Step): void {
    for (const change of changes) this.#done.add(change);
    const left = this.#pending.get(namespace)?.filter((change) => !this.#done.has(change)) ?? [];
    if (left.length === 0) this.#pending.delete(namespace);
    else this.#pending.set(namespace, left);
  }

  #stepOf(namespace: string, changes: readonly ConfigDifference[]): Step {
    return { namespace, changes, isWhole: changes.length === this.all.get(namespace)?.length };
  }

  #order(first: Write, second: Write): void {
    if (first.namespace === second.namespace || !this.#precedes(first, second)) return;
    if (this.#earlier.get(second.change)?.push(first.change) === undefined)
      this.#earlier.set(second.change, [first.change]);
  }

  #precedes(first: Write, second: Write): boolean {
    const [ofFirst, ofSecond] = [first, second].map(({ namespace }) =>
      this.stacks.filter(({ namespaces }) => namespaces.includes(namespace)),
    );
    const shared = ofFirst?.find((stack) => ofSecond?.includes(stack))?.namespaces;
    // A namespace without a live object may still be a layer, as for `config exec`.
    if (shared === undefined && ofFirst?.length !== 0 && ofSecond?.length !== 0) return false;
    const { type } = first.change;
    if (type !== second.change.type) return RANKS[type] < RANKS[second.change.type];
    if (shared === undefined || type === 'changed') return false;
    return shared.indexOf(first.namespace) > shared.indexOf(second.namespace) === (type === 'added');
  }
}
