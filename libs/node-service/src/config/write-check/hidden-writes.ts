// Finds the writes that no running reader would see, or not as they were meant.
import { isFolder, keysAbove } from '@latchkey/config/jobs';
import { SECRET_MASK, type ConfigWarning } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import {
  folderOf,
  isSecretValue,
  key as toKey,
  namesOf,
  singleKey,
  type Reader,
  type StateReader,
} from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { currentKeys } from '../../kv/pages.js';
import { namespaceOfPrefix } from '../readers/wire-rollout.js';
import { bytesOfText, textOfBytes } from '../../wire/key-text.js';
import { parsed } from '../settings/shadows.js';
import { firstOf, warningAbout } from '../settings/warning-text.js';
import { heldValues, type Held } from './altered-values.js';
import type { Layers } from './intended-writes.js';

type Scene = {
  readonly reader: StateReader;
  readonly layers: Layers;
  readonly may: Guard['may'];
  /** That of the change which the write takes back, or 0. */
  readonly undoneRevision: number;
  /** A folder has every layer, and its plan says what the later ones override. */
  readonly isSync: boolean;
};
/** An innermost value of a written setting. */
type Field = { readonly prefix: string; readonly name: string; readonly path: string; readonly value: unknown };

const NULL_JSON = Buffer.from('null');
const MAX_DEPTH = 16;

/** Objects to any change that keys below or later layers hide from every reader, and to a key that takes another's place. */
export function* hiddenWrites(scene: Scene, views: readonly Reader[]): Steps<readonly ConfigWarning[]> {
  const { reader, layers, isSync } = scene;
  const isSingle = !isSync && layers.size === 1 && [...layers.values()].every(({ size }) => size === 1);
  const [covered, below] = [new Set<string>(), new Set<string>()];
  const [overridden, later] = [new Set<string>(), new Set<string>()];
  const heldAt = heldValues(reader);
  for (const [prefix, values] of layers) {
    const touched = views.filter((view) => view.prefixes.includes(prefix) && namesOf(values).touches(view));
    const hasLater = !isSync && touched.some(({ prefixes }) => prefixes.at(-1) !== prefix);
    for (const [name, value] of touched.length === 0 ? [] : values) {
      yield touched.length;
      if (value === null) continue;
      const stored = reader.get(toKey(prefix + name))?.value;
      const lost = stored === undefined ? replacedAbove(scene, heldAt, touched, { prefix, name }) : undefined;
      if (lost !== undefined)
        return warningAbout(
          'SHADOWED',
          [textOfBytes(name)],
          (named) =>
            `${named} would turn the value of ${lost} into an object; set ${lost} as a whole, or delete it first`,
        );
      if (!hasLater && !hasKeysBelow(reader, prefix + name)) continue;
      // A larger write may repeat a stored value, as a script that seeds the settings does, or have a blank section.
      if (!isSingle && Buffer.compare(stored ?? NULL_JSON, value) === 0) continue;
      for (const field of changedFields(prefix, name, { stored, value })) {
        const hiders: string[] = [];
        const readers = touched.filter((view) => reads(view, field));
        for (const view of readers) hiders.push(...(yield* hiderOf(scene, view, field)));
        for (const key of hiders.length < readers.length ? [] : hiders) {
          (key.startsWith(prefix) ? covered : overridden).add(textOfBytes(name));
          if (!key.startsWith(prefix)) later.add(textOfBytes(key).split('/')[1] ?? '');
          else below.add(mayRead(scene, key) ? textOfBytes(key.slice(prefix.length)) : namespaceOfPrefix(prefix));
        }
      }
    }
  }
  return warningAbout('SHADOWED', below.size > 0 || isSync ? [...covered] : [...overridden], (named) =>
    below.size > 0
      ? `keys below ${named} override it (${firstOf(below)}); set those, or delete them${isSync ? '' : ' with --replace (replace: true)'}`
      : `every instance that reads ${named} has a later layer that overrides it (${firstOf(later)}); change it there`,
  );
}

const hasKeysBelow = (reader: StateReader, key: string): boolean => currentKeys(reader, `${key}/`).next().done !== true;

/** The value above a new key that readers would lose, as `hosts` for `hosts/0`. A later layer may replace any but a list. */
function replacedAbove(
  scene: Scene,
  heldAt: Held,
  views: readonly Reader[],
  { prefix, name }: Pick<Field, 'prefix' | 'name'>,
): string | undefined {
  const isWritten = (layer: string, path: string): boolean =>
    [path, ...keysAbove(path)].some((each) => scene.layers.get(layer)?.has(each));
  for (const path of keysAbove(name).filter((each) => !hasKeysBelow(scene.reader, prefix + each)))
    for (const view of views.filter((each) => `${path}/`.startsWith(folderOf(each.path)))) {
      const stack = view.prefixes.slice(0, view.prefixes.lastIndexOf(prefix) + 1);
      const layer = stack.findLast(
        (each) => (heldAt(each, path) ?? null) !== null || hasKeysBelow(scene.reader, each + path),
      );
      if (layer === undefined || isWritten(layer, path) || hasKeysBelow(scene.reader, layer + path)) continue;
      const held = heldAt(layer, path);
      // A reader whose whole value is no object may be waiting for this repair.
      const isLost = Array.isArray(held) || (!isFolder(held) && layer === prefix && path !== view.path);
      if (isLost && mayRead(scene, layer + path)) return textOfBytes(path);
    }
  return undefined;
}

/** An undo may take back a change that readers never saw. A key that was written since is an objection, as for any write. */
const hidTheUndone = ({ reader, undoneRevision }: Scene, key: string): boolean =>
  (reader.get(toKey(key))?.modRevision ?? Infinity) <= undoneRevision;

const mayRead = ({ may }: Scene, key: string): boolean => may({ permission: 'read', range: singleKey(toKey(key)) });

const reads = ({ path: own, isLayered }: Reader, { name, path }: Field): boolean =>
  (isLayered || `${name}/`.startsWith(folderOf(own))) &&
  (`${path}/`.startsWith(folderOf(own)) || own.startsWith(`${path}/`));

/** The fields that a write changes, or all if it changes none. */
function changedFields(
  prefix: string,
  name: string,
  { stored, value }: { readonly stored: Uint8Array | undefined; readonly value: Uint8Array },
): readonly Field[] {
  const before = new Map(stored === undefined ? [] : fieldsOf(name, valueOf(stored)));
  const all = Array.from(fieldsOf(name, valueOf(value)), ([path, each]) => ({ prefix, name, path, value: each }))
    // The mask stands for the secret below.
    .filter(({ value: each }) => each !== SECRET_MASK);
  const changed = all.filter(({ path, value: each }) => !isSame(before.get(path), each));
  // To remove a field is a change too, which this does not judge.
  return changed.length > 0 || before.size > all.length ? changed : all;
}

/** A secret equals nothing. */
const valueOf = (bytes: Uint8Array): unknown => (isSecretValue(bytes) ? undefined : parsed(bytes));
const isSame = (one: unknown, other: unknown): boolean =>
  one !== undefined && JSON.stringify(one) === JSON.stringify(other);

function* fieldsOf(path: string, value: unknown, depth: number = 0): Generator<readonly [string, unknown]> {
  const entries = isFolder(value) && depth < MAX_DEPTH ? Object.entries(value) : [];
  if (entries.length === 0) yield [path, value];
  for (const [name, each] of entries) yield* fieldsOf(`${path}/${bytesOfText(name)}`, each, depth + 1);
}

/** The key that gives the reader another value in place of the field. The list is empty if there is none. */
function* hiderOf(scene: Scene, view: Reader, field: Field): Steps<readonly string[]> {
  const { reader, layers } = scene;
  const { prefix, name, path, value } = field;
  for (const layer of view.prefixes.slice(view.prefixes.lastIndexOf(prefix)).toReversed()) {
    const written = layers.get(layer);
    const valueAt = (each: string): Uint8Array | null =>
      (written?.has(each) === true ? written.get(each) : reader.get(toKey(layer + each))?.value) ?? null;
    for (const each of [path, ...keysAbove(path).toReversed()]) {
      if (layer === prefix && each === name) break;
      const held = valueAt(each);
      // Null replaces only its own key.
      if (held === null || (each !== path && NULL_JSON.equals(held))) continue;
      const isEqual = mayRead(scene, layer + each) && isSame(new Map(fieldsOf(each, valueOf(held))).get(path), value);
      // A key that the same write names is meant to win.
      return isEqual || written?.has(each) === true || hidTheUndone(scene, layer + each) ? [] : [layer + each];
    }
    // A folder wins over a plain value of the same name.
    for (const key of isFolder(value) || value === undefined ? [] : currentKeys(reader, `${layer}${path}/`)) {
      if (written?.has(key.slice(layer.length)) !== true && !hidTheUndone(scene, key)) return [key];
      yield;
    }
    yield;
  }
  return [];
}
