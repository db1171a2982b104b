// Which settings to take back. A harmless change that came with a bad one must stay.
import type { Key, Reader, StateReader } from '@latchkey/state-machine';
import { namespaceOfPrefix } from '../../config/readers/wire-rollout.js';
import { isSame } from '../../config/settings/json-values.js';
import { textOfBytes } from '../../wire/key-text.js';
import { commandLine, firstOf } from './finding.js';

/** An older change has probably worked, so the code is what has changed. */
export const MAX_SUSPECT_AGE_MS = 86_400_000;
/** A reader may see writes that are closer together as one. */
const SEEN_APART_MS = 1_000;
const MAX_RESTORED_KEYS = 20;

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

/** The command that restores the settings that a reader rejects, of those changed after `revision`. Null if no fact tells which. */
export function restoring(
  state: StateReader,
  reader: Reader,
  { prefix, keys }: { readonly prefix: string; readonly keys: ReadonlySet<Key> },
  revision: number,
): string | null {
  const changed = [...keys]
    .flatMap((key) => {
      const versions = state.configHistory.versions(key);
      const [first, ...later] = versions.filter(({ modRevision }) => modRevision > revision);
      if (first === undefined) return [];
      const before = first.isFirst ? null : versions[versions.indexOf(first) - 1]?.value;
      const isRestored = before !== undefined && isSame(before, (later.at(-1) ?? first).value);
      return isRestored ? [] : { prefix, key, first, isOnce: before !== undefined && later.length === 0 };
    })
    .sort((one, other) => one.first.modRevision - other.first.modRevision);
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
  const commands = blamed.slice(0, MAX_RESTORED_KEYS).map(({ key, first, isOnce }) => {
    const name = `${namespaceOfPrefix(prefix)}/${textOfBytes(key.slice(prefix.length))}`;
    return isOnce
      ? commandLine('config undo', name, `--revision ${first.modRevision}`)
      : commandLine('config rollback', name, `--to ${revision}`);
  });
  return commands.join('; ') || null;
}
