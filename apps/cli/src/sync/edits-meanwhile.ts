// A sync with roll-outs takes minutes. The node refuses to overwrite a hand edit that is made meanwhile, but it does
// not know that a step would hide one in an earlier layer.
import type { Latchkey, Rollout } from '@latchkey/sdk';
import { overlap } from '../effects/effects.js';
import type { FolderPlan } from './folder-plan.js';
import type { Step } from './write-order.js';

export type WrittenStep = { readonly namespace: string; readonly revision: number; readonly keys: readonly string[] };

/** Looks for writes since the plan that one step would override from a later layer. */
export class EditsMeanwhile {
  /** The revision at which each earlier layer was planned. */
  readonly #layers: ReadonlyMap<string, number>;
  readonly #keys: readonly string[];

  constructor(
    private readonly latchkey: Latchkey,
    { stacks, files }: FolderPlan,
    private readonly step: Step,
    private readonly written: readonly WrittenStep[],
  ) {
    this.#keys = step.changes.flatMap(({ key, type }) => (type === 'removed' ? [] : key));
    const earlier = stacks.flatMap((layers) => layers.slice(0, Math.max(0, layers.indexOf(step.namespace))));
    const planned = files.filter(({ file }) => this.#keys.length > 0 && earlier.includes(file.namespace));
    this.#layers = new Map(planned.map(({ file, revision }) => [file.namespace, revision]));
  }

  /** Describes the first such write; null if there is none. */
  async find(): Promise<string | null> {
    for (const [namespace, plannedAt] of this.#layers) {
      const own = this.written.flatMap((each) => (each.namespace === namespace ? each.revision : []));
      for (const [index, fromRevision] of [plannedAt, ...own].entries()) {
        const next = own[index];
        const range = { fromRevision, ...(next !== undefined && { toRevision: next - 1 }) };
        const { changes } = await this.latchkey.config(namespace).diff(range);
        const edit = changes.find(({ key }) => this.#keys.some((each) => overlap(each, key)));
        if (edit !== undefined)
          return `${namespace}/${edit.key} was changed during this sync, and the change of ${this.step.namespace} overrides it`;
      }
    }
    return null;
  }

  /** Aborts the step's roll-out as soon as there is such a write, until `signal` aborts. */
  async guard(rollout: Rollout, signal: AbortSignal): Promise<void> {
    const watch = async ([namespace, plannedAt]: readonly [string, number]): Promise<void> => {
      for await (const { key } of this.latchkey.config(namespace).watch('', { fromRevision: plannedAt + 1, signal })) {
        const reason = this.#keys.some((each) => overlap(each, key)) ? await this.find() : null;
        if (reason !== null) return void (await rollout.abort(reason));
      }
    };
    // The roll-out may have ended first, or the cluster be away. The caller asks `find` again after a promotion.
    await Promise.allSettled(Array.from(this.#layers, watch));
  }
}
