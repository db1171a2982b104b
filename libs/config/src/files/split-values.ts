import { FLAG_FIELDS, keysAbove } from '@latchkey/config/rules';
import { isFlagState } from './formats/flagd.js';
import { isTree, type Settings } from './settings-tree.js';
import type { SourceFile } from './source-file.js';

type Import = {
  readonly settings: Settings;
  readonly current: Settings;
  /** The keys that the caller asked to have as one value, by a depth or by flagd's format. */
  readonly wholeKeys: ReadonlySet<string>;
  readonly secretKeys: ReadonlySet<string>;
  readonly areFlags: boolean;
};

/**
 * The stored keys that are fields of a value which the file gives whole. They would override it, so the import deletes them.
 * Secrets stay: the node takes their fields out of the value.
 */
export function replacedKeys(from: Import): readonly string[] {
  const { settings, current, wholeKeys, secretKeys, areFlags } = from;
  if (wholeKeys.size === 0) return [];
  return [...current.keys()].filter((key) => {
    const above = settings.has(key) ? undefined : keysAbove(key).findLast((each) => wholeKeys.has(each));
    if (above === undefined || secretKeys.has(key)) return false;
    const names = key.slice(above.length + 1).split('/');
    if (areFlags && !FLAG_FIELDS.includes(names[0] ?? '')) return false;
    const isField = areFlags || hasField(settings.get(above), names);
    // Splitting a map into keys yields no non-empty objects, so the user stored those separately.
    return isField || !isTree(current.get(key)) || isEmpty(current.get(key));
  });
}

const isEmpty = (value: unknown): boolean => JSON.stringify(value) === '{}';
const hasField = (value: unknown, [name, ...deeper]: readonly string[]): boolean =>
  name === undefined || (isTree(value) && Object.hasOwn(value, name) && hasField(value[name], deeper));

/** Warns of flag fields that the file no longer has, but that stay in force because each is stored as its own key. */
export function warnOfKeptFlagFields(file: SourceFile, settings: Settings, current: Settings): void {
  const flags = new Set(
    [...settings.keys()]
      .flatMap((key) => /^(.+?)\/variants\//.exec(key)?.[1] ?? [])
      .filter((key) => isFlagState(settings.get(`${key}/state`))),
  );
  for (const key of flags.size === 0 ? [] : current.keys()) {
    const flag = settings.has(key) ? undefined : keysAbove(key).findLast((each) => flags.has(each));
    if (flag === undefined || !FLAG_FIELDS.includes(key.slice(flag.length + 1).split('/')[0] ?? '')) continue;
    flags.delete(flag);
    file.warn(
      `the flag ${JSON.stringify(flag)} is stored as one key per field, so ${JSON.stringify(key)} stays in force although the file lacks it; import with --depth ${flag.split('/').length} to replace the flag`,
    );
  }
}

/** Warns of copies under `flags/`, left by an import without `--format flagd`. The provider would read them as further flags. */
export function warnOfPlainImport(file: SourceFile, settings: Settings, current: Settings): void {
  const isCopy = (key: string): boolean =>
    [key, ...keysAbove(key)].some((each) => each.startsWith('flags/') && settings.has(each.slice('flags/'.length)));
  const left = [...current.keys()].find(
    (key) => !settings.has(key) && (/^\$(schema$|evaluators\/)/.test(key) || isCopy(key)),
  );
  if (left !== undefined)
    file.warn(
      `${JSON.stringify(left)} seems left from an import without --format flagd; --prune deletes such settings`,
    );
}
