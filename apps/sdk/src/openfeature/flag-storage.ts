import type { Flags } from './namespace-validator.js';
import { DefaultLogger, FeatureFlag, MemoryStorage } from './peers.js';

type FeatureFlag = InstanceType<typeof FeatureFlag>;
type Definition = ConstructorParameters<typeof FeatureFlag>[1];

const LOGGER = new DefaultLogger();
/** Rules are interpreted, so that a setting never becomes code. */
const OPTIONS = { disableDynamicCodeGeneration: true };

/** The evaluator's flags. Its own storage would parse and hash all of them whenever one changes. */
export class FlagStorage extends MemoryStorage {
  readonly #flags = new Map<string, FeatureFlag>();
  readonly #texts = new Map<string, string>();

  constructor() {
    super(LOGGER, OPTIONS);
  }

  override getFlag(key: string): FeatureFlag | undefined {
    return this.#flags.get(key);
  }

  override getFlags(): Map<string, FeatureFlag> {
    return this.#flags;
  }

  /** Returns the keys that were added, changed or removed. */
  replace(flags: Flags): string[] {
    const changed = [...this.#flags.keys()].filter((key) => !Object.hasOwn(flags, key));
    for (const key of changed) for (const map of [this.#flags, this.#texts]) map.delete(key);
    for (const [key, flag] of Object.entries(flags)) {
      const text = JSON.stringify(flag);
      if (text === this.#texts.get(key)) continue;
      const definition: Definition = JSON.parse(text);
      // Every evaluation returns the same object, so a caller must not be able to change it.
      freeze(definition.variants);
      this.#flags.set(key, new FeatureFlag(key, definition, LOGGER, OPTIONS));
      this.#texts.set(key, text);
      changed.push(key);
    }
    return changed;
  }
}

function freeze(value: unknown): void {
  if (typeof value === 'object' && value !== null)
    for (const member of Object.values(Object.freeze(value))) freeze(member);
}
