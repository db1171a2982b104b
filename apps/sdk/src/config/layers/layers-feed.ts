import type { WireRecord } from '@latchkey/contracts';
import { hasCode } from '../../errors/latchkey-error.js';
import { readSnapshots } from '../../kv/range-reader.js';
import type { Subscription } from '../../watch/subscription.js';
import { configEntry, type ConfigEntry } from '../config-entry.js';
import type { ConfigFeed, ConfigState, FeedParts } from '../live/config-feed.js';
import { revealRecords } from '../secrets/reveal.js';

/** The entry of the last layer that has the key. */
export type LayeredEntry<Value = unknown> = ConfigEntry<Value> & { readonly namespace: string };

/** All layers as of one revision, in key order. */
export async function readLayers<Value>(
  { requests, rangeOf, includes, reveal }: FeedParts,
  namespaces: readonly string[],
): Promise<ConfigState<LayeredEntry<Value>>> {
  const snapshots = await readSnapshots(
    requests,
    namespaces.map((namespace) => rangeOf(`config/${namespace}/`)),
  );
  const winners = new Map<string, WireRecord & { readonly namespace: string }>();
  for (const [index, namespace] of namespaces.entries()) {
    for (const record of snapshots[index]?.records ?? []) {
      const key = record.key.slice(`config/${namespace}/`.length);
      if (includes(key)) winners.set(key, { ...record, namespace });
    }
  }
  const shown = await revealRecords(requests, [...winners.values()], { reveal });
  const entries = shown.map(({ namespace, ...record }) => ({
    ...configEntry<Value>(record, `config/${namespace}/`),
    namespace,
  }));
  return {
    revision: snapshots[0]?.revision ?? 0,
    settings: entries.sort((a, b) => (a.key < b.key ? -1 : 1)),
  };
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
  ) {}

  async next(): Promise<ConfigState<LayeredEntry<Value>> | null> {
    if (this.#read === null) return this.#readAgain();
    while (!this.#isStopped) {
      try {
        if (!(await this.#awaitEvent(this.#read))) break;
        const state = await this.#readAgain();
        if (state !== null) return state;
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

  /** Null if only overridden entries have changed. */
  async #readAgain(): Promise<ConfigState<LayeredEntry<Value>> | null> {
    const historyEpoch = this.parts.watches.history.epoch;
    const state = await readLayers<Value>(this.parts, this.namespaces);
    const identity = JSON.stringify([
      historyEpoch,
      state.settings.map(({ namespace, key, revision }) => [namespace, key, revision]),
    ]);
    const isSame = identity === this.#read?.identity;
    this.#read = { revision: state.revision, historyEpoch, identity };
    return isSame ? null : state;
  }

  /** False when the feed or the client was closed. */
  async #awaitEvent({
    revision,
    historyEpoch,
  }: {
    readonly revision: number;
    readonly historyEpoch: number;
  }): Promise<boolean> {
    const { watches, rangeOf } = this.parts;
    this.#subscriptions = this.namespaces.map((namespace) =>
      watches.subscribe({ range: rangeOf(`config/${namespace}/`), fromRevision: revision + 1, historyEpoch }),
    );
    try {
      return (await Promise.race(this.#subscriptions.map((subscription) => subscription.next()))) !== null;
    } catch (error) {
      if (hasCode(error, 'COMPACTED')) return true;
      throw error;
    } finally {
      this.#unsubscribe();
    }
  }

  #unsubscribe(): void {
    for (const subscription of this.#subscriptions) subscription.end(null);
  }
}
