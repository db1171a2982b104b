// Which settings to take back. A harmless change that came with a bad one must stay.
import type { Key, Reader, StateReader } from '@latchkey/state-machine';
import type { Acceptances } from '../../config/readers/acceptances.js';
import { keysOfView, lastWriteTo } from '../../config/readers/reader-status.js';
import { namespaceOfPrefix } from '../../config/readers/wire-rollout.js';
import { fieldAt, isSame, isSecret, parsed, type Value } from '../../config/settings/json-values.js';
import { textOfBytes } from '../../wire/key-text.js';
import { commandLine, firstOf } from './finding.js';

/** An older change has probably worked, so the code is what has changed. */
export const MAX_SUSPECT_AGE_MS = 86_400_000;
/** A reader may see writes that are closer together as one. */
const SEEN_APART_MS = 1_000;
const MAX_RESTORED_KEYS = 20;

/** The paths in the SDK's text for a schema's violations. */
const VIOLATED_PATH = /(?:invalid configuration:|;) (\S*): /g;

/** `before`: its value at the revision to go back to, or undefined if the history has lost it. */
type Change = { readonly key: Key; readonly before: Value | undefined; readonly now: Value };

/** The writes to one layer of a reader's settings since the revision that it has accepted. Infinity if there are none. */
export type Writes = {
  readonly prefix: string;
  readonly keys: Set<Key>;
  firstRevision: number;
  firstAtMs: number;
  lastRevision: number;
};

type Known = { readonly state: StateReader; readonly acceptances: Acceptances };

const wordsOf = (text: string): readonly string[] => text.match(/[\w-]+/g) ?? [];

export const keysText = (prefix: string, keys: Iterable<string>): string =>
  firstOf([...new Set(keys)], (key) => textOfBytes(key.slice(prefix.length))).join(', ');

/** The settings that a reader's reason names by their whole path, or else by its last part. */
export function namedBy<Setting extends { readonly prefix: string; readonly key: string }>(
  { reason, path }: Reader,
  settings: readonly Setting[],
): readonly Setting[] {
  const words = new Set(wordsOf(reason));
  const named = settings.filter(({ key }) => words.has(wordsOf(key).at(-1) ?? ''));
  const whole = named.filter(({ prefix, key }) =>
    wordsOf(key.slice(prefix.length + path.length)).every((word) => words.has(word)),
  );
  return whole.length > 0 ? whole : named;
}

/** Whether a running reader has accepted the present value of one of these keys. */
function isAccepted({ state, acceptances }: Known, prefix: string, isMeant: (key: Key) => boolean): boolean {
  return [...state.readers.byView(prefix)].some((view) => {
    const [reader] = Array.from(view.values(), (each) => acceptances.latest(each))
      .filter(({ revision, rejectedRevision }) => rejectedRevision <= revision)
      .sort((one, other) => other.revision - one.revision);
    if (reader === undefined) return false;
    return [...keysOfView(state, prefix, reader)].some(
      (key) => isMeant(key) && lastWriteTo(state, key) <= reader.revision,
    );
  });
}

/** Whether taking these changes back touches each path that the reader's schema has refused. */
function coversViolations({ reason }: Reader, prefix: string, changes: readonly Change[]): boolean {
  if (!reason.includes('invalid configuration: ')) return true;
  return [...reason.matchAll(VIOLATED_PATH)].every(([, text = '']) => {
    const path = text.split('/').filter(Boolean);
    return changes.some(({ key, before, now }) => {
      const names = key.slice(prefix.length).split('/');
      if (names.some((name, index) => name !== (path[index] ?? name))) return false;
      const inside = path.slice(names.length);
      return inside.length === 0 || isSecret(now) || !isSame(fieldAt(before, inside), fieldAt(now, inside));
    });
  });
}

/** Later writes to other fields of such a value would be lost with the bad one. */
const hasFields = (value: Value): boolean => value !== null && (isSecret(value) || typeof parsed(value) === 'object');

/**
 * The command that restores the settings that a reader rejects, of those changed after `revision`. Null if no fact tells
 * which, if it would change more than the bad value, or if the reader would still fail.
 */
export function restoring(
  known: Known,
  reader: Reader,
  { prefix, keys, firstRevision, lastRevision }: Writes,
  revision: number,
): string | null {
  const { state } = known;
  const changed = [...keys]
    .flatMap((key) => {
      const versions = state.configHistory.versions(key);
      const [first, ...later] = versions.filter(({ modRevision }) => modRevision > revision);
      if (first === undefined) return [];
      const before = first.isFirst ? null : versions[versions.indexOf(first) - 1]?.value;
      const now = (later.at(-1) ?? first).value;
      const isRestored = before !== undefined && isSame(before, now);
      return isRestored ? [] : { prefix, key, first, before, now, isOnce: before !== undefined && later.length === 0 };
    })
    .sort((one, other) => one.first.modRevision - other.first.modRevision);
  // A running reader has accepted all that the command goes back to.
  const isEnough = (changes: readonly Change[]): boolean =>
    reader.revision > 0 || coversViolations(reader, prefix, changes);
  if (firstRevision === lastRevision)
    return isEnough(changed) && !isAccepted(known, prefix, (key) => lastWriteTo(state, key) === lastRevision)
      ? commandLine('config undo', namespaceOfPrefix(prefix), `--revision ${lastRevision}`)
      : null;
  const [oldest, next] = changed;
  // A running reader has rejected the first change after its revision, whatever came later.
  const isSeenAlone =
    reader.revision > 0 &&
    oldest?.isOnce === true &&
    changed.length === keys.size &&
    Number(next?.first.updatedAtMs) - oldest.first.updatedAtMs >= SEEN_APART_MS;
  const named = namedBy(reader, changed);
  const blamed =
    named.length > 0
      ? named
      : changed.slice(0, (next === undefined && (reader.revision > 0 || keys.size === 1)) || isSeenAlone ? 1 : 0);
  const isHarmful =
    blamed.some(({ isOnce, now }) => !isOnce && hasFields(now)) ||
    isAccepted(known, prefix, (key) => blamed.some((each) => each.key === key));
  if (isHarmful || !isEnough(blamed)) return null;
  const commands = blamed.slice(0, MAX_RESTORED_KEYS).map(({ key, first, isOnce }) => {
    const name = `${namespaceOfPrefix(prefix)}/${textOfBytes(key.slice(prefix.length))}`;
    return isOnce
      ? commandLine('config undo', name, `--revision ${first.modRevision}`)
      : commandLine('config rollback', name, `--to ${revision}`);
  });
  return commands.join('; ') || null;
}
