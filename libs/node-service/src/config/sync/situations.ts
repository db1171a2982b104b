// Finds a key's row in the decision table.
import { FLAG_FIELDS, keysAbove } from '@latchkey/config/jobs';
import type { Snapshot } from '../settings/snapshots.js';
import type { Base } from './bases.js';
import type { Situation } from './decision-table.js';
import { fieldAt, isSame, isSameButForOrder, isSecret } from '../settings/json-values.js';
import { isBaseKnown, type Sides, type Three } from './key-values.js';

export function situationOf(sides: Sides, key: string, three: Three): Situation {
  if (isSecret(three.stored)) return ofSecret(sides, key, three);
  if (isLeftToOthers(sides, key, three)) return 'ofOtherSource';
  if (isSame(three.file, three.stored)) return ofAgreement(sides, key, three);
  if (rivalOf(sides, key, three) !== undefined) return ofRivalry(three);
  // A key that is new to this source is unedited only if it is new to all.
  if (isUnedited(sides, key, three) && !sides.foreign.has(key)) return 'changedInFile';
  return ofHandEdit(sides, key, three);
}

/** The other source to name when the file's value meets a different stored one. */
export function ownerOf(sides: Sides, key: string, three: Three): Base | undefined {
  if (isSecret(three.stored)) return undefined;
  // Without a claim of its own, this source has no base by which to keep an edit of another's key.
  const isTheirs = !sides.own.has(key) || isUnedited(sides, key, three);
  return rivalOf(sides, key, three) ?? (isTheirs ? sides.foreign.get(key)?.[0] : undefined);
}

function ofSecret({ plainAt }: Sides, key: string, { file, stored, base }: Three): Situation {
  // The placeholder in a file is read as the stored secret.
  if (file === null || isSame(file, stored)) return 'secretNotInFile';
  return base !== null && isSameButForOrder(plainAt(key), base) ? 'secretOverFile' : 'secretChangedInFile';
}

function ofAgreement({ stored, own }: Sides, key: string, { file, base }: Three): Situation {
  if (file === null) return 'droppedByBoth';
  // The field gets its own key back, which can have a base.
  if (!stored.has(key)) return 'fileAgreesWithObject';
  return own.get(key)?.claim.isPinned === false && isSame(file, base) ? 'unchanged' : 'fileAgrees';
}

function ofRivalry({ file, stored, base }: Three): Situation {
  // The order of a shared value is the other source's too.
  const isUnchanged = isSame(stored, base) ? isSame : isSameButForOrder;
  return isUnchanged(file, base) ? 'changedByOtherSource' : 'contradictsOtherSource';
}

function ofHandEdit(sides: Sides, key: string, { file, stored, base }: Three): Situation {
  if (file === null && base === null) {
    if (isFieldOfDroppedFlag(sides, key)) return 'fieldOfDroppedFlag';
    return overlapsFile(sides, key) ? 'overlapsFile' : 'inNoFile';
  }
  // A formatter may sort the fields of a value while its edit stands.
  if (isSameButForOrder(file, base)) return 'changedByHand';
  if (isSameButForOrder(file, stored) && !sides.foreign.has(key)) return 'fileAgreesButForOrder';
  return base === null ? 'differsWithoutBase' : 'changedByBoth';
}

/** The base of another source whose file disagrees. */
const rivalOf = ({ foreign }: Sides, key: string, { file }: Three): Base | undefined =>
  foreign.get(key)?.find(({ value }) => !isSame(value, file));

function isUnedited(sides: Sides, key: string, three: Three): boolean {
  const { file, stored, base } = three;
  if (!isBaseKnown(sides, key, three) || sides.own.get(key)?.claim.isPinned === true) return false;
  // An order alone makes no conflict, but only a changed file replaces it.
  return isSame(stored, base) || (isSameButForOrder(stored, base) && !isSame(file, base));
}

function isLeftToOthers(sides: Sides, key: string, { file, stored }: Three): boolean {
  if (sides.foreign.has(key)) return !sides.file.has(key) && (file === null || isSame(file, stored));
  return file === null && !sides.own.has(key) && staysWithAnother(sides, key);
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
