import type { ConfigWarning } from '@latchkey/sdk';
import { accepts, declaredLeaves, usedOf, type Code } from './application.js';
import type { Reader } from './fleet.js';
import type { Intent } from './intents.js';
import { canonical, changesOf, EMPTY_STORE, inputOf, isBelow, isOverridden, isWithin, leavesOf } from './settings.js';
import { overlaps, reads, valueAt, withWrites, type Namespace, type Store, type Writes } from './settings.js';
import { check } from './violation.js';

/** A write, and the settings before and after it. */
export type Change = {
  readonly namespace: Namespace;
  readonly intent: Intent;
  readonly before: Store;
  readonly after: Store;
  /** The writes that differ from what was stored. */
  readonly changed: Writes;
};

export function changeOf(namespace: Namespace, intent: Intent, before: Store): Change {
  const { writes } = intent;
  const after = withWrites(before, namespace, writes);
  return { namespace, intent, before, after, changed: changesOf(before[namespace], writes) };
}

export const readsAny = (code: Code, namespace: Namespace, writes: Writes): boolean =>
  [...writes.keys()].some((key) => reads(code, namespace, key));

export const isAffected = (code: Code, { before, after }: Change): boolean =>
  canonical(inputOf(code, before)) !== canonical(inputOf(code, after));

/** What the write alone would give the reader at a leaf. */
const writtenFor = (code: Code, { namespace, intent }: Change, leaf: string): unknown =>
  valueAt(inputOf(code, withWrites(EMPTY_STORE, namespace, intent.writes)), leaf);

/** The leaves at and below a key that the reader uses, and takes from the namespace of the change. */
const leavesTaken = (code: Code, { namespace }: Change, key: string, store: Store): readonly string[] =>
  declaredLeaves(code).filter(
    (leaf) => reads(code, namespace, key) && isWithin(leaf, key) && !isOverridden(code, store, namespace, leaf),
  );

/**
 * The promise: every instance that reads what was written has it. An object is written whole, and a key is deleted whole, so no old
 * key below them may show. Secrets may, because no file has them.
 */
export function checkInEffect(change: Change, readers: readonly Reader[], store: Store): void {
  const { namespace, intent, changed } = change;
  const keys = [...intent.writes.keys()].filter((key) => !intent.placeholders.includes(key));
  for (const reader of readers) {
    // It rejects an earlier write, and this one has not changed what it reads.
    if (!accepts(reader, store) && !(readsAny(reader, namespace, changed) && isAffected(reader, change))) continue;
    for (const key of keys) {
      const oldKeys = [...store[namespace]].filter(([old]) => isBelow(old, key) && !intent.writes.has(old));
      for (const leaf of leavesTaken(reader, change, key, store)) {
        const [actual, wanted] = [valueAt(reader.value(), leaf), writtenFor(reader, change, leaf)];
        const isOld = oldKeys.some(
          ([old, { value, secret }]) => !secret && valueAt(value, leaf.slice(old.length + 1)) === actual,
        );
        const has = wanted === undefined ? actual === undefined || !isOld : actual === wanted;
        check(
          has,
          'falseSuccess',
          `${reader.name} has ${leaf} = ${canonical(actual)}, not ${canonical(wanted ?? 'nothing')}`,
        );
      }
    }
  }
}

/** A write without a warning has not gone past all instances, and has lost nothing. @param wereAsked by a check or a roll-out */
export function checkNothingLost(change: Change, readers: readonly Reader[], wereAsked: boolean): void {
  const { namespace, after, changed } = change;
  for (const [key, setting] of changed) {
    for (const leaf of leavesOf(key).filter(
      (each) => valueAt(setting?.value, each.slice(key.length + 1)) !== undefined,
    )) {
      const reading = readers.filter((each) => reads(each, namespace, key) && isWithin(leaf, each.path));
      const isHidden = reading.length > 0 && reading.every((each) => isOverridden(each, after, namespace, leaf));
      check(!isHidden, 'falseSuccess', `a later layer hides ${leaf} from every instance`);
      const isUsed = readers.some((each) => leavesTaken(each, change, key, after).includes(leaf));
      check(isUsed || !wereAsked, 'falseSuccess', `no instance uses ${leaf}`);
    }
  }
  if (!wereAsked) return;
  for (const reader of readers) {
    const [leaf] = defaultedLeaves(reader, change);
    check(leaf === undefined, 'falseSuccess', `${leaf} of ${reader.name} has fallen to its default`);
  }
}

function defaultedLeaves(code: Code, { before, after }: Change): readonly string[] {
  const has = (store: Store, leaf: string): boolean => valueAt(inputOf(code, store), leaf) !== undefined;
  return code.validator === 'none' ? [] : declaredLeaves(code).filter((leaf) => has(before, leaf) && !has(after, leaf));
}

/** Every warning has a cause, so a clean write has none. */
export function checkWarnings(
  warnings: readonly ConfigWarning[],
  change: Change,
  context: {
    readonly readers: readonly Reader[];
    readonly isRolloutRunning: boolean;
    readonly running?: Change | undefined;
  },
): void {
  const { running, readers } = context;
  // The candidate of a later layer is about to hide the write.
  const soon = running && { ...change, after: withWrites(change.after, running.namespace, running.changed) };
  for (const { code, keys, message } of warnings) {
    const hasCause = code === 'ROLLOUT_RUNNING' ? context.isRolloutRunning : CAUSES[code](change, context.readers);
    const willBeHidden = code === 'SHADOWED' && soon !== undefined && CAUSES.SHADOWED(soon, readers);
    check(hasCause || willBeHidden, 'falseAlarm', `${code} for ${keys.join(', ')} has no cause: ${message}`);
  }
}

type Cause = (change: Change, readers: readonly Reader[]) => boolean;

const CAUSES: Record<Exclude<ConfigWarning['code'], 'ROLLOUT_RUNNING'>, Cause> = {
  SHADOWED: ({ namespace, intent: { writes, placeholders }, after }, readers) =>
    [...writes.keys()].some((key) => {
      const reading = readers.filter((each) => reads(each, namespace, key));
      if (reading.length > 0 && reading.every((each) => isOverridden(each, after, namespace, key))) return true;
      return [...after[namespace].keys()].some(
        (old) => isBelow(old, key) && (!writes.has(old) || placeholders.includes(old)),
      );
    }),
  STILL_REJECTED: ({ namespace, intent, after }, readers) =>
    readers.some((each) => readsAny(each, namespace, intent.writes) && !accepts(each, after)),
  UNUSED: (change, readers) =>
    [...change.intent.writes].some(([key, setting]) =>
      leavesOf(key).some(
        (leaf) =>
          valueAt(setting?.value, leaf.slice(key.length + 1)) !== undefined &&
          !readers.some(
            (each) =>
              leavesTaken(each, change, key, change.after).includes(leaf) &&
              valueAt(inputOf({ ...each, reveal: true }, change.after), leaf) !== undefined,
          ),
      ),
    ),
  // A masked object has no leaves, but is lost all the same.
  DEFAULTED: (change, readers) =>
    readers.some((each) => [each, { ...each, reveal: true }].some((code) => defaultedLeaves(code, change).length > 0)),
  NO_EFFECT: ({ before, after }, readers) =>
    readers.every(
      (each) => canonical(usedOf(each, inputOf(each, before))) === canonical(usedOf(each, inputOf(each, after))),
    ),
  FILE: ({ namespace, intent, before, after }) => {
    if (intent.kind !== 'import' && intent.kind !== 'prune') return false;
    const keys = [...before[namespace].keys(), ...after[namespace].keys()];
    const hasOverlap = [...intent.writes.keys()].some((key) =>
      keys.some((other) => other !== key && overlaps(key, other)),
    );
    return hasOverlap || intent.text.includes('/') || intent.placeholders.some((key) => !before[namespace].has(key));
  },
};
