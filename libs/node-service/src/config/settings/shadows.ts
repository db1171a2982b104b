// Finds the written values that services would not see in full. Such a value is shadowed: a key below it, or a later layer,
// overrides a part of it.
import type { Steps } from '@latchkey/scheduler';
import {
  ChangedNames,
  isSecretValue,
  key as toKey,
  namesOutsideFolder,
  mayStillRead,
  type Reader,
  type StateReader,
} from '@latchkey/state-machine';
import { currentKeys } from '../../kv/pages.js';
import { bytesOfText, textOfBytes } from '../../wire/key-text.js';

/** `value` is JSON text or a stored secret; null deletes. */
export type Write = {
  readonly key: string;
  readonly value: Uint8Array | null;
  readonly secret?: boolean;
  readonly ifRevision?: number | undefined;
};

/** The written keys that are hidden, and some of what hides them. */
export type Shadows = { readonly keys: Set<string>; readonly causes: Set<string> };

export type Scene = {
  readonly reader: StateReader;
  readonly prefix: string;
  readonly nowMs: number;
  /** Keys below were reviewed at this revision, so only later writes count. */
  readonly reviewedRevision?: number;
};

const ABSENT = Symbol('the value lacks this field');
const OPAQUE = Symbol('a secret, a deletion, or a value that has no fields');
const NULL_JSON = Buffer.from('null');

/**
 * Finds the keys below a written one that override its fields. One that the same request names is intended, and so is a
 * secret beside an object.
 * @param mayRead otherwise no values are compared, because the result would confirm a guess
 */
export function* shadowsBelow(
  { reader, prefix, reviewedRevision = 0 }: Scene,
  writes: readonly Write[],
  mayRead: boolean,
): Steps<Shadows> {
  const shadows: Shadows = { keys: new Set(), causes: new Set() };
  let named: ReadonlySet<string> | undefined;
  for (const write of writes) {
    const folder = `${prefix}${bytesOfText(write.key)}/`;
    const fieldAt = fieldsOf(write);
    for (const below of currentKeys(reader, folder)) {
      yield;
      const name = textOfBytes(below.slice(prefix.length));
      const { value: stored, modRevision = 0 } = reader.get(below) ?? {};
      named ??= new Set(writes.map(({ key }) => key));
      if (stored === undefined || modRevision <= reviewedRevision || named.has(name)) continue;
      const field = fieldAt(textOfBytes(below.slice(folder.length)));
      if (
        isSecretValue(stored) ? field === ABSENT : mayRead && JSON.stringify(field) === JSON.stringify(parsed(stored))
      )
        continue;
      shadows.keys.add(write.key);
      if (mayRead) shadows.causes.add(name);
    }
    if (writes.length > 1) yield;
  }
  return shadows;
}

/** Keys of which every reader has a later layer that overrides some part. */
export function* shadowsOfLayers(scene: Scene, writes: readonly Write[]): Steps<Shadows> {
  const shadows: Shadows = { keys: new Set(), causes: new Set() };
  const views = [...scene.reader.readers.byView(scene.prefix)].flatMap((readers) => firstAllowed(scene, readers) ?? []);
  if (views.every(({ prefixes }) => prefixes.at(-1) === scene.prefix)) return shadows;
  const byName = new Map(writes.flatMap((write) => (write.value === null ? [] : [[bytesOfText(write.key), write]])));
  const names = new ChangedNames(byName.keys());
  /** The layers that hide each write. Null once a reader sees all of its value. */
  const hiders = new Map<Write, Set<string> | null>();
  for (const view of views) {
    for (const name of names.within(view)) {
      const write = byName.get(name);
      if (write === undefined || hiders.get(write) === null) continue;
      const layer = yield* hidingLayer(scene, view, write);
      hiders.set(write, layer === null ? null : (hiders.get(write) ?? new Set<string>()).add(layer));
    }
    yield;
  }
  for (const [{ key }, layers] of hiders) {
    if (layers === null) continue;
    shadows.keys.add(key);
    for (const layer of layers) shadows.causes.add(textOfBytes(layer).split('/')[1] ?? '');
  }
  return shadows;
}

/** The first reader that may still read. One that has lost its grant or token gets no value, whatever its layers. */
function firstAllowed({ reader, nowMs }: Scene, readers: ReadonlyMap<string, Reader>): Reader | undefined {
  for (const each of readers.values()) if (mayStillRead(reader.auth, each, nowMs)) return each;
  return undefined;
}

function* hidingLayer({ reader, prefix }: Scene, view: Reader, write: Write): Steps<string | null> {
  const name = bytesOfText(write.key);
  const fieldAt = fieldsOf(write);
  for (const layer of view.prefixes.slice(view.prefixes.lastIndexOf(prefix) + 1)) {
    yield;
    // A roll-out in that layer is about to override it.
    const valueAt = (each: string): Uint8Array | undefined =>
      reader.rollouts.running.get(layer)?.candidate.get(each) ?? reader.get(toKey(layer + each))?.value;
    // Null replaces only its own key.
    if (
      valueAt(name) !== undefined ||
      namesOutsideFolder({ path: name, isLayered: true }).some(
        (above) => !NULL_JSON.equals(valueAt(above) ?? NULL_JSON),
      )
    )
      return layer;
    for (const below of currentKeys(reader, `${layer}${name}/`)) {
      const path = below.slice(layer.length);
      if (new ChangedNames([path]).touches(view) && fieldAt(textOfBytes(path.slice(name.length + 1))) !== ABSENT)
        return layer;
      yield;
    }
  }
  return null;
}

/** Parses the value only if a field is asked for. */
function fieldsOf({ value, secret }: Write): (path: string) => unknown {
  let whole: unknown;
  return (path) => {
    whole ??= value === null || secret === true || isSecretValue(value) ? OPAQUE : parsed(value);
    let field = whole;
    for (const name of path.split('/')) {
      if (typeof field !== 'object' || field === null || Array.isArray(field)) return OPAQUE;
      if (!Object.hasOwn(field, name)) return ABSENT;
      field = Reflect.get(field, name);
    }
    return field;
  };
}

/** Parses a value as JSON, or else returns its text, because the key-value API can store anything. */
export function parsed(value: Uint8Array): unknown {
  const text = Buffer.from(value.buffer, value.byteOffset, value.length).toString();
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
