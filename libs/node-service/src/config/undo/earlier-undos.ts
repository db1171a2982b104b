// Reverting an undo would bring the bad value back. So an undo of all continues the undos before it, and any other is refused.
import type { RecordedChange } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { isSyncComment, namespacePrefixOf, type StateReader } from '@latchkey/state-machine';
import { keysWithHistory } from '../../kv/pages.js';
import { wireError } from '../../wire/wire-error.js';
import { isSame } from '../settings/json-values.js';
import { lastStep, type Step } from './past-change.js';

/** A switch that is flipped for a new incident has had that value before, too. */
const MAX_TAKING_BACK_MS = 24 * 3_600_000;

export const undoComment = (revision: number): string => `undo of revision ${revision}`;
/** The dashboard leaves out the "of". */
export const isUndoComment = (comment: string): boolean => /^undo (of )?revision \d+( \[forced\])?$/.test(comment);

/** The change that this undo, or this series of undos, began with. Any other change is its own origin. */
function originOf(reader: StateReader, step: Step): Step {
  let origin = step;
  while (isUndoComment(origin.version.comment)) {
    const previous = stepBefore(reader, origin);
    if (previous === null) break;
    origin = previous;
  }
  return origin;
}

const stepBefore = ({ configHistory }: StateReader, { version }: Step): Step | null =>
  lastStep(configHistory.versions(version.key), version.modRevision - 1);

/**
 * The change to undo when the caller names no revision.
 * @param last the steps of the last change
 * @throws WireError if that may be a sync's undo under another comment, which only the caller knows
 */
export function* meantChange(reader: StateReader, last: readonly Step[]): Steps<readonly Step[]> {
  const origins: Step[] = [];
  for (const step of last) {
    const origin = originOf(reader, step);
    const synced = origin === step ? syncTakenBack(reader, step) : undefined;
    const { modRevision } = step.version;
    if (synced !== undefined)
      throw wireError(
        'REVISION_MISMATCH',
        `revision ${modRevision} restored a value from before the sync of revision ${synced}; nothing was undone. To undo the rest of that sync, add --revision ${synced}. To bring its value back, add --revision ${modRevision}`,
      );
    origins.push(origin);
    yield 8;
  }
  return origins;
}

/**
 * An undo under a comment of its own, a rollback, a reverted commit and a repair by hand look alike: they restore recent
 * values. Only a caller who did that themselves, and gave no reason, is taken to know. @throws WireError
 */
export function* refuseSecondUndo(
  reader: StateReader,
  steps: readonly Step[],
  { revision, author, comment }: RecordedChange,
  caller: string,
): Steps {
  if (!isUndoComment(comment)) {
    if (author === caller && comment === '') return;
    if (!(yield* onlyRestores(reader, steps)) && !(yield* revertsPrevious(reader, steps))) return;
  }
  throw wireError(
    'REVISION_MISMATCH',
    `the last change, revision ${revision}, took back an earlier one; nothing was undone. To bring back what it replaced, add --revision ${revision}`,
  );
}

function* onlyRestores(reader: StateReader, steps: readonly Step[]): Steps<boolean> {
  const written = steps.filter(({ version }) => version.value !== null);
  if (written.length === 0) return yield* removesAddition(reader, steps);
  let isRestoring = false;
  for (const step of written) {
    // A new key beside the restored ones, such as a guard against the same mistake, changes nothing about that.
    if (restoresEarlier(reader, step, MAX_TAKING_BACK_MS)) isRestoring = true;
    else if (step.before !== null) return false;
    yield 8;
  }
  return isRestoring;
}

/** Whether the steps restore every value that the change just before them had replaced, whatever else they edit. */
function* revertsPrevious(reader: StateReader, steps: readonly Step[]): Steps<boolean> {
  const own = new Map(steps.map(({ version }) => [version.key, version]));
  const revision = steps[0]?.version.modRevision ?? 0;
  let previous: Step[] = [];
  for (const prefix of new Set(Array.from(own.keys(), namespacePrefixOf)))
    for (const key of keysWithHistory(reader, prefix)) {
      yield 4;
      const step = lastStep(reader.configHistory.versions(key), revision - 1);
      const newest = previous[0]?.version.modRevision ?? 0;
      if (step === null || step.version.modRevision < newest) continue;
      if (step.version.modRevision > newest) previous = [];
      previous.push(step);
    }
  const isTakenBack = ({ version, before }: Step): boolean => {
    const later = own.get(version.key);
    return (
      later !== undefined &&
      before !== undefined &&
      isSame(later.value, before) &&
      later.updatedAtMs - version.updatedAtMs <= MAX_TAKING_BACK_MS
    );
  };
  return previous.some(({ before }) => before !== null) && previous.every(isTakenBack);
}

/** Any key was once absent. So deletions take a change back only if they remove all that it added to other settings, and soon. */
function* removesAddition(reader: StateReader, deletions: readonly Step[]): Steps<boolean> {
  const revisions = new Set<number>();
  for (const step of deletions) {
    const added = stepBefore(reader, step);
    if (added?.before !== null || step.version.updatedAtMs - added.version.updatedAtMs > MAX_TAKING_BACK_MS)
      return false;
    revisions.add(added.version.modRevision);
    yield 8;
  }
  const deleted = new Set(deletions.map(({ version }) => version.key));
  let hasOthers = false;
  for (const prefix of new Set(Array.from(deleted, namespacePrefixOf)))
    for (const key of keysWithHistory(reader, prefix)) {
      yield 4;
      if (deleted.has(key)) continue;
      if (reader.configHistory.versions(key).some(({ modRevision }) => revisions.has(modRevision))) return false;
      hasOthers = true;
    }
  return hasOthers && revisions.size === 1;
}

/** Whether the setting had the step's value before, at most `withinMs` earlier. */
const restoresEarlier = ({ configHistory }: StateReader, { version }: Step, withinMs: number = Infinity): boolean =>
  configHistory
    .versions(version.key)
    .some(
      (each, at, all) =>
        each.modRevision < version.modRevision &&
        isSame(each.value, version.value) &&
        version.updatedAtMs - (all[at + 1] ?? each).updatedAtMs <= withinMs,
    );

/** The revision of the sync whose value this step has replaced with an earlier one. */
function syncTakenBack(reader: StateReader, step: Step): number | undefined {
  const { value, comment } = step.version;
  const previous = stepBefore(reader, step)?.version;
  if (previous === undefined || isSyncComment(comment) || !isSyncComment(previous.comment)) return undefined;
  return value === null || restoresEarlier(reader, step) ? previous.modRevision : undefined;
}

/** A setting that has the step's value again counts as unchanged, whatever was written in between. */
export function despiteUndos(reader: StateReader, step: Step): Step {
  const last = lastStep(reader.configHistory.versions(step.version.key), Infinity) ?? step;
  return isSame(last.version.value, step.version.value) ? { ...step, ifRevision: last.ifRevision } : step;
}
