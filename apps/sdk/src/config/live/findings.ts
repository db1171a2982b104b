// What a candidate does to one live object. A validator does not say which keys it knows, so it is tried with and without them.
import { configValue } from '../config-entry.js';
import type { Candidate, Findings } from '../readers/reader.js';
import { isSecretValue } from '../secrets/secret-value.js';
import type { ConfigState } from './config-feed.js';
import { declaredNear } from './declared-fields.js';
import { copyOfJson } from './json-copy.js';
import { folderOf, isWithin } from './settings-object.js';
import { changedPaths, fieldAt, isContainer, startsWith, type Outcome, type Path } from './value-paths.js';

/** How often the validator is run to tell the values that it ignores from those that it converts, for each kind of finding. */
const MAX_TRIALS = 48;
const MAX_RENAMED_FIELDS = 16;
const MAX_COMPARED_ITEMS = 100;
/** A value that, in place of a scalar, only a validator with a fallback for invalid input accepts. */
const INVALID = { invalid: [] };

type Suspect = { readonly kind: 'dropped' | 'changed'; readonly path: Path };

export type Trial = {
  /** The path of the live object. */
  readonly path: string;
  readonly candidate: Candidate;
  readonly stored: ConfigState;
  /** The validator's input for the stored settings. */
  readonly before: unknown;
  readonly after: Outcome;
  /** Runs the validator. Resolves to null if it refuses the input. */
  readonly run: (input: unknown) => Promise<Outcome | null>;
  /** Lets the application run, if the search has been busy for a while. */
  readonly pace: () => Promise<void>;
  /** Fields that a class has copied although it does not declare them. */
  readonly undeclared: readonly Path[];
  readonly reveals: boolean;
};

export async function findingsOf(trial: Trial): Promise<Findings> {
  const { path, before, after, stored, candidate, reveals } = trial;
  const secrets = stored.settings.filter(({ secret }) => secret).map(({ key }) => key);
  const keyOf = (each: Path): string => (each.length === 0 ? path : folderOf(path) + each.join('/'));
  // The names of a secret's fields are secret too.
  const keysOf = (paths: readonly Path[]): readonly string[] => [
    ...new Set(paths.map(keyOf).map((key) => secrets.find((secret) => isWithin(secret, key)) ?? key)),
  ];
  // "No effect" would confirm a guess of a secret.
  const touchesSecret = candidate.changes.some(
    ({ key, value }) =>
      (isWithin(path, key) || isWithin(key, path)) &&
      ((value !== null && isSecretValue(value)) || secrets.some((each) => isWithin(each, key) || isWithin(key, each))),
  );
  await trial.pace();
  const isSameInput = isSameText(before, after.input);
  const previous = isSameInput ? after : await trial.run(before);
  const isSecret = (each: Path): boolean => secrets.includes(keyOf(each));
  const removed = [...removedFields(before, after.input, [], isSecret)];
  const written = [...writtenValues(trial)].flatMap(([each, value]) => [...suspectFields(trial, value, each)]);
  const ofKind = (kind: Suspect['kind']): readonly Path[] =>
    written.flatMap((each) => (each.kind === kind ? [each.path] : []));
  const renamed = removed.filter((each) => fieldAt(previous?.output, each) === undefined).slice(0, MAX_RENAMED_FIELDS);
  // A default such as a random id differs on every run.
  const again = written.length + renamed.length === 0 ? after : await trial.run(after.input);
  const noise = changedPaths(after, again ?? after, { isCertain: true });
  // A plain write spares the validator these invalid inputs.
  const converted = candidate.wantsDeclared === true ? [] : ofKind('changed');
  const defaulted = [
    ...removed.filter((each) => fieldAt(after.output, each) !== undefined),
    ...(previous === null ? [] : await filledIn(trial, previous, renamed, noise)),
    ...(await ignoredOf(trial, converted, noise, { other: INVALID, isDropped: false })),
  ];
  // A value that equals the default can be removed too, but not made invalid.
  const removable = await ignoredOf(trial, ofKind('dropped'), noise, { other: undefined, isDropped: true });
  const unused = await ignoredOf(trial, removable, noise, { other: INVALID, isDropped: true });
  await trial.pace();
  return {
    path,
    isAffected:
      (reveals && touchesSecret) ||
      previous === null ||
      changedPaths(previous, after, { countsOrder: true }).length > 0,
    unused: keysOf(unused),
    declared: candidate.wantsDeclared === true ? keysOf(await declaredNear(trial, unused)) : [],
    defaulted: keysOf(defaulted),
  };
}

const isSameText = (one: unknown, other: unknown): boolean => JSON.stringify(one) === JSON.stringify(other);

/**
 * Finds the removed fields that the validator fills in under another name: removing one puts another value in the
 * output.
 */
async function filledIn(
  { run }: Trial,
  previous: Outcome,
  fields: readonly Path[],
  noise: readonly Path[],
): Promise<readonly Path[]> {
  const filled: Path[] = [];
  for (const field of fields) {
    const outcome = (await run(withValue(previous.input, [field], undefined))) ?? previous;
    const changed = changedPaths(previous, outcome, { isCertain: true }).filter(
      (each) => !noise.some((part) => startsWith(each, part)),
    );
    if (changed.some((each) => fieldAt(outcome.output, each) !== undefined)) filled.push(field);
  }
  return filled;
}

/** The values that `after` lacks. In a secret only whole fields count: a deeper finding would confirm a guess of a field's name. */
function* removedFields(
  before: unknown,
  after: unknown,
  path: Path,
  isSecret: (path: Path) => boolean,
): Generator<Path> {
  // Most settings are unchanged, and comparing their text is faster than walking them.
  if (path.length === 1 && isSameText(before, after)) return;
  const fields = isContainer(before) && !Array.isArray(before) ? Object.entries(before) : [];
  if (after === undefined && fields.length === 0) yield path;
  else if (isSecret(path))
    yield* fields.flatMap(([name]) => (fieldAt(after, [name]) === undefined ? [[...path, name]] : []));
  else if (Array.isArray(before) && Array.isArray(after)) {
    for (const [index, old] of editedItems(before, after))
      yield* removedFields(old, after[index], [...path, `${index}`], isSecret);
  } else
    for (const [name, field] of fields) yield* removedFields(field, fieldAt(after, [name]), [...path, name], isSecret);
}

/**
 * Yields the position and the previous value of each changed item of a list. Items may have been added, removed or
 * moved.
 */
function* editedItems(before: readonly unknown[], after: readonly unknown[]): Generator<readonly [number, unknown]> {
  const [known, kept] = [before, after].map((list) => new Set(list.map((item) => JSON.stringify(item))));
  const gone = before.filter((item) => kept?.has(JSON.stringify(item)) === false).slice(0, MAX_COMPARED_ITEMS);
  for (const [index, item] of after.entries()) {
    if (!isContainer(item) || known?.has(JSON.stringify(item)) === true) continue;
    const likeness = (old: unknown): number =>
      Object.keys(item).filter((name) => fieldAt(old, [name]) === item[name]).length;
    const inPlace = before.length === after.length ? before[index] : undefined;
    const old = gone.reduce((best, each) => (likeness(each) > likeness(best) ? each : best), inPlace);
    if (old !== undefined) yield [index, old];
  }
}

/**
 * Finds the suspect fields that the validator ignores: its output stays the same when they are set to `other`. An
 * `other` of undefined removes them.
 */
function ignoredOf(
  { after, run }: Trial,
  suspects: readonly Path[],
  noise: readonly Path[],
  { other, isDropped }: { readonly other: unknown; readonly isDropped: boolean },
): Promise<readonly Path[]> {
  // An output that has the input's own fields is unlikely to have been built from the missing ones.
  const hasFields = Object.keys(after.input ?? {}).some((name) => fieldAt(after.output, [name]) !== undefined);
  const comparison = { isCertain: hasFields && isDropped };
  let trials = 0;
  const search = async (paths: readonly Path[]): Promise<readonly Path[]> => {
    if (paths.length === 0 || (trials += 1) > MAX_TRIALS) return [];
    const outcome = await run(withValue(after.input, paths, other));
    // A class copies a field that it does not declare.
    const excused = new Set([...noise, ...(isDropped ? paths : [])].map((each) => JSON.stringify(each)));
    const isExcused = (each: Path): boolean =>
      [each, ...each.map((_, end) => each.slice(0, end))].some((start) => excused.has(JSON.stringify(start)));
    if (outcome !== null && changedPaths(after, outcome, comparison).every(isExcused)) return paths;
    const half = paths.length >>> 1;
    return half === 0 ? [] : [...(await search(paths.slice(0, half))), ...(await search(paths.slice(half)))];
  };
  return search(suspects);
}

/** What the candidate writes at or below the live object's path. A secret counts as one value. */
function* writtenValues({ path, candidate }: Trial): Generator<readonly [Path, unknown]> {
  for (const { key, value } of candidate.changes) {
    if (value === null) continue;
    const written = isSecretValue(value) ? undefined : configValue(value);
    if (key.startsWith(folderOf(path))) yield [key.slice(folderOf(path).length).split('/'), written];
    else if (isWithin(key, path)) yield [[], fieldAt(written, path.slice(key.length).split('/').filter(Boolean))];
  }
}

/** The written fields that the output lacks, or has with another value. A mere change of type, as from text to a number, is no other value. */
function* suspectFields(trial: Trial, value: unknown, path: Path): Generator<Suspect> {
  const [given, kept] = [fieldAt(trial.after.input, path), fieldAt(trial.after.output, path)];
  // Another setting replaces it, so the validator has never seen it.
  if (given === undefined) return;
  if (path.length > 0 && (kept === undefined || trial.undeclared.some((each) => startsWith(path, each))))
    yield { kind: 'dropped', path };
  else if (isContainer(value) && isContainer(kept)) {
    for (const [name, field] of Object.entries(value))
      if (!Array.isArray(value) || fieldAt(kept, [name]) !== undefined)
        yield* suspectFields(trial, field, [...path, name]);
  } else if (path.length > 0 && value !== undefined && given === value && textOf(given) !== textOf(kept))
    yield { kind: 'changed', path };
}

const textOf = (value: unknown): unknown =>
  typeof value === 'number' || typeof value === 'boolean' ? `${value}` : value;

function withValue(input: unknown, paths: readonly Path[], value: unknown): unknown {
  const copy = copyOfJson(input);
  for (const path of paths) {
    const [parent, name = ''] = [fieldAt(copy, path.slice(0, -1)), path.at(-1)];
    if (!isContainer(parent) || !Object.hasOwn(parent, name)) continue;
    if (value === undefined) Reflect.deleteProperty(parent, name);
    else Reflect.defineProperty(parent, name, { value });
  }
  return copy;
}
