import { keysAbove } from '@latchkey/config/jobs';
import {
  CONFIG_PREFIX,
  namesOf,
  type ApplyResult,
  type Key,
  type RunningRollout,
  type StateReader,
} from '@latchkey/state-machine';
import { parsed, type Value } from '../settings/json-values.js';

type Candidate = RunningRollout['candidate'];
type Edit = { readonly layer: string; readonly name: string; readonly value: Value };

const FOLDERS = new WeakMap<Candidate, ReadonlySet<string>>();

/**
 * Finds the roll-outs of syncs that would hide or undo a hand edit which is made in any layer while they run. The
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
    const running = [...this.reader.rollouts.running.values()].filter(({ rollout }) => rollout.sync);
    for (const id of this.#reasons.keys())
      if (!running.some(({ rollout }) => rollout.id === id)) this.#reasons.delete(id);
    for (const { events, revision } of running.length === 0 ? [] : revisions) {
      for (const event of events) {
        const key = event.type === 'put' ? event.record.key : event.key;
        if (!key.startsWith(CONFIG_PREFIX)) continue;
        for (const each of running) this.#check(each, key, revision, event.type === 'put' ? event.record.value : null);
      }
    }
  }

  #check(running: RunningRollout, key: Key, revision: number, value: Value): void {
    const { rollout, candidate } = running;
    const layer = key.slice(0, key.indexOf('/', CONFIG_PREFIX.length) + 1);
    const name = key.slice(layer.length);
    if (this.#reasons.has(rollout.id) || !namesOf(candidate).touches({ path: name, isLayered: true })) return;
    const isSynced = this.reader.syncRecords.get(layer)?.head.revision === revision;
    if (isSynced || !this.#endangers(running, { layer, name, value })) return;
    const edited = key.slice(CONFIG_PREFIX.length);
    this.#reasons.set(rollout.id, `${edited} was changed by hand, and this roll-out would hide that`);
  }

  /** Goes by the keys alone, to be quick. The next sync compares the values, and starts the roll-out again if it is harmless. */
  #endangers({ rollout: { prefix }, candidate }: RunningRollout, { layer, name, value }: Edit): boolean {
    const isDeletion = value === null;
    // Within a layer, the deeper key wins. A write of the same key aborts any roll-out.
    if (layer === prefix) return !isDeletion && foldersOf(candidate).has(name);
    // Deleting a key that is in no file only ends an edit.
    const leavesGap = isDeletion && this.reader.syncRecords.get(layer)?.claims.has(name) === true;
    // Unlike any other value, null lets the keys below it through.
    const fillsNull = value !== null && foldersOf(candidate).has(name) && parsed(value) === null;
    const isSet = overrides(candidate, name);
    for (const readers of this.reader.readers.byView(prefix)) {
      const [{ prefixes = [] } = {}] = readers.values();
      const [edited, rolling] = [prefixes.indexOf(layer), prefixes.indexOf(prefix)];
      // An earlier layer fills a gap with its own value, or by uncovering that of a layer before it.
      if (edited > rolling ? fillsNull || (leavesGap && (isSet || rolling > 0)) : edited >= 0 && isSet) return true;
    }
    return false;
  }
}

/** The keys above those that the candidate sets. */
function foldersOf(candidate: Candidate): ReadonlySet<string> {
  const folders =
    FOLDERS.get(candidate) ?? new Set([...candidate].flatMap(([key, value]) => (value === null ? [] : keysAbove(key))));
  FOLDERS.set(candidate, folders);
  return folders;
}

/** Whether the candidate sets this key, or one above or below it. */
function overrides(candidate: Candidate, name: string): boolean {
  return (
    foldersOf(candidate).has(name) || [name, ...keysAbove(name)].some((key) => (candidate.get(key) ?? null) !== null)
  );
}
