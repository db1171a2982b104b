import { isDeepStrictEqual } from 'node:util';
import { isRecord } from './call.js';
import type { Outcome } from './outcome.js';

/** `path` is as `['result', 'changes', 'db', 'after']` or `['settings', 'app/db']`. */
export type Difference = { readonly path: readonly string[]; readonly older: unknown; readonly newer: unknown };

/** These hold the user's data, in which an added field is a change. */
const DATA = new Set(['value', 'before', 'after', 'schema']);
/** A program acts on the absence of these. */
const TELLING = new Set([...DATA, 'secret', 'warnings', 'error']);

/** Everything but the fields and notes that the newer build has added. */
export function differencesOf(older: Outcome, newer: Outcome): readonly Difference[] {
  return [...within({ path: [], older, newer })];
}

function* within(difference: Difference): Generator<Difference> {
  const { path } = difference;
  const name = path.at(-1) ?? '';
  if (isDeepStrictEqual(difference.older, difference.newer)) return;
  if (name === 'notes') return yield* lostNotes(difference);
  const [older, newer] = [membersOf(name, difference.older), membersOf(name, difference.newer)];
  const isList = Array.isArray(difference.older);
  const isWhole = DATA.has(name) || path.at(-2) === 'settings' || isList !== Array.isArray(difference.newer);
  if (older === null || newer === null || isWhole) return yield difference;
  const orderOf = (one: typeof older, other: typeof older): string[] => [...one.keys()].filter((key) => other.has(key));
  if (isList && !isDeepStrictEqual(orderOf(older, newer), orderOf(newer, older))) return yield difference;
  for (const key of new Set([...older.keys(), ...newer.keys()]))
    if (older.has(key) || isList || name === 'settings' || TELLING.has(key))
      yield* within({ path: [...path, key], older: older.get(key), newer: newer.get(key) });
}

function* lostNotes({ path, older, newer }: Difference): Generator<Difference> {
  for (const note of [older].flat())
    if (![newer].flat().some((each) => isDeepStrictEqual(each, note))) yield { path, older: note, newer };
}

/** The changes of a diff are matched by key, so that one more does not make all others differ. */
function membersOf(name: string, value: unknown): ReadonlyMap<string, unknown> | null {
  if (isRecord(value)) return new Map(Object.entries(value));
  if (!Array.isArray(value) || /^(warnings|warningDetails)$/.test(name)) return null;
  return new Map(value.map((item, index) => [String(name === 'changes' ? item.key : index), item]));
}
