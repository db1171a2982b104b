import { bareName, isSlipOf } from '@latchkey/config/rules';
import { copyOfJson } from './json-copy.js';
import { fieldAt, isContainer, startsWith, type Outcome, type Path } from './value-paths.js';

const MAX_SEARCHED_FIELDS = 16;
const MAX_NAME_LETTERS = 64;
const LETTERS = 'abcdefghijklmnopqrstuvwxyz'.split('');
/** A validator that keeps this name keeps any, so the spellings in its output say nothing. */
const UNDECLARED_NAME = 'latchkeyUndeclaredField';

type Trial = {
  readonly after: Outcome;
  readonly run: (input: unknown) => Promise<Outcome | null>;
  readonly undeclared: readonly Path[];
};

/** The fields that the validator knows, and whose names are like those of the ignored ones. */
export async function declaredNear(trial: Trial, ignored: readonly Path[]): Promise<readonly Path[]> {
  const found: Path[] = [];
  for (const path of ignored.slice(0, MAX_SEARCHED_FIELDS)) {
    found.push(...spelledLike(trial.after.output, bareName(path.join('/'))));
    const isLacking = (end: number): boolean => fieldAt(trial.after.output, path.slice(0, end + 1)) === undefined;
    const at = path.findIndex((_, end) => isLacking(end) || end === path.length - 1);
    const [parent, name = ''] = [path.slice(0, at), path[at]];
    const alikeIn = (outcome: Outcome | null): readonly Path[] =>
      Object.keys(fieldAt(outcome?.output, parent) ?? {})
        .filter((each) => isSlipOf(name, each))
        .map((each) => [...parent, each])
        .filter((each) => !trial.undeclared.some((other) => startsWith(each, other)));
    const present = alikeIn(trial.after);
    // An optional field shows only once it has a value. A class would copy every name.
    const mayBeOptional = present.length === 0 && isLacking(at) && name.length <= MAX_NAME_LETTERS;
    const spelled = mayBeOptional ? await trial.run(withSpellings(trial.after.input, parent, name)) : null;
    found.push(...present);
    if (fieldAt(spelled?.output, [...parent, UNDECLARED_NAME]) === undefined) found.push(...alikeIn(spelled));
  }
  return found;
}

/** The paths in a value that have these letters, whatever their case and separators. */
function spelledLike(value: unknown, letters: string): readonly Path[] {
  if (letters === '') return [[]];
  return (isContainer(value) ? Object.keys(value) : []).flatMap((name) => {
    const own = bareName(name);
    if (own === '' || !letters.startsWith(own)) return [];
    return spelledLike(fieldAt(value, [name]), letters.slice(own.length)).map((rest) => [name, ...rest]);
  });
}

/** `dry-run`, `dry_run`, `dryRun` and `DRY_RUN` for any of them. */
function stylesOf(name: string): readonly string[] {
  const words = name
    .replaceAll(/([a-z\d])([A-Z])/g, '$1-$2')
    .toLowerCase()
    .replaceAll(/[\s._]/g, '-');
  const snake = words.replaceAll('-', '_');
  return [words, snake, snake.toUpperCase(), words.replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase())];
}

/** Gives the field's value to every name that is one keystroke away, or in another style. */
function withSpellings(input: unknown, parent: Path, name: string): unknown {
  const copy = copyOfJson(input);
  const folder = fieldAt(copy, parent);
  if (!isContainer(folder)) return copy;
  Reflect.set(folder, UNDECLARED_NAME, fieldAt(folder, [name]));
  const spellings = [...stylesOf(name)];
  for (let at = 0; at <= name.length; at += 1) {
    const [head, own, next, rest] = [name.slice(0, at), name.charAt(at), name.charAt(at + 1), name.slice(at + 2)];
    const middles = [next, next + own, ...LETTERS.flatMap((letter) => [letter + next, letter + own + next])];
    spellings.push(...[...middles, own.toUpperCase() + next].map((middle) => head + middle + rest));
  }
  for (const spelling of spellings) if (!(spelling in folder)) Reflect.set(folder, spelling, fieldAt(folder, [name]));
  return copy;
}
