// The three values that a sync compares for a key: the file's, the stored one, and the base.
import { isOverwritten, keysAbove } from '@latchkey/config/jobs';
import type { Snapshot } from '../settings/snapshots.js';
import type { Bases } from './bases.js';
import { fieldAbove, isSame, isSameButForOrder, isSecret, textOf, type Value } from '../settings/json-values.js';
import type { Ownership } from './ownership.js';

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

export type Three = Readonly<Record<'file' | 'stored' | 'base', Value>>;

/** A key that is stored below an object overrides that field, so the field is what the file says of it, or said. */
export function valuesOf(sides: Sides, key: string): Three {
  const held = sides.stored.get(key) ?? null;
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

/** False if the history that would tell whether the key had a base has been cut. */
export const isBaseKnown = ({ bases }: Sides, key: string, { stored, base }: Three): boolean =>
  base !== null || !(bases.doubtful.has(key) || (stored === null && bases.head.isPurged));
