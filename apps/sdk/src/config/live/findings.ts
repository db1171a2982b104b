// What a candidate does to one live object. A validator does not say which keys it knows, so it is tried with and without them.
import { configValue } from '../config-entry.js';
import type { Candidate, Findings } from '../readers/reader.js';
import { isSecretValue } from '../secrets/secret-value.js';
import type { ConfigState } from './config-feed.js';
import { copyOfJson } from './json-copy.js';
import { folderOf, isWithin } from './settings-object.js';
import { changedPaths, fieldAt, isContainer, startsWith, type Outcome, type Path } from './value-paths.js';

/** How often the validator is run to tell the keys that it drops from those that it converts. */
const MAX_TRIALS = 48;

export type Trial = {
  /** Of the live object. */
  readonly path: string;
  readonly candidate: Candidate;
  readonly stored: ConfigState;
  /** The validator's input for the stored settings. */
  readonly before: unknown;
  readonly after: Outcome;
  /** Null if the validator refuses the input. */
  readonly run: (input: unknown) => Promise<Outcome | null>;
  /** Fields that a class has copied although it does not declare them. */
  readonly undeclared: readonly Path[];
  readonly reveals: boolean;
};

export async function findingsOf(trial: Trial): Promise<Findings> {
  const { path, before, after, stored, candidate, reveals } = trial;
  const secrets = stored.settings.filter(({ secret }) => secret).map(({ key }) => key);
  const keysOf = (paths: readonly Path[]): readonly string[] => {
    const keys = paths.map((each) => (each.length === 0 ? path : folderOf(path) + each.join('/')));
    // The names of a secret's fields are secret too.
    return [...new Set(keys.map((key) => secrets.find((secret) => isWithin(secret, key)) ?? key))];
  };
  // "No effect" would confirm a guess of a secret.
  const touchesSecret = candidate.changes.some(
    ({ key, value }) =>
      (isWithin(path, key) || isWithin(key, path)) &&
      ((value !== null && isSecretValue(value)) || secrets.some((each) => isWithin(each, key) || isWithin(key, each))),
  );
  const isSameInput = JSON.stringify(before) === JSON.stringify(after.input);
  const previous = isSameInput ? after : await trial.run(before);
  const removed = [...leavesOf(before, [])].filter((each) => fieldAt(after.input, each) === undefined);
  return {
    path,
    isAffected: (reveals && touchesSecret) || previous === null || changedPaths(previous, after).length > 0,
    unused: keysOf(await unusedPaths(trial)),
    defaulted: keysOf(removed.filter((each) => fieldAt(after.output, each) !== undefined)),
  };
}

function* leavesOf(value: unknown, path: Path): Generator<Path> {
  const fields = isContainer(value) && !Array.isArray(value) ? Object.entries(value) : [];
  if (fields.length === 0 && path.length > 0) yield path;
  for (const [name, field] of fields) yield* leavesOf(field, [...path, name]);
}

/** The written fields that the output lacks, unless the output depends on them. */
async function unusedPaths(trial: Trial): Promise<readonly Path[]> {
  const { after, run } = trial;
  const suspects = [...writtenValues(trial)].flatMap(([path, value]) => [...droppedFields(trial, value, path)]);
  if (suspects.length === 0) return [];
  // A default such as a random id differs on every run.
  const noise = changedPaths(after, (await run(after.input)) ?? after, { isCertain: true });
  let trials = 0;
  const unusedOf = async (paths: readonly Path[]): Promise<readonly Path[]> => {
    if ((trials += 1) > MAX_TRIALS) return [];
    const outcome = await run(without(after.input, paths));
    const ignored = new Set([...noise, ...paths].map((each) => JSON.stringify(each)));
    if (outcome !== null && changedPaths(after, outcome).every((each) => ignored.has(JSON.stringify(each))))
      return paths;
    const half = paths.length >>> 1;
    return half === 0 ? [] : [...(await unusedOf(paths.slice(0, half))), ...(await unusedOf(paths.slice(half)))];
  };
  return unusedOf(suspects);
}

/** What the candidate writes at or below the live object's path. A secret counts as one value. */
function* writtenValues({ path, candidate }: Trial): Generator<readonly [Path, unknown]> {
  for (const { key, value } of candidate.changes) {
    if (value === null) continue;
    const written = isSecretValue(value) ? null : configValue(value);
    if (key.startsWith(folderOf(path))) yield [key.slice(folderOf(path).length).split('/'), written];
    else if (isWithin(key, path)) yield [[], fieldAt(written, path.slice(key.length).split('/').filter(Boolean))];
  }
}

function* droppedFields(trial: Trial, value: unknown, path: Path): Generator<Path> {
  const kept = fieldAt(trial.after.output, path);
  if (path.length > 0 && (kept === undefined || trial.undeclared.some((each) => startsWith(path, each)))) yield path;
  else if (isContainer(value) && isContainer(kept))
    for (const [name, field] of Object.entries(value))
      if (isContainer(field) || !Array.isArray(value)) yield* droppedFields(trial, field, [...path, name]);
}

function without(input: unknown, paths: readonly Path[]): unknown {
  const copy = copyOfJson(input);
  for (const path of paths) {
    const parent = fieldAt(copy, path.slice(0, -1));
    if (isContainer(parent)) Reflect.deleteProperty(parent, path.at(-1) ?? '');
  }
  return copy;
}
