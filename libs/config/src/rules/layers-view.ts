import { atOnce, type Steps } from '@latchkey/scheduler/steps';
import { MergedLayers, type LayerSetting } from './merge-layers.js';

/** The method of `MergedLayers` that gives the entries of a view. */
export type LayersViewKind = 'get' | 'list' | 'parts' | 'watch';

type ViewOptions<Stored, Entry> = {
  readonly namespaces: readonly string[];
  readonly kind: LayersViewKind;
  /** The key, prefix or path. */
  readonly start: string;
  readonly entryOf: (record: Stored) => Entry;
  /** Returns the same records, decrypted if the caller asked for that. */
  readonly reveal: (records: readonly Stored[]) => Promise<readonly Stored[]>;
  /** Default: without a break. */
  readonly run?: <Result>(steps: Steps<Result>) => Result | Promise<Result>;
};

/** Reveals only the secrets that the view shows, because the caller may have no right to those of a layer that is overridden. */
export async function layersView<Stored, Entry extends LayerSetting>(
  records: readonly Stored[],
  options: ViewOptions<Stored, Entry>,
): Promise<readonly Entry[]> {
  const { reveal, run = atOnce } = options;
  const { view, others, secrets } = await run(maskedView(records, options));
  return secrets.length === 0 ? view : run(revealedView(others, await reveal(secrets), options));
}

function* maskedView<Stored, Entry extends LayerSetting>(
  records: readonly Stored[],
  options: ViewOptions<Stored, Entry>,
): Steps<{
  readonly view: readonly Entry[];
  readonly others: readonly Entry[];
  readonly secrets: readonly Stored[];
}> {
  const entries = yield* entriesOf(records, options);
  const masked = yield* MergedLayers.inSteps(entries, options.namespaces);
  const view = yield* viewOf(masked, options);
  const sources = new Set<Entry | undefined>();
  for (const { key, secret } of view) {
    if (secret !== true) continue;
    for (const source of masked.sourcesOf(key)) sources.add(source);
    yield 0;
  }
  const others = entries.filter((entry) => !sources.has(entry));
  return {
    view: sources.size === 0 ? view : [],
    others,
    secrets: records.filter((_record, index) => sources.has(entries[index])),
  };
}

function* revealedView<Stored, Entry extends LayerSetting>(
  others: readonly Entry[],
  revealed: readonly Stored[],
  options: ViewOptions<Stored, Entry>,
): Steps<readonly Entry[]> {
  const entries = others.concat(yield* entriesOf(revealed, options));
  return yield* viewOf(yield* MergedLayers.inSteps(entries, options.namespaces), options);
}

function* entriesOf<Stored, Entry>(
  records: readonly Stored[],
  { entryOf }: ViewOptions<Stored, Entry>,
): Steps<Entry[]> {
  const entries: Entry[] = [];
  for (const record of records) {
    entries.push(entryOf(record));
    yield 0;
  }
  return entries;
}

function* viewOf<Entry extends LayerSetting>(
  merged: MergedLayers<Entry>,
  { kind, start }: { readonly kind: LayersViewKind; readonly start: string },
): Steps<readonly Entry[]> {
  return kind === 'list' ? yield* merged.listInSteps(start) : merged[kind](start);
}
