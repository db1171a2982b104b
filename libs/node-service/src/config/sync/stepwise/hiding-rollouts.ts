import { keysAbove } from '@latchkey/config/jobs';
import {
  CONFIG_PREFIX,
  isSyncComment,
  type ApplyResult,
  type Key,
  type RunningRollout,
  type StateReader,
} from '@latchkey/state-machine';
import { hasRecords, syncOf } from '../bases.js';

type Candidate = RunningRollout['candidate'];

const FOLDERS = new WeakMap<Candidate, ReadonlySet<string>>();

/**
 * Finds the roll-outs of syncs that would override a hand edit which is made in an earlier layer while they run. The
 * leader aborts them, because their job may have been cancelled. Every node follows this, so a new leader knows too.
 */
export class HidingRollouts {
  readonly #reasons = new Map<number, string>();

  constructor(private readonly reader: StateReader) {}

  /** Why the roll-out must not go on, as UTF-8 bytes. */
  reasonOf(id: number): string | undefined {
    return this.#reasons.get(id);
  }

  applied({ revisions }: ApplyResult): void {
    if (this.reader.rollouts.running.size === 0) return;
    const running = [...this.reader.rollouts.running.values()].filter(({ rollout }) => syncOf(this.reader, rollout));
    for (const id of this.#reasons.keys())
      if (!running.some(({ rollout }) => rollout.id === id)) this.#reasons.delete(id);
    for (const { events, revision } of running.length === 0 ? [] : revisions) {
      for (const event of events) {
        const key = event.type === 'put' ? event.record.key : event.key;
        if (!key.startsWith(CONFIG_PREFIX)) continue;
        for (const each of running) this.#check(each, key, revision);
      }
    }
  }

  #check({ rollout, candidate }: RunningRollout, key: Key, revision: number): void {
    const layer = key.slice(0, key.indexOf('/', CONFIG_PREFIX.length) + 1);
    if (this.#reasons.has(rollout.id) || layer === rollout.prefix || !overrides(candidate, key.slice(layer.length)))
      return;
    const isSynced = hasRecords(this.reader)
      ? this.reader.syncRecords.get(layer)?.head.revision === revision
      : isSyncComment(this.reader.configHistory.versions(key).at(-1)?.comment ?? '');
    if (isSynced) return;
    for (const readers of this.reader.readers.byView(rollout.prefix)) {
      const [{ prefixes = [] } = {}] = readers.values();
      if (!prefixes.slice(0, prefixes.indexOf(rollout.prefix)).includes(layer)) continue;
      const edited = key.slice(CONFIG_PREFIX.length);
      return void this.#reasons.set(rollout.id, `${edited} was changed by hand, and this roll-out would hide that`);
    }
  }
}

/** Whether the candidate sets this key, or one above or below it. */
function overrides(candidate: Candidate, name: string): boolean {
  const folders =
    FOLDERS.get(candidate) ?? new Set([...candidate].flatMap(([key, value]) => (value === null ? [] : keysAbove(key))));
  FOLDERS.set(candidate, folders);
  return folders.has(name) || [name, ...keysAbove(name)].some((key) => (candidate.get(key) ?? null) !== null);
}
