import { keysAbove, variableName } from '@latchkey/config/rules';
import { isMask, isTree, type Settings } from './settings-tree.js';
import type { Position, SourceFile } from './source-file.js';
import { hasStrayEscape } from './stray-escape.js';

function typeOf(value: unknown): string {
  if (value === null) return 'null';
  if (typeof value === 'object') return Array.isArray(value) ? 'a list' : 'a map';
  return typeof value === 'string' ? 'text' : `a ${typeof value}`;
}

/** Warns if an import changes a setting's type. Null and a masked secret count as having no type. */
export function warnOfTypeChange(
  file: SourceFile,
  { key, held, value }: { readonly key: string; readonly held: unknown; readonly value: unknown },
  position?: Position,
): void {
  if (held === undefined || held === null || isMask(held) || isMask(value)) return;
  if (typeOf(held) === typeOf(value)) return;
  const change = file.quote(`from ${typeOf(held)} to ${typeOf(value)}`, 'its type');
  file.warn(`${JSON.stringify(key)} changes ${change}`, position);
}

/** Reports a path such as "C:\new" in double quotes, where JSON, YAML and TOML read escapes. */
export function warnOfEscapedPath(file: SourceFile, key: string, value: unknown): void {
  if (hasStrayEscape(value))
    file.alters(`a backslash starts an escape in the value of ${JSON.stringify(key)}; double it to keep it`);
}

/**
 * Warns of new keys that readers cannot keep apart from another key.
 * @param kept the present settings that the import does not delete
 */
export function warnOfClashes(file: SourceFile, imported: Settings, kept: Settings): void {
  const all = new Map([...kept, ...imported]);
  const isEmptySection = (key: string): boolean => {
    const value = all.get(key);
    return kept.has(key) && (value === null || (isTree(value) && Object.keys(value).length === 0));
  };
  const overlapped = new Set<string>();
  const names = new Map<string, string>();
  for (const key of all.keys()) {
    const above = keysAbove(key).findLast(
      (each) => all.has(each) && !(kept.has(each) && kept.has(key)) && !isEmptySection(each),
    );
    // The node itself warns of a stored key that overrides part of an imported value, as it does for every write.
    if (above !== undefined && imported.has(key) && !overlapped.has(above)) {
      overlapped.add(above);
      file.warn(
        `${JSON.stringify(above)} is a setting and has settings below it, such as ${JSON.stringify(key)}, which override it in live and in layers; remove one`,
      );
    }
    const name = variableName(key);
    const other = names.get(name);
    if (other === undefined) names.set(name, key);
    else if (!kept.has(key))
      file.warn(
        `${JSON.stringify(other)} and ${JSON.stringify(key)} have the same variable name ${name}, so config exec and the env export keep their case or refuse them; rename one unless both are meant`,
      );
  }
}
