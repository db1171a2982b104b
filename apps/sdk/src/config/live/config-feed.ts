import type { WireRange, WireRecord } from '@latchkey/contracts';
import { readSnapshot, type Snapshot, type SnapshotOptions } from '../../kv/range-reader.js';
import type { RequestPort } from '../../requests/request-port.js';
import type { WatchHub } from '../../watch/watch-hub.js';
import { configEntry } from '../config-entry.js';
import { configSource } from '../config-watch.js';
import { revealRecords, type RevealOptions } from '../secrets/reveal.js';
import { secretField } from '../secrets/secret-value.js';

export type SourcedSetting = {
  readonly key: string;
  readonly value: unknown;
  readonly namespace: string;
  readonly secret?: true;
  /** The time of its last write. A last-known-good file has it as text, or not at all. */
  readonly updatedAt?: Date | string | undefined;
  /** The cluster has lost it, and this is its last value. */
  readonly isLost?: true;
};
/** Settings as of one revision. */
export type ConfigState<Setting = SourcedSetting> = {
  readonly revision: number;
  readonly settings: readonly Setting[];
};

/** A revision, and the history that it belongs to (`HistoryGuard.epoch`). */
export type Position = { readonly revision: number; readonly historyEpoch: number };

export type FeedState<Setting = SourcedSetting> = ConfigState<Setting> &
  Position & {
    /** Whether the only writes since the previous state were to settings that a later layer overrides. */
    readonly isOverridden?: boolean;
    /** How many stored keys a feed has made the state from. */
    readonly keyCount?: number;
    /** The history that a last-known-good file names. */
    readonly savedHistoryId?: string | null;
    /** When a last-known-good file was saved. It stands in for the id and the times that a file of 1.0 lacks. */
    readonly savedAtMs?: number;
  };

export const isLater = (one: Position, other: Position): boolean =>
  one.historyEpoch === other.historyEpoch ? one.revision > other.revision : one.historyEpoch > other.historyEpoch;

/** A text that is equal for equal settings, whenever they were written. */
export const contentOf = ({ settings }: ConfigState): string =>
  JSON.stringify(
    settings
      .toSorted((a, b) => (a.key < b.key ? -1 : 1))
      .map(({ key, namespace, secret, value }) => [key, namespace, secret, value]),
  );

/** Successive states of some settings. */
export interface ConfigFeed<Setting = SourcedSetting> {
  /** First the present state, then one after every write. Null after `stop`. Only the first read may be tried again after it has thrown. */
  next(): Promise<FeedState<Setting> | null>;
  stop(): void;
  /** Whether `next` waits for nothing but a write. */
  readonly isAtRest: boolean;
}

export type FeedParts = RevealOptions & {
  readonly requests: RequestPort;
  readonly watches: WatchHub;
  /** The keys to read, given `config/<namespace>/`. */
  readonly rangeOf: (keyPrefix: string) => WireRange;
  /** Whether a key in that range belongs to the state. */
  readonly includes: (key: string) => boolean;
};

export const readNamespaceRecords = (
  { requests, rangeOf }: FeedParts,
  namespace: string,
  options?: SnapshotOptions,
): Promise<Snapshot> => readSnapshot(requests, rangeOf(`config/${namespace}/`), options);

/** The settings that the state includes, out of records of one namespace. */
export async function settingsOf(
  { requests, includes, reveal }: FeedParts,
  records: readonly WireRecord[],
  namespace: string,
): Promise<readonly SourcedSetting[]> {
  const keyPrefix = `config/${namespace}/`;
  const included = records.filter(({ key }) => includes(key.slice(keyPrefix.length)));
  return (await revealRecords(requests, included, { reveal })).map((record) => {
    const { key, value, secret, updatedAt } = configEntry(record, keyPrefix);
    return { key, value, namespace, updatedAt, ...secretField(secret) };
  });
}

/** Follows one namespace: a snapshot, then a watch. */
export class NamespaceFeed implements ConfigFeed {
  readonly #values = new Map<string, SourcedSetting>();
  #changes: ReturnType<typeof configSource> | null = null;
  #isStopped = false;

  constructor(
    private readonly parts: FeedParts,
    private readonly namespace: string,
  ) {}

  get isAtRest(): boolean {
    return this.#changes?.isAtRest === true;
  }

  async next(): Promise<FeedState | null> {
    const source = this.#changes;
    if (source === null) return this.#open();
    // A batch holds whole revisions and makes one state. A state for each change would block the application.
    for (let parts = await source.pull(); parts !== null; parts = await source.pull()) {
      let revision: number | null = null;
      for (const part of parts) {
        const change = source.itemOf(part);
        if (change === null || (change.type !== 'reset' && !this.parts.includes(change.key))) continue;
        ({ revision } = change);
        if (part.type === 'put') this.#set({ ...change, updatedAt: new Date(part.record.updatedAtMs) });
        else if (part.type === 'delete') this.#values.delete(change.key);
        else this.#replace(part.entries);
      }
      if (revision !== null) return this.#state(revision, source.historyEpoch);
    }
    return null;
  }

  stop(): void {
    this.#isStopped = true;
    this.#changes?.stop();
  }

  async #open(): Promise<FeedState> {
    const { requests, watches, rangeOf, reveal } = this.parts;
    const keyPrefix = `config/${this.namespace}/`;
    const range = rangeOf(keyPrefix);
    const historyEpoch = watches.history.epoch;
    const { revision, records } = await readSnapshot(requests, range);
    this.#replace(await settingsOf(this.parts, records, this.namespace));
    this.#changes = configSource({
      requests,
      watches,
      keyPrefix,
      prefix: '',
      range,
      historyEpoch,
      options: { fromRevision: revision + 1, reveal, mask: true },
    });
    if (this.#isStopped) this.#changes.stop();
    return this.#state(revision, historyEpoch);
  }

  #replace(entries: readonly Omit<SourcedSetting, 'namespace'>[]): void {
    this.#values.clear();
    for (const entry of entries) if (this.parts.includes(entry.key)) this.#set(entry);
  }

  #set({ key, value, secret, updatedAt }: Omit<SourcedSetting, 'namespace'>): void {
    this.#values.set(key, { key, value, namespace: this.namespace, updatedAt, ...secretField(secret) });
  }

  #state(revision: number, historyEpoch: number): FeedState {
    return { revision, historyEpoch, settings: [...this.#values.values()], keyCount: this.#values.size };
  }
}
