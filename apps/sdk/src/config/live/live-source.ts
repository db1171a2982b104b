import type { WireRecord } from '@latchkey/contracts';
import type { Candidate } from '../readers/reader.js';
import { layersOf, LayersFeed, readLayerRecords } from '../layers/layers-feed.js';
import {
  NamespaceFeed,
  readNamespaceRecords,
  settingsOf,
  type ConfigFeed,
  type FeedParts,
  type FeedState,
  type SourcedSetting,
} from './config-feed.js';
import type { LiveConfigParts } from './live-options.js';
import { isWithin, rangeOf } from './settings-object.js';

const UNWRITTEN = { createRevision: 0, modRevision: 0, version: 0, lease: null, updatedAtMs: 0 };

/** What the stored settings of one revision would be with some candidates laid over them. */
export type Views = (candidates: readonly Candidate[]) => Promise<FeedState>;

/** Reads the settings of one `live` object. */
export class LiveSource {
  /** Whether the view is merged from layers, in which case settings above the path count too. */
  readonly isMerged: boolean;
  readonly #feedParts: FeedParts;
  readonly #namespaces: readonly string[];
  readonly #only: string;

  constructor({ requests, watches, namespaces, isLayered, path, options }: LiveConfigParts<object>) {
    // Even a single layer may have an object above the path.
    this.isMerged = namespaces.length > 1 || (isLayered === true && path.includes('/'));
    this.#namespaces = namespaces;
    this.#only = namespaces[0] ?? '';
    this.#feedParts = {
      requests,
      watches,
      rangeOf: (keyPrefix) => rangeOf(keyPrefix, path),
      includes: (key) => isWithin(path, key),
      reveal: options.reveal,
    };
  }

  feed(): ConfigFeed {
    return this.isMerged
      ? new LayersFeed(this.#feedParts, this.#namespaces, 'parts')
      : new NamespaceFeed(this.#feedParts, this.#only);
  }

  /** One candidate for each of this object's namespaces that the given one changes. */
  layersOf({ id, namespace, changes, otherLayers = [] }: Candidate): readonly Candidate[] {
    return [{ namespace, changes }, ...otherLayers]
      .filter((layer) => this.#namespaces.includes(layer.namespace))
      .map((layer) => ({ ...layer, id }));
  }

  /** Reads the stored settings. The read is linearizable, so its revision is at least that of any earlier response. */
  async read(): Promise<Views> {
    const parts = this.#feedParts;
    const historyEpoch = parts.watches.history.epoch;
    const { revision, records } = await (this.isMerged
      ? readLayerRecords(parts, this.#namespaces)
      : readNamespaceRecords(parts, this.#only));
    return async (candidates) => ({
      revision,
      historyEpoch,
      settings: await this.#view(overlaid(records, candidates)),
    });
  }

  #view(records: readonly WireRecord[]): Promise<readonly SourcedSetting[]> {
    return this.isMerged
      ? layersOf(this.#feedParts, records, { namespaces: this.#namespaces, kind: 'parts' })
      : settingsOf(this.#feedParts, records, this.#only);
  }
}

function overlaid(records: readonly WireRecord[], candidates: readonly Candidate[]): readonly WireRecord[] {
  const byKey = new Map(records.map((record) => [record.key, record]));
  for (const { namespace, changes } of candidates) {
    for (const change of changes) {
      const key = `config/${namespace}/${change.key}`;
      if (change.value === null) byKey.delete(key);
      else byKey.set(key, { key, value: change.value, ...UNWRITTEN });
    }
  }
  return [...byKey.values()];
}
