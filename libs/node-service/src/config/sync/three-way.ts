// Compares three values for each key, as `kubectl apply` does: the file's, the stored one, and the base.
import { isOverwritten } from '@latchkey/config/jobs';
import type { HandEdit } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { textOfBytes } from '../../wire/key-text.js';
import { DECISIONS, type Decision } from './decision-table.js';
import { fieldAbove, isSame, type Value } from '../settings/json-values.js';
import { isBaseKnown, valuesOf, type Sides, type Three } from './key-values.js';
import { ownerOf, situationOf } from './situations.js';

export type Edit = Omit<HandEdit<Uint8Array>, 'author' | 'comment' | 'updatedAtMs'>;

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
  const three = valuesOf(sides, key);
  const { outcome, overwrite }: Decision = DECISIONS[situationOf(sides, key, three)];
  const { changes, edits, equal, adopted, released } = comparison;
  if (overwrite !== undefined && isOverwritten(sides.overwrite, key, overwrite)) {
    edits.push(editOf(sides, key, three, 'overwritten'));
    changes.set(key, three.file);
    return;
  }
  switch (outcome) {
    case 'none':
      equal.push(key);
      return;
    case 'write':
      changes.set(key, three.file);
      return;
    case 'adopt':
      equal.push(key);
      adopted.push(key);
      return;
    case 'leave':
      if (sides.own.has(key) && !sides.file.has(key)) released.push(key);
      return;
    case 'dropped':
      edits.push(editOf(sides, key, three, outcome));
      released.push(key);
      return;
    case 'kept':
    case 'extra':
    case 'conflict':
      edits.push(editOf(sides, key, three, outcome));
  }
}

function editOf(sides: Sides, key: string, three: Three, state: Edit['state']): Edit {
  const owner = state === 'kept' ? undefined : ownerOf(sides, key, three);
  return {
    key,
    state,
    ...three,
    ...(state === 'extra' && { stored: null }),
    isBaseKnown: isBaseKnown(sides, key, three),
    ...(owner && { source: textOfBytes(owner.claim.source) }),
  };
}
