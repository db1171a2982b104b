// Compares three values for each key, as `kubectl apply` does: the file's, the stored one, and the base.
import { FLAG_FIELDS, isSameJson, keysAbove, settingJson } from '@latchkey/config/jobs';
import type { HandEdit } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { isSecretValue } from '@latchkey/state-machine';
import type { Snapshot } from '../snapshots.js';
import type { Bases } from './bases.js';

type Value = Uint8Array | null;
export type Edit = Omit<HandEdit<Uint8Array>, 'author' | 'comment' | 'updatedAtMs'>;

type Sides = {
  /** The file's settings as they would be stored, so a secret is encrypted. */
  readonly file: Snapshot;
  /** The same before encryption. */
  readonly plainAt: (key: string) => Value;
  readonly stored: Snapshot;
  readonly bases: Bases;
  /** See the request's field. */
  readonly overwrite: true | ReadonlySet<string>;
  /** The file's format has no types, so its `80` equals both the text and the number. */
  readonly isText?: boolean;
};

export type Comparison = {
  /** What to store; null deletes. */
  readonly changes: Map<string, Value>;
  readonly edits: Edit[];
  /** The keys whose stored value is the file's. */
  equal: string[];
  /** Those of them whose base is another value. */
  adopted: string[];
  /** Keys of the base that are neither stored nor in the file. */
  readonly dropped: string[];
};

export function* compareThreeWays(sides: Sides): Steps<Comparison> {
  const { file, stored, bases } = sides;
  const comparison: Comparison = { changes: new Map(), edits: [], equal: [], adopted: [], dropped: [] };
  for (const key of new Set([...file.keys(), ...bases.known.keys(), ...stored.keys()])) {
    compareKey(sides, key, comparison);
    yield;
  }
  yield* deleteRepeatedFields(sides, comparison);
  return comparison;
}

/** A field that was set by hand loses its key once its object says the same. Otherwise it would defeat the object's next hand edit. */
function* deleteRepeatedFields({ file, stored }: Sides, comparison: Comparison): Steps {
  const finalOf = (key: string): Value =>
    (comparison.changes.has(key) ? comparison.changes.get(key) : stored.get(key)) ?? null;
  const deleted = new Set<string>();
  for (const key of new Set([...comparison.equal, ...comparison.changes.keys()])) {
    const above = file.has(key) ? undefined : keysAbove(key).findLast((each) => finalOf(each) !== null);
    const field =
      above === undefined ? null : fieldAt(finalOf(above) ?? undefined, key.slice(above.length + 1).split('/'));
    if (field !== null && isSame(field, finalOf(key))) deleted.add(key);
    yield;
  }
  for (const key of deleted) comparison.changes.set(key, null);
  for (const list of ['equal', 'adopted'] as const)
    comparison[list] = comparison[list].filter((key) => !deleted.has(key));
}

function isOverwritten(
  sides: Sides,
  key: string,
  { isSecret, isExtra }: Record<'isSecret' | 'isExtra', boolean>,
): boolean {
  const { overwrite } = sides;
  if (overwrite !== true && overwrite.has(key)) return true;
  const isCovered = overwrite === true || keysAbove(key).some((above) => overwrite.has(above));
  return isCovered && !isSecret && (!isExtra || overlapsFile(sides, key));
}

function compareKey(sides: Sides, key: string, comparison: Comparison): void {
  const own = sides.stored.get(key) ?? null;
  const isSecret = own !== null && isSecretValue(own);
  const { file: given, base } = fileAndBase(sides, key, own !== null && !isSecret);
  // A secret belongs to no file: dropping its key, or giving the placeholder, leaves it alone.
  if (isSecret && (given === null || isSame(given, own))) return;
  const stored = own ?? (given && fieldSetByHand(sides, key));
  const file =
    sides.isText === true && given !== null && stored !== null && textOf(given) === textOf(stored) ? stored : given;
  const isBaseKnown = base !== null || !(sides.bases.unknown.has(key) || (stored === null && sides.bases.isPurged));
  const isPinned = sides.bases.known.get(key)?.isPinned === true;
  const isExtra = file === null && base === null && !isFieldOfDroppedFlag(sides, key);
  const givesWay = isOverwritten(sides, key, { isSecret, isExtra });
  if (isExtra && !givesWay)
    return void comparison.edits.push({ key, state: 'extra', file, stored: null, base, isBaseKnown });
  if (isSame(file, stored)) {
    // The field gets its own key back, which can have a base.
    if (own !== stored) return void comparison.changes.set(key, file);
    if (file !== null) comparison.equal.push(key);
    else if (base !== null) comparison.edits.push({ key, state: 'dropped', file, stored, base, isBaseKnown });
    if (isPinned || !isSame(file, base)) comparison[file === null ? 'dropped' : 'adopted'].push(key);
    return;
  }
  if (isBaseKnown && !isSecret && !isPinned && isSame(stored, base)) return void comparison.changes.set(key, file);
  const isFileUnchanged = base !== null && isSame(isSecret ? sides.plainAt(key) : file, base);
  const state = givesWay ? 'overwritten' : isFileUnchanged ? 'kept' : 'conflict';
  comparison.edits.push({ key, state, file, stored, base, isBaseKnown });
  if (state === 'overwritten') comparison.changes.set(key, file);
}

/** What readers get for a key that is not stored, from an object that a person has set above it. */
function fieldSetByHand({ stored, file, bases }: Sides, key: string): Value {
  const above = keysAbove(key).findLast((each) => stored.has(each));
  if (above === undefined || file.has(above) || bases.known.has(above)) return null;
  return fieldAt(stored.get(above), key.slice(above.length + 1).split('/'));
}

/** Without its flag, such a field would be an invalid flag. */
function isFieldOfDroppedFlag({ file, bases }: Sides, key: string): boolean {
  return keysAbove(key).some(
    (flag) =>
      !file.has(flag) &&
      FLAG_FIELDS.includes(key.slice(flag.length + 1).split('/')[0] ?? '') &&
      fieldAt(bases.known.get(flag)?.value, ['variants']) !== null,
  );
}

const FOLDERS = new WeakMap<Snapshot, ReadonlySet<string>>();

function overlapsFile({ file }: Sides, key: string): boolean {
  const folders = FOLDERS.get(file) ?? new Set([...file.keys()].flatMap((each) => keysAbove(each)));
  FOLDERS.set(file, folders);
  return folders.has(key) || keysAbove(key).some((each) => file.has(each));
}

function textOf(bytes: Uint8Array): string {
  const json = settingJson(bytes);
  return typeof json === 'string' ? json : Buffer.from(bytes).toString();
}

/** A key that is stored below an object of the file overrides that field, so the field is what the file says of it, or said. */
function fileAndBase({ file, bases }: Sides, key: string, mayOverride: boolean): { file: Value; base: Value } {
  const own = { file: file.get(key) ?? null, base: bases.known.get(key)?.value ?? null };
  const objects = own.file === null && mayOverride ? keysAbove(key) : [];
  const above = objects.findLast((each) => file.has(each)) ?? objects.findLast((each) => bases.known.has(each));
  if (above === undefined) return own;
  const names = key.slice(above.length + 1).split('/');
  return {
    file: fieldAt(file.get(above), names),
    base: own.base ?? fieldAt(bases.known.get(above)?.value, names),
  };
}

function fieldAt(bytes: Uint8Array | undefined, names: readonly string[]): Value {
  let value = bytes === undefined ? undefined : settingJson(bytes);
  for (const name of names) {
    if (typeof value !== 'object' || value === null || Array.isArray(value) || !Object.hasOwn(value, name)) return null;
    value = Reflect.get(value, name);
  }
  return Buffer.from(JSON.stringify(value));
}

export function isSame(one: Value, other: Value): boolean {
  if (one === null || other === null) return one === other;
  if (Buffer.compare(one, other) === 0) return true;
  const json = settingJson(one);
  return json !== undefined && isSameJson(json, settingJson(other));
}

/**
 * The settings that a file is read against. They decide what its format leaves open, such as the type of `PORT=80` or whether a map
 * is one value. Hand edits are left out, or a file that has not changed would seem to have.
 */
export function* shapeOf(stored: Snapshot, { known }: Bases): Steps<Snapshot> {
  const shape = new Map(stored);
  for (const [key, { value }] of known) {
    const held = stored.get(key);
    if (!isSecretValue(value) && (held === undefined || !isSecretValue(held))) shape.set(key, value);
    for (const above of keysAbove(key)) {
      const object = stored.get(above);
      if (object !== undefined && !known.has(above) && !isSecretValue(object)) shape.delete(above);
    }
    yield;
  }
  return shape;
}
