// Which name of a .env file stands for which setting.
import { variableName } from '@latchkey/config/rules';
import type { EnvNames } from '@latchkey/contracts';
import type { SourceFile } from '../source-file.js';
import type { TextEntry } from './text-settings.js';

/** A key that is a valid name stays as it is; `limits/max` becomes `LIMITS_MAX`. */
const storedName = (key: string): string => (/^[\w.-]+$/.test(key) ? key : key.replaceAll(/\W/g, '_').toUpperCase());

function groupedBy(nameOf: (key: string) => string, keys: Iterable<string>): ReadonlyMap<string, readonly string[]> {
  const groups = new Map<string, string[]>();
  for (const key of keys) if (groups.get(nameOf(key))?.push(key) === undefined) groups.set(nameOf(key), [key]);
  return groups;
}

/** Keys that share a variable name, such as `HTTP_PROXY` and `http_proxy`, keep their stored names. */
export function exportedNames(keys: Iterable<string>, names: EnvNames): (key: string) => string {
  if (names === 'stored') return storedName;
  const groups = groupedBy(variableName, keys);
  return (key) => (groups.get(variableName(key))?.length === 1 ? variableName(key) : storedName(key));
}

/**
 * Replaces each name by the existing key that it stands for: the key with that stored name, or else the only one with that variable name.
 * Two names never stand for one key, because one of their values would be lost.
 * @throws ConfigFileError
 */
export function withExistingKeys(
  file: SourceFile,
  entries: readonly TextEntry[],
  stored: readonly string[],
): TextEntry[] {
  const names = new Set(entries.map(({ key }) => key));
  const keys = stored.filter((key) => names.has(key) || file.syncedKeys?.has(key) !== true);
  const byStoredName = groupedBy(storedName, keys);
  const byVariableName = groupedBy(variableName, keys);
  const spellings = groupedBy(variableName, names);
  const keyOf = ({ key: name, position }: TextEntry): string => {
    const exact = byStoredName.get(name) ?? [];
    if (exact.includes(name)) return name;
    const [first, second] = exact;
    if (second !== undefined)
      throw file.error(
        `${name} could mean ${JSON.stringify(first)} or ${JSON.stringify(second)}; rename one`,
        position,
      );
    if (first !== undefined) return first;
    const variable = variableName(name);
    const [key, other] = byVariableName.get(variable) ?? [];
    if (key === undefined || other !== undefined || names.has(storedName(key))) return name;
    if (name === variable) return key;
    if (spellings.get(variable)?.length !== 1) return name;
    // No export writes this name, so it may be meant as a second setting.
    file.warn(`${name} updates ${JSON.stringify(key)}; to keep both, first create it with config set`, position);
    return key;
  };
  return entries.map((entry) => ({ ...entry, key: keyOf(entry) }));
}
