// Finds the synced values that services do not get because of a later layer. Only the node knows which keys other folders have synced.
import { isFolder, isSameJson, keysAbove } from '@latchkey/config/jobs';
import type { LayerOverrides } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { ChangedNames, prefixRange, type Reader } from '@latchkey/state-machine';
import { lastInstanceOf } from '../../wire/wire-instance.js';
import { bytesOfText } from '../../wire/key-text.js';
import { settingKey } from '../settings/config-command.js';
import { storedIn, type Scene, type Stack } from './across-layers.js';
import { basesOf } from './bases.js';
import { lastEditOf } from './file-result.js';
import { isSecret, parsed, type Value } from '../settings/json-values.js';

/** A namespace as it is after the sync. */
type Layer = {
  readonly namespace: string;
  readonly values: ReadonlyMap<string, Uint8Array>;
  readonly synced: ReadonlySet<string>;
  /** The paths that have a key below them. */
  readonly folders: ReadonlySet<string>;
  /** For each path above a synced key, one such key. */
  readonly syncedBelow: ReadonlyMap<string, string>;
  /** The plain keys that are in no file, not even as a field. */
  readonly byHand: readonly string[];
};
type View = { readonly layers: readonly Layer[]; readonly readers: readonly Reader[] };
type Place = { readonly namespace: string; readonly key: string };
type Override = LayerOverrides['byHand'][number];

/** Of each list. Changed keys come first. */
const MAX_LISTED = 10_000;
const NULL = Buffer.from('null');

export function* layerOverrides(scene: Scene, stacks: readonly Stack[]): Steps<LayerOverrides> {
  if (stacks.every(({ namespaces }) => namespaces.length === 1)) return { byHand: [], shadowed: [] };
  const layers = new Map<string, Layer>();
  for (const namespace of new Set(stacks.flatMap(({ namespaces }) => namespaces)))
    layers.set(namespace, yield* layerAfter(scene, namespace));
  const views = stacks.map(({ namespaces, readers }) => ({
    readers,
    layers: namespaces.flatMap((each) => layers.get(each) ?? []),
  }));
  return { byHand: yield* overridesByHand(scene, views), shadowed: yield* shadowedKeys(scene, views) };
}

function* layerAfter({ parts, files }: Scene, namespace: string): Steps<Layer> {
  const file = files.get(namespace);
  const { byKey } = file?.bases ?? (yield* basesOf(parts.reader, namespace));
  const values = new Map(file?.stored ?? (yield* storedIn(parts, namespace)));
  for (const [key, value] of file?.changes ?? new Map<string, Value>())
    if (value === null) values.delete(key);
    else values.set(key, value);
  const isSynced = (key: string): boolean => values.has(key) && (byKey.has(key) || file?.file.has(key) === true);
  const [synced, syncedBelow, byHand] = [new Set<string>(), new Map<string, string>(), new Array<string>()];
  const folders = new Set<string>();
  for (const [key, value] of values) {
    yield 1;
    for (const above of keysAbove(key)) folders.add(above);
    if (isSecret(value)) continue;
    if (isSynced(key)) {
      synced.add(key);
      for (const above of keysAbove(key)) syncedBelow.set(above, key);
    } else if (!keysAbove(key).some(isSynced)) byHand.push(key);
  }
  return { namespace, values, folders, synced, syncedBelow, byHand };
}

/** Null replaces only the same key. */
const replacesBelow = (value: Uint8Array | undefined): boolean => value !== undefined && !NULL.equals(value);

const replacerOf = (layers: readonly Layer[], key: string): Layer | undefined =>
  layers.findLast(({ values }) => values.has(key) || keysAbove(key).some((above) => replacesBelow(values.get(above))));

/** The layer that leaves nothing of a value of the first one. Keys below it do so unless a field of it remains. */
function hiderOf(layers: readonly Layer[], key: string, value: unknown): Layer | undefined {
  const replacer = replacerOf(layers.slice(1), key);
  const below = layers.findLast(({ folders }) => folders.has(key));
  if (replacer !== undefined || below === undefined) return replacer;
  if (!isFolder(value)) return value === null ? undefined : below;
  const isHidden = (name: string): boolean =>
    layers[0]?.values.has(`${key}/${name}`) === true || hiderOf(layers, `${key}/${name}`, value[name]) !== undefined;
  const names = Object.keys(value);
  return names.length > 0 && names.every((name) => !name.includes('/') && isHidden(name)) ? below : undefined;
}

function readersOf({ readers }: View, key: string): readonly Reader[] {
  const names = new ChangedNames([bytesOfText(key)]);
  return readers.filter((each) => names.touches(each));
}

function* shadowedKeys({ files }: Scene, views: readonly View[]): Steps<LayerOverrides['shadowed']> {
  const found: LayerOverrides['shadowed'][number][] = [];
  for (const [namespace, { file, changes, stored }] of files) {
    const reading = views.flatMap(({ layers, readers }) => {
      const at = layers.findLastIndex((each) => each.namespace === namespace);
      return at < 0 ? [] : { readers, layers: layers.slice(at) };
    });
    const visit = function* (key: string, value: unknown, old: unknown): Steps {
      const by = yield* hidersOf(reading, key, value);
      if (by.length > 0) found.push({ path: `${namespace}/${key}`, by, isChanged: !isSameJson(value, old) });
      else if (isFolder(value) && hasKeysBelow(reading, key))
        for (const name of Object.keys(value).filter((each) => !each.includes('/')))
          yield* visit(`${key}/${name}`, value[name], isFolder(old) ? old[name] : undefined);
    };
    for (const [key, bytes] of file) {
      yield reading.length;
      const isContested = hasKeysBelow(reading, key) || reading.some(({ layers }) => replacerOf(layers.slice(1), key));
      if (!isContested || isSecret(bytes)) continue;
      const old = changes.has(key) ? stored.get(key) : bytes;
      yield* visit(key, parsed(bytes), old && parsed(old));
      yield bytes.length >> 4;
    }
  }
  return found.sort((one, other) => Number(other.isChanged) - Number(one.isChanged)).slice(0, MAX_LISTED);
}

const hasKeysBelow = (views: readonly View[], key: string): boolean =>
  views.some(({ layers }) => layers.some(({ folders }) => folders.has(key)));

/** The namespaces that keep a value of each view's first layer from its readers. Empty if one reader gets it. */
function* hidersOf(views: readonly View[], key: string, value: unknown): Steps<readonly string[]> {
  const namespaces = new Set<string>();
  for (const view of views) {
    yield view.readers.length;
    if (readersOf(view, key).length === 0) continue;
    const hider = hiderOf(view.layers, key, value);
    if (hider === undefined) return [];
    namespaces.add(hider.namespace);
  }
  return [...namespaces];
}

function* overridesByHand(scene: Scene, views: readonly View[]): Steps<readonly Override[]> {
  const found = new Map<string, Override>();
  for (const view of views)
    for (const [at, layer] of view.layers.entries())
      for (const key of at === 0 ? [] : layer.byHand) {
        yield view.readers.length;
        const synced = overriddenBy(scene, view.layers.slice(0, at), layer, key);
        if (synced === undefined || replacerOf(view.layers.slice(at + 1), key)) continue;
        const names = readersOf(view, key).map(
          ({ leaseId }) => lastInstanceOf(scene.parts.reader, leaseId)?.name ?? '',
        );
        const override = described(scene, { namespace: layer.namespace, key }, synced);
        const services = [...new Set([...(found.get(override.path)?.services ?? []), ...names])];
        if (names.length > 0 && found.size < MAX_LISTED) found.set(override.path, { ...override, services });
      }
  return [...found.values()];
}

/** The synced key at, above or below a hand-set one, in the last earlier layer that has one. */
function overriddenBy({ files }: Scene, earlier: readonly Layer[], layer: Layer, key: string): Place | undefined {
  for (const { namespace, synced, syncedBelow } of earlier.toReversed()) {
    const below = replacesBelow(layer.values.get(key)) ? syncedBelow.get(key) : undefined;
    const near = [key, ...keysAbove(key)].find((each) => synced.has(each)) ?? below;
    if (near !== undefined && (files.has(layer.namespace) || files.has(namespace))) return { namespace, key: near };
  }
  return undefined;
}

/** Of a layer that the caller may not read, this tells no more of a key than the caller's own key has. */
function described({ parts, may }: Scene, edit: Place, synced: Place): Omit<Override, 'services'> {
  const mayRead = ({ namespace }: Place): boolean =>
    may({ permission: 'read', range: prefixRange(settingKey(namespace)) });
  const pathOf = (place: Place, other: Place): string =>
    `${place.namespace}/${mayRead(place) ? place.key : place.key.slice(0, other.key.length)}`;
  return {
    path: pathOf(edit, synced),
    overrides: pathOf(synced, edit),
    ...(mayRead(edit)
      ? lastEditOf(parts.reader, edit.namespace, edit.key)
      : { author: '', comment: '', updatedAtMs: null }),
  };
}
