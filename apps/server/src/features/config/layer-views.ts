import { keysAbove, layersView } from '@latchkey/config/rules';
import type { WireRange } from '@latchkey/contracts';
import { rangeOfWire, wireError, wireRecord } from '@latchkey/node-service';
import { eventLoopScheduler, mapInSteps, oneStep, type Steps } from '@latchkey/scheduler';
import { pastValueBytes, type KeyRecord, type StateReader } from '@latchkey/state-machine';
import type { Json } from '../../api/responses/api-schemas.js';
import { collect, jsonChunks, JsonText } from '../../json/json-chunks.js';
import { configEntry, configPrefix } from './values/config-key.js';
import { revealIfAsked, type Executor } from './values/reveal.js';
import type { LayersQuery } from './config.dto.js';

export const MAX_VIEW_RECORDS = 10_000;
export const MAX_VIEW_BYTES = 3 * 1024 * 1024;
/** A setting is repeated in each one above it, so a merged view can be a hundred times the size of its layers. */
export const MAX_MERGED_FIELDS = 2_000_000;
export const MAX_MERGED_CHARACTERS = 64 * 1024 * 1024;
/** Views above this size are merged one at a time, because each merge may take 200 MiB. */
const MAX_SMALL_BYTES = 32 * 1024;

type Entries = JsonText<readonly Json<'Setting'>[]>;
export type View = { readonly revision: number; readonly entries: Entries };

type Layer = { readonly namespace: string; readonly range: WireRange };
type Stored = { readonly namespace: string; readonly record: KeyRecord };
type Read = { readonly revision: number; readonly stored: readonly Stored[] };

/** Builds the views of `/v1/layers`. */
export class LayerViews {
  private queue: Promise<unknown> = Promise.resolve();
  /** The last large view, kept while other requests wait, because all watchers of a change ask for the same one. */
  private last: { readonly key: string; readonly stored: readonly Stored[]; readonly entries: Entries } | null = null;

  constructor(private readonly reader: StateReader) {}

  /**
   * @param check called before a large view is built
   * @throws WireError
   */
  async view(requests: Executor, query: LayersQuery, check: () => void): Promise<View> {
    const small = await eventLoopScheduler.share(oneStep(() => this.read(query, MAX_SMALL_BYTES)));
    if (small !== null) return { revision: small.revision, entries: await merge(requests, query, small.stored) };
    const view = this.queue.then(() => this.largeView(requests, query, check));
    const queue: Promise<void> = view.catch(() => undefined).then(() => this.forgetAfter(queue));
    this.queue = queue;
    return view;
  }

  private forgetAfter(queue: unknown): void {
    if (this.queue === queue) this.last = null;
  }

  private async largeView(requests: Executor, query: LayersQuery, check: () => void): Promise<View> {
    const read = await eventLoopScheduler.run(oneStep(() => this.read(query, MAX_VIEW_BYTES)));
    if (read === null)
      throw wireError(
        'TOO_LARGE',
        `the layers exceed the limit of ${MAX_VIEW_RECORDS} settings each or ${MAX_VIEW_BYTES} bytes in all; use a prefix`,
      );
    check();
    const { revision, stored } = read;
    if (query.reveal === 'true') return { revision, entries: await merge(requests, query, stored) };
    const key = JSON.stringify([query.namespaces, query.prefix]);
    const { last } = this;
    if (last?.key === key && isSame(last.stored, stored)) return { revision, entries: last.entries };
    this.last = { key, stored, entries: await merge(requests, query, stored) };
    return { revision, entries: this.last.entries };
  }

  /** Reads the layers in one turn of the event loop, and so at one revision. Returns null if they exceed `maxBytes`. */
  private read(query: LayersQuery, maxBytes: number): Read | null {
    const stored: Stored[] = [];
    let byteCount = 0;
    for (const { namespace, range } of rangesOf(query)) {
      const limit = Math.min(MAX_VIEW_RECORDS, maxBytes / 16);
      const { records, more } = this.reader.range({
        range: rangeOfWire(range),
        limit,
        revision: null,
        keysOnly: false,
      });
      for (const record of records) {
        byteCount += record.key.length + pastValueBytes(record);
        stored.push({ namespace, record });
      }
      if (more || byteCount > maxBytes) return null;
    }
    return { revision: this.reader.revision, stored };
  }
}

const isSame = (one: readonly Stored[], other: readonly Stored[]): boolean =>
  one.length === other.length && one.every(({ record }, index) => record === other[index]?.record);

async function merge(requests: Executor, query: LayersQuery, stored: readonly Stored[]): Promise<Entries> {
  const records = await eventLoopScheduler.share(
    mapInSteps(stored, ({ namespace, record }) => Object.assign(wireRecord(record), { namespace })),
  );
  const entries = await layersView(records, {
    namespaces: query.namespaces.split(','),
    kind: 'list',
    start: query.prefix ?? '',
    entryOf: (record) => ({ namespace: record.namespace, ...configEntry(record, configPrefix(record.namespace)) }),
    reveal: (secrets) => revealIfAsked(requests, query, secrets),
    run: (steps) => eventLoopScheduler.share(withinLimit(steps)),
  });
  let characterCount = 0;
  const chunks = collect(jsonChunks(entries), (chunk) => {
    characterCount += chunk.length;
    if (characterCount > MAX_MERGED_CHARACTERS) throw mergedTooLarge();
    return chunk;
  });
  return new JsonText<typeof entries>(await eventLoopScheduler.share(chunks));
}

function* withinLimit<Result>(steps: Steps<Result>): Steps<Result> {
  for (let fieldCount = 0; fieldCount <= MAX_MERGED_FIELDS; yield) {
    const step = steps.next();
    if (step.done === true) return step.value;
    fieldCount += step.value ?? 0;
  }
  throw mergedTooLarge();
}

const mergedTooLarge = (): Error =>
  wireError(
    'TOO_LARGE',
    `the merged layers exceed the limit of ${MAX_MERGED_FIELDS} fields or ${MAX_MERGED_CHARACTERS} characters; use a prefix`,
  );

/** The ranges to read: each layer's prefix and the keys above it, whose settings may replace those below. */
const rangesOf = (query: LayersQuery): Layer[] =>
  layersOf(query).flatMap((layer) => [
    layer,
    ...keysAbove(query.prefix ?? '').map((key) => ({ ...layer, range: { key: configPrefix(layer.namespace) + key } })),
  ]);

export const layersOf = ({ namespaces, prefix = '' }: LayersQuery): Layer[] =>
  namespaces.split(',').map((namespace) => ({ namespace, range: { prefix: configPrefix(namespace) + prefix } }));
