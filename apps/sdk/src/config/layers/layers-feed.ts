import { keysAbove, layersView, type LayersViewKind } from '@latchkey/config/rules';
import type { WireRange, WireRecord } from '@latchkey/contracts';
import { hasCode } from '../../errors/latchkey-error.js';
import { prefixEnd } from '../../kv/key-range.js';
import { readSnapshots, type Snapshot, type SnapshotOptions } from '../../kv/range-reader.js';
import { awaitingResponses } from '../../requests/background-reads.js';
import type { Subscription } from '../../watch/subscription.js';
import { configEntry, type ConfigEntry } from '../config-entry.js';
import type { ConfigFeed, ConfigState, FeedParts, FeedState } from '../live/config-feed.js';
import { revealRecords } from '../secrets/reveal.js';

/** The entry of the last layer that has the key. */
export type LayeredEntry<Value = unknown> = ConfigEntry<Value> & { readonly namespace: string };

const startOf = (range: WireRange): string =>
  'key' in range ? range.key : 'prefix' in range ? range.prefix : range.from;

/** Tells whether a whole key counts for the view. A setting above the range may replace or hold those in it. */
export function keyFilter({ rangeOf, includes }: FeedParts): (fullKey: string) => boolean {
  const above = keysAbove(startOf(rangeOf('')));
  return (fullKey) => {
    const key = fullKey.slice(`config/${namespaceIn(fullKey)}/`.length);
    return includes(key) || above.includes(key);
  };
}

const namespaceIn = (fullKey: string): string => fullKey.split('/', 2)[1] ?? '';

/** The records of all layers as of one revision. */
export async function readLayerRecords(
  { requests, rangeOf }: FeedParts,
  namespaces: readonly string[],
  options?: SnapshotOptions,
): Promise<Snapshot> {
  const above = keysAbove(startOf(rangeOf('')));
  const snapshots = await readSnapshots(
    requests,
    namespaces.flatMap((namespace) => [
      rangeOf(`config/${namespace}/`),
      ...above.map((key) => ({ key: `config/${namespace}/${key}` })),
    ]),
    options,
  );
  return { revision: snapshots[0]?.revision ?? 0, records: snapshots.flatMap((snapshot) => snapshot.records) };
}

/** Merges the records of all layers into one view, in key order. */
export function layersOf<Value>(
  parts: FeedParts,
  records: readonly WireRecord[],
  view: { readonly namespaces: readonly string[]; readonly kind: LayersViewKind },
): Promise<readonly LayeredEntry<Value>[]> {
  const { requests, rangeOf, reveal } = parts;
  const counts = keyFilter(parts);
  const included = records.filter(({ key }) => counts(key));
  return layersView(included, {
    ...view,
    start: startOf(rangeOf('')),
    entryOf: (record): LayeredEntry<Value> => {
      const namespace = namespaceIn(record.key);
      return { ...configEntry<Value>(record, `config/${namespace}/`), namespace };
    },
    reveal: (secrets) => revealRecords(requests, secrets, { reveal }),
  });
}

/** All layers as of one revision, in key order. */
export async function readLayers<Value>(
  parts: FeedParts,
  namespaces: readonly string[],
  kind: LayersViewKind,
): Promise<ConfigState<LayeredEntry<Value>> & { readonly keyCount: number }> {
  const { revision, records } = await readLayerRecords(parts, namespaces);
  const keyCount = records.map(({ key }) => key).filter(keyFilter(parts)).length;
  return { revision, keyCount, settings: await layersOf<Value>(parts, records, { namespaces, kind }) };
}

/**
 * The range to watch in one layer. Each layer has a single watch, so it spans from the topmost setting above the range
 * to the end of the range.
 */
function watchedRange(keyPrefix: string, range: WireRange): WireRange {
  const [top] = keysAbove(startOf(range).slice(keyPrefix.length));
  if (top === undefined || 'key' in range) return range;
  return { from: keyPrefix + top, to: 'prefix' in range ? prefixEnd(range.prefix) : range.to };
}

/**
 * Follows several namespaces. Their watches are not ordered against each other, so merging events could show a state that never
 * existed. An event therefore only causes all layers to be read again.
 */
export class LayersFeed<Value = unknown> implements ConfigFeed<LayeredEntry<Value>> {
  #read: { readonly revision: number; readonly historyEpoch: number; readonly identity: string } | null = null;
  #subscriptions: readonly Subscription[] = [];
  #isStopped = false;

  constructor(
    private readonly parts: FeedParts,
    private readonly namespaces: readonly string[],
    private readonly kind: LayersViewKind,
  ) {}

  get isAtRest(): boolean {
    return this.#subscriptions.length > 0 && this.#subscriptions.every(({ isAtRest }) => isAtRest);
  }

  async next(): Promise<FeedState<LayeredEntry<Value>> | null> {
    if (this.#read === null) return this.#readAgain();
    while (!this.#isStopped) {
      try {
        if (!(await this.#awaitEvent(this.#read))) break;
        return await this.#readAgain();
      } catch (error) {
        if (hasCode(error, 'CLIENT_CLOSED')) break;
        if (!hasCode(error, 'UNAVAILABLE', 'OVERLOADED', 'COMPACTED', 'FUTURE_REVISION')) throw error;
        await this.parts.watches.pause();
      }
    }
    return null;
  }

  stop(): void {
    this.#isStopped = true;
    this.#unsubscribe();
  }

  async #readAgain(): Promise<FeedState<LayeredEntry<Value>>> {
    const historyEpoch = this.parts.watches.history.epoch;
    const requests =
      this.#read === null ? this.parts.requests : awaitingResponses(this.parts.requests, () => !this.#isStopped);
    const state = await readLayers<Value>({ ...this.parts, requests }, this.namespaces, this.kind);
    const identity = JSON.stringify([
      historyEpoch,
      state.settings.map(({ namespace, key, revision, value }) => [namespace, key, revision, value]),
    ]);
    const isOverridden = identity === this.#read?.identity;
    this.#read = { revision: state.revision, historyEpoch, identity };
    return { ...state, historyEpoch, isOverridden };
  }

  /** Waits for a write to any layer. Returns false if the feed or the client was closed. */
  async #awaitEvent({
    revision,
    historyEpoch,
  }: {
    readonly revision: number;
    readonly historyEpoch: number;
  }): Promise<boolean> {
    const { watches, rangeOf } = this.parts;
    this.#subscriptions = this.namespaces.map((namespace) =>
      watches.subscribe({
        range: watchedRange(`config/${namespace}/`, rangeOf(`config/${namespace}/`)),
        fromRevision: revision + 1,
        historyEpoch,
      }),
    );
    try {
      return await Promise.race(this.#subscriptions.map((subscription) => this.#awaitWrite(subscription)));
    } catch (error) {
      if (hasCode(error, 'COMPACTED')) return true;
      throw error;
    } finally {
      this.#unsubscribe();
    }
  }

  /** Waits for a write that affects the view. Skips the siblings of the path, which the watch covers too. */
  async #awaitWrite(subscription: Subscription): Promise<boolean> {
    const counts = keyFilter(this.parts);
    for (let events = await subscription.next(); events !== null; events = await subscription.next())
      if (events.some((event) => counts(event.type === 'put' ? event.record.key : event.key))) return true;
    return false;
  }

  #unsubscribe(): void {
    for (const subscription of this.#subscriptions) subscription.end(null);
  }
}
