import type { WireRange } from '@latchkey/contracts';
import { EventHub } from '../client-events.js';
import { hasCode } from '../errors/latchkey-error.js';
import { prefixEnd } from '../kv/key-range.js';
import { readSnapshot } from '../kv/range-reader.js';
import type { RequestPort } from '../requests/request-port.js';
import type { WatchHub } from '../watch/watch-hub.js';
import { configValue } from './config-entry.js';
import type { ConfigChange } from './config-watch.js';
import { configSource } from './config-watch.js';

export type LiveConfigParts = {
  readonly requests: RequestPort;
  readonly watches: WatchHub;
  readonly keyPrefix: string;
  readonly path: string;
  readonly options: { readonly signal?: AbortSignal };
};

type Folder = Record<string, unknown>;
type ConfigSource = ReturnType<typeof configSource>;
type LiveEvents<Value> = { change: { readonly value: Value; readonly revision: number }; error: unknown };

/**
 * The value at `<path>` and the settings below `<path>/` as one object:
 * `limits/max` is `value.max`, `limits/http/rate` is `value.http.rate`. A new object whenever they change.
 */
export class LiveConfig<Value extends object> implements Disposable {
  readonly #events = new EventHub<LiveEvents<Value>>();
  readonly #byKey = new Map<string, unknown>();
  #value: Value;
  #revision: number;
  /** Of the first snapshot. A watch that is reopened in another history begins with a reset. */
  readonly #historyEpoch: number;
  #changes: ConfigSource;
  #closed = false;

  constructor(
    private readonly parts: LiveConfigParts,
    snapshot: {
      readonly revision: number;
      readonly historyEpoch: number;
      readonly values: ReadonlyMap<string, unknown>;
    },
  ) {
    this.#byKey = new Map(snapshot.values);
    this.#revision = snapshot.revision;
    this.#historyEpoch = snapshot.historyEpoch;
    this.#value = this.#build();
    this.#changes = this.#watch();
    void this.#follow();
  }

  get value(): Value {
    return this.#value;
  }

  /** The store's revision at the last change seen. */
  get revision(): number {
    return this.#revision;
  }

  /**
   * - `change`: with the new object. Changes that come together are told as one; `watch` tells each of them.
   * - `error`: it does not follow. With the code TOO_MANY, which comes again and again while the client has more watches than a node serves, it goes on
   *   when others have ended; after any other error it stays as it is.
   */
  on<Name extends keyof LiveEvents<Value>>(name: Name, listener: (event: LiveEvents<Value>[Name]) => void): () => void {
    return this.#events.on(name, listener);
  }

  close(): void {
    this.#closed = true;
    this.#changes.stop();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  async #follow(): Promise<void> {
    while (!this.#closed) {
      try {
        for (let parts = await this.#changes.pull(); parts !== null; parts = await this.#changes.pull()) {
          const changes = parts
            .map((part) => this.#changes.itemOf(part))
            .filter((change) => change !== null)
            .filter(({ key }) => isWithin(this.parts.path, key));
          if (changes.length > 0) this.#apply(changes);
        }
        return;
      } catch (error) {
        this.#events.emit('error', error);
        if (!hasCode(error, 'TOO_MANY')) return;
      }
      await this.parts.watches.pause();
      if (!this.#closed) this.#changes = this.#watch();
    }
  }

  /** What follows on the present value. */
  #watch(): ConfigSource {
    const { path, options, ...rest } = this.parts;
    return configSource({
      ...rest,
      prefix: path,
      range: rangeOf(this.parts),
      historyEpoch: this.#historyEpoch,
      options: { ...options, fromRevision: this.#revision + 1 },
    });
  }

  /**
   * All that came at once, which is always whole revisions: nobody sees half of a transaction. An object for each of them would hold up the
   * application for seconds when thousands of settings are written, and with it the signals of its locks.
   */
  #apply(changes: readonly ConfigChange[]): void {
    if (this.#closed) return;
    for (const change of changes) {
      this.#revision = change.revision;
      if (change.type === 'set') this.#byKey.set(change.key, change.value);
      else if (change.type === 'delete') this.#byKey.delete(change.key);
      else {
        this.#byKey.clear();
        for (const entry of change.entries) this.#byKey.set(entry.key, entry.value);
      }
    }
    this.#value = this.#build();
    this.#events.emit('change', { value: this.#value, revision: this.#revision });
  }

  #build(): Value {
    const { path } = this.parts;
    // The value is built as a member of `root`, so that the key at `path` merges like a key at any other level.
    const root: Folder = { value: {} };
    const folders = new Set([root]);
    const folder = folderOf(path);
    for (const [key, value] of [...this.#byKey].sort(([a], [b]) => (a < b ? -1 : 1))) {
      if (key.startsWith(folder)) setPath({ root, folders }, ['value', ...key.slice(folder.length).split('/')], value);
      else if (key === path) root['value'] = value;
    }
    // The caller names the shape; what does not fit it is the writer's mistake, which only a schema can refuse.
    return root['value'] as Value;
  }
}

export async function openLiveConfig<Value extends object>(parts: LiveConfigParts): Promise<LiveConfig<Value>> {
  const { requests, keyPrefix, watches } = parts;
  const historyEpoch = watches.history.epoch;
  const { revision, records } = await readSnapshot(requests, rangeOf(parts));
  const values = new Map(records.map((record) => [record.key.slice(keyPrefix.length), configValue(record.value)]));
  return new LiveConfig<Value>(parts, { revision, historyEpoch, values });
}

/** Of the whole namespace for ''. */
const folderOf = (path: string): string => (path === '' || path.endsWith('/') ? path : `${path}/`);

const isWithin = (path: string, key: string): boolean => key === path || key.startsWith(folderOf(path));

/** One range for the key and its folder keeps transactions whole. It also covers siblings such as `limits-old`, which are skipped. */
function rangeOf({ keyPrefix, path }: LiveConfigParts): WireRange {
  const prefix = keyPrefix + folderOf(path);
  return path === folderOf(path) ? { prefix } : { from: keyPrefix + path, to: prefixEnd(prefix) };
}

/** @param folders those made for this object; everything else belongs to whoever wrote or reads the settings */
function setPath(
  { root, folders }: { readonly root: Folder; readonly folders: Set<Folder> },
  path: readonly string[],
  value: unknown,
): void {
  let node = root;
  for (const name of path.slice(0, -1)) {
    const child = Object.hasOwn(node, name) ? node[name] : undefined;
    // A plain value and a folder of the same name: the folder wins, or its settings would be lost.
    const isOwn = isRecord(child) && folders.has(child);
    const next = isOwn ? child : isRecord(child) ? { ...child } : {};
    folders.add(next);
    define(node, name, next);
    node = next;
  }
  define(node, path.at(-1) ?? '', value);
}

/** Not by assignment: a key named `__proto__` is a key like any other. */
function define(node: Folder, name: string, value: unknown): void {
  Object.defineProperty(node, name, { value, enumerable: true, configurable: true, writable: true });
}

function isRecord(value: unknown): value is Folder {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
