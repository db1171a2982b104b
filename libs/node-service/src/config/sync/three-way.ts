// Compares three values for each key, as `kubectl apply` does: the file's, the stored one, and the base.
import { FLAG_FIELDS, isOverwritten, keysAbove } from '@latchkey/config/jobs';
import type { HandEdit } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { textOfBytes } from '../../wire/key-text.js';
import type { Snapshot } from '../snapshots.js';
import type { Base, Bases } from './bases.js';
import { fieldAbove, fieldAt, isSame, isSameButForOrder, isSecret, textOf, type Value } from './json-values.js';
import type { Ownership } from './ownership.js';

export type Edit = Omit<HandEdit<Uint8Array>, 'author' | 'comment' | 'updatedAtMs'>;

export type Sides = Pick<Ownership, 'own' | 'foreign' | 'baseValues'> & {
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
  /** Keys that have left the file, and need no deletion: they are deleted, secrets, or another source's too. */
  readonly released: string[];
};

type Three = Pick<Edit, 'file' | 'stored' | 'base'>;

export function* compareThreeWays(sides: Sides): Steps<Comparison> {
  const { file, stored, own } = sides;
  const comparison: Comparison = { changes: new Map(), edits: [], equal: [], adopted: [], released: [] };
  for (const key of new Set([...file.keys(), ...own.keys(), ...stored.keys()])) {
    compareKey(sides, key, comparison);
    // A field of an object takes as long as that object.
    yield file.has(key) && own.get(key)?.isEdited === false
      ? 4 + (((file.get(key)?.length ?? 0) + (stored.get(key)?.length ?? 0)) >> 4)
      : undefined;
  }
  yield* deleteRepeatedFields(sides, comparison);
  return comparison;
}

/** A field that was set by hand loses its own key once its object says the same. Otherwise it would defeat the object's next hand edit. */
function* deleteRepeatedFields({ file, stored }: Sides, comparison: Comparison): Steps {
  const finalOf = (key: string): Value =>
    (comparison.changes.has(key) ? comparison.changes.get(key) : stored.get(key)) ?? null;
  const deleted = new Set<string>();
  for (const key of [...comparison.equal, ...comparison.changes.keys()].filter((each) => !file.has(each))) {
    const field = fieldAbove(key, finalOf);
    if (field !== null && isSame(field, finalOf(key))) deleted.add(key);
    yield;
  }
  for (const key of deleted) comparison.changes.set(key, null);
  for (const list of ['equal', 'adopted'] as const)
    comparison[list] = comparison[list].filter((key) => !deleted.has(key));
}

function compareKey(sides: Sides, key: string, comparison: Comparison): void {
  const held = sides.stored.get(key) ?? null;
  const three = valuesOf(sides, key, held);
  const { file, stored, base } = three;
  const [own, others] = [sides.own.get(key), sides.foreign.get(key)];
  const isEqual = isSame(file, stored);
  // A secret belongs to no file: dropping its key, or giving the placeholder, leaves it alone.
  if ((isSecret(held) || (others !== undefined && !sides.file.has(key))) && (file === null || isEqual)) {
    if (own !== undefined && !sides.file.has(key)) comparison.released.push(key);
    return;
  }
  if (own === undefined && file === null && staysWithAnother(sides, key)) return;
  const isBaseKnown =
    base !== null || !(sides.bases.doubtful.has(key) || (stored === null && sides.bases.head.isPurged));
  const isPinned = own?.claim.isPinned === true;
  if (isEqual) {
    // The field gets its own key back, which can have a base.
    if (held !== stored) return void comparison.changes.set(key, file);
    if (file !== null) comparison.equal.push(key);
    else comparison.edits.push({ key, state: 'dropped', ...three, isBaseKnown });
    if (isPinned || own === undefined || !isSame(file, base))
      comparison[file === null ? 'released' : 'adopted'].push(key);
    return;
  }
  const rival = others?.find(({ value }) => !isSame(value, file));
  // An order alone makes no conflict, but only a changed file replaces it.
  const hasBase = isSame(stored, base) || (isSameButForOrder(stored, base) && !isSame(file, base));
  const isUnedited = isBaseKnown && !isSecret(held) && !isPinned && hasBase;
  // A key that is new to this source is unedited only if it is new to all.
  if (isUnedited && others === undefined) return void comparison.changes.set(key, file);
  const state = stateOf(sides, key, three, rival);
  // The file has the content of the edit, and adds an order.
  if (state === 'conflict' && others === undefined && isSameButForOrder(file, stored))
    return void comparison.changes.set(key, file);
  // Without a claim of its own, this source has no base by which to keep an edit of another's key.
  const holder = rival ?? (own === undefined || isUnedited ? others?.[0] : undefined);
  const owner = holder !== undefined &&
    state !== 'kept' &&
    !isSecret(held) && { source: textOfBytes(holder.claim.source) };
  comparison.edits.push({ key, state, file, stored: state === 'extra' ? null : stored, base, isBaseKnown, ...owner });
  if (state === 'overwritten') comparison.changes.set(key, file);
}

/** @param rival the base of another source whose file disagrees */
function stateOf(sides: Sides, key: string, { file, stored, base }: Three, rival: Base | undefined): Edit['state'] {
  const isExtra = file === null && base === null && !isFieldOfDroppedFlag(sides, key);
  const mustBeNamed = isSecret(stored) || (isExtra && !overlapsFile(sides, key));
  if (isOverwritten(sides.overwrite, key, mustBeNamed ? 'key' : rival ? 'folder' : 'nothing')) return 'overwritten';
  if (isExtra) return 'extra';
  // A formatter may sort the fields of a value while its edit stands. But the order of a shared value is the other source's too.
  const isUnchanged = rival !== undefined && isSame(stored, base) ? isSame : isSameButForOrder;
  return base !== null && isUnchanged(isSecret(stored) ? sides.plainAt(key) : file, base) ? 'kept' : 'conflict';
}

/** A key that is stored below an object overrides that field, so the field is what the file says of it, or said. */
function valuesOf(sides: Sides, key: string, held: Value): Three {
  const { file: files, baseValues, own, foreign, overwrite } = sides;
  const isField = held !== null && !isSecret(held);
  const given = files.get(key) ?? (isField ? fieldAbove(key, (each) => files.get(each)) : null);
  const base = baseValues.get(key) ?? (isField ? fieldAbove(key, (each) => baseValues.get(each)) : null);
  const stored = held ?? (given && fieldSetByHand(sides, key));
  if (given === null) return { file: null, stored, base };
  const { claim, isEdited = !foreign.has(key) } = own.get(key) ?? {};
  if (sides.isText === true && isEdited && stored !== null && textOf(given) === textOf(stored))
    return { file: stored, stored, base };
  const keepsOrder = claim?.stamp.form === 'unordered' && !isOverwritten(overwrite, key, 'key');
  const file = keepsOrder && isSameButForOrder(given, base) ? base : given;
  // A person has stored the file's value in another order, and the file has not asked for a new one since.
  const adoptsOrder =
    isEdited &&
    files.has(key) &&
    isSameButForOrder(file, held) &&
    (base === null || isSame(file, base)) &&
    !isOverwritten(overwrite, key, 'nothing');
  return { file: adoptsOrder ? held : file, stored, base };
}

/** What readers get for a key that is not stored, from an object that a person has set above it. */
function fieldSetByHand({ stored, file, bases }: Sides, key: string): Value {
  const above = keysAbove(key).findLast((each) => stored.has(each));
  if (above === undefined || file.has(above) || bases.byKey.has(above)) return null;
  return fieldAbove(key, (each) => stored.get(each));
}

/** Whether the key is a field of a shared value that this file drops. Its edit then concerns only the other source. */
function staysWithAnother({ file, own, foreign }: Sides, key: string): boolean {
  return keysAbove(key).some((each) => own.has(each) && foreign.has(each) && !file.has(each));
}

/** Without its flag, such a field would be an invalid flag. */
function isFieldOfDroppedFlag({ file, baseValues }: Sides, key: string): boolean {
  return keysAbove(key).some(
    (flag) =>
      !file.has(flag) &&
      FLAG_FIELDS.includes(key.slice(flag.length + 1).split('/')[0] ?? '') &&
      fieldAt(baseValues.get(flag), ['variants']) !== null,
  );
}

const FOLDERS = new WeakMap<Snapshot, ReadonlySet<string>>();

function overlapsFile({ file }: Sides, key: string): boolean {
  const folders = FOLDERS.get(file) ?? new Set([...file.keys()].flatMap((each) => keysAbove(each)));
  FOLDERS.set(file, folders);
  return folders.has(key) || keysAbove(key).some((each) => file.has(each));
}
