// A sync with roll-outs takes minutes. The cluster protects a hand edit from the step that is running, but it does not
// know that a later step would hide the edit.
import type { Latchkey } from '@latchkey/sdk';
import { overlap } from '../../effects/effects.js';
import type { FolderPlan } from '../plan/folder-plan.js';
import type { Step } from '../plan/write-order.js';
import type { Written } from './run-sync.js';

/** Looks for writes since the plan that one step would override from a later layer. */
export class EditsMeanwhile {
  /** The revision at which each earlier layer was planned. */
  readonly #layers: ReadonlyMap<string, number>;
  readonly #keys: readonly string[];

  constructor(
    private readonly latchkey: Latchkey,
    { stacks, files }: FolderPlan,
    private readonly step: Step,
    private readonly written: readonly Written[],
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
}
