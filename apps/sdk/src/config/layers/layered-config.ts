import { MAX_LAYERS } from '@latchkey/contracts';
import { InvalidArgumentError } from '../../errors/latchkey-error.js';
import { checked, FLAG, FUNCTION, KEY_PART, optionCheck, REQUIRED_TEXT, SIGNAL } from '../../options/option-checks.js';
import { withConsistency, type ConsistencyOptions } from '../../requests/read-consistency.js';
import { listenForAbort, stopListening } from '../../waiting/shared-signal.js';
import { streamFrom, type WatchStream } from '../../watch/watch-stream.js';
import { CHECK } from '../config-options.js';
import type { ConfigParts } from '../config-parts.js';
import type { ResumeOptions } from '../config-watch.js';
import type { LiveConfig } from '../live-config.js';
import type { ConfigState, FeedParts } from '../live/config-feed.js';
import { isWithin, rangeOf as rangeAt } from '../live/settings-object.js';
import { copyOfJson } from '../live/json-copy.js';
import type { LiveOptions } from '../live/live-options.js';
import { openLiveConfig } from '../live/open-live-config.js';
import { LayersFeed, readLayers, type LayeredEntry } from './layers-feed.js';
import { secretField } from '../secrets/secret-value.js';
import { listedEntry, namedEntry, watchedChange, type MaskOptions } from '../secrets/withheld.js';

/** A change of the merged view. `namespace` is the layer that has the value now, or that had it last. */
export type LayeredChange<Value = unknown> = {
  readonly key: string;
  readonly namespace: string;
  readonly previous: Value | null;
  readonly revision: number;
} & (
  | { readonly type: 'set'; readonly value: Value; readonly secret?: true }
  | { readonly type: 'delete'; readonly value: null }
);

type WatchOptions = MaskOptions & ResumeOptions & { readonly signal?: AbortSignal };
const checkWatch = optionCheck<WatchOptions>('layers.watch', {
  signal: SIGNAL,
  reveal: FLAG,
  mask: FLAG,
  onError: FUNCTION,
});

/** Several namespaces as one read-only view. A setting replaces what earlier namespaces have at and below its key. */
export class LayeredConfig {
  constructor(
    readonly namespaces: readonly string[],
    private readonly client: ConfigParts,
  ) {
    const isList = Array.isArray(namespaces) && namespaces.length > 0 && namespaces.length <= MAX_LAYERS;
    if (!isList || namespaces.some((namespace) => typeof namespace !== 'string' || !/^[^/]+$/.test(namespace)))
      throw new InvalidArgumentError(`layers must be a list of 1 to ${MAX_LAYERS} namespaces without a slash`, {
        details: { field: 'namespaces' },
      });
  }

  async get<Value = unknown>(
    key: string,
    options: MaskOptions & ConsistencyOptions = {},
  ): Promise<LayeredEntry<Value> | null> {
    checked('layers.get', 'key', REQUIRED_TEXT, key);
    CHECK.get(options);
    const { settings } = await readLayers<Value>(
      { ...this.#parts((keyPrefix) => rangeAt(keyPrefix, key), options), includes: (each) => isWithin(key, each) },
      this.namespaces,
      'get',
    );
    return settings[0] === undefined ? null : namedEntry(settings[0], options);
  }

  /** Reads the merged settings under `prefix`, in key order and all as of one revision. */
  async getAll<Value = unknown>(
    prefix: string = '',
    options: MaskOptions & ConsistencyOptions = {},
  ): Promise<readonly LayeredEntry<Value>[]> {
    checked('layers.getAll', 'prefix', KEY_PART, prefix);
    CHECK.getAll(options);
    return (
      await readLayers<Value>(
        this.#parts((keyPrefix) => ({ prefix: keyPrefix + prefix }), options),
        this.namespaces,
        'list',
      )
    ).settings.map((entry) => listedEntry(entry, options));
  }

  /** The changes of the view from now on. Changes in quick succession may be merged; those with one `revision` belong together. */
  watch<Value = unknown>(prefix: string = '', options: WatchOptions = {}): WatchStream<LayeredChange<Value>> {
    checked('layers.watch', 'prefix', KEY_PART, prefix);
    checkWatch(options);
    const feed = new LayersFeed<Value>(
      this.#parts((keyPrefix) => ({ prefix: keyPrefix + prefix }), options),
      this.namespaces,
      'watch',
    );
    const stop = (): void => {
      stopListening(options.signal, stop);
      feed.stop();
    };
    listenForAbort(options.signal, stop);
    if (options.signal?.aborted === true) stop();
    const next = async (): ReturnType<typeof feed.next> => {
      for (;;) {
        try {
          return await feed.next();
        } catch (error) {
          if (options.onError === undefined) throw error;
          await options.onError(error);
          await this.client.watches.pause();
        }
      }
    };
    let latest = feed.next();
    const opened = latest.then(() => undefined);
    opened.catch(stop);
    return streamFrom<LayeredChange<Value>, LayeredChange<Value>>({
      opened: () => opened,
      pull: async () => {
        const before = await latest;
        const after = await (latest = next());
        if (before !== null && after !== null) return changesBetween(before, after);
        stop();
        return null;
      },
      itemOf: (change) => watchedChange(change, options),
      stop,
    });
  }

  /** Like `ConfigClient.live`, for the merged view. `sourceOf` tells which layer a setting came from. */
  live<Value extends object>(path: string, options: LiveOptions<Value> = {}): Promise<LiveConfig<Value>> {
    return openLiveConfig({ ...this.client, namespaces: this.namespaces, isLayered: true, path, options });
  }

  #parts(rangeOf: FeedParts['rangeOf'], { reveal, ...options }: MaskOptions & ConsistencyOptions): FeedParts {
    return {
      requests: withConsistency(this.client.requests, options),
      watches: this.client.watches,
      rangeOf,
      includes: () => true,
      reveal,
    };
  }
}

function changesBetween<Value>(
  before: ConfigState<LayeredEntry<Value>>,
  { revision, settings }: ConfigState<LayeredEntry<Value>>,
): LayeredChange<Value>[] {
  const remaining = new Map(before.settings.map((entry) => [entry.key, entry]));
  const changes: LayeredChange<Value>[] = [];
  for (const { key, value, namespace, secret, revision: changedAt } of settings) {
    const previous = remaining.get(key);
    remaining.delete(key);
    // Two masks are equal whatever they hide.
    const isNewSecret = secret === true && previous?.revision !== changedAt;
    if (isNewSecret || previous?.namespace !== namespace || JSON.stringify(previous.value) !== JSON.stringify(value))
      changes.push({
        type: 'set',
        key,
        // The next comparison needs the original.
        value: copyOfJson(value),
        ...secretField(secret),
        namespace,
        previous: previous?.value ?? null,
        revision,
      });
  }
  for (const { key, value, namespace } of remaining.values())
    changes.push({ type: 'delete', key, value: null, namespace, previous: value, revision });
  return changes;
}
