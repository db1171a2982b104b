// An export that reveals secrets lists their keys, so that an import into any cluster keeps them secret.
import { keysAbove, variableName } from '@latchkey/config/rules';
import type { ConfigFileFormat } from '@latchkey/contracts';
import { textOf } from './formats/text-settings.js';
import type { Settings, Tree } from './settings-tree.js';
import type { SourceFile } from './source-file.js';

export const SECRETS_MARK = 'latchkey:secrets';
/** JSON has no comments. */
const FIELD = `$${SECRETS_MARK}`;
const COMMENTS = new RegExp(`^# ${SECRETS_MARK} (.*)$`, 'gm');

export function withSecretMarks(text: string, format: ConfigFileFormat, keys: readonly string[]): string {
  if (keys.length === 0) return text;
  const list = JSON.stringify(keys).replaceAll(
    /[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  if (format === 'json' || format === 'flagd') return `{\n  "${FIELD}": ${list},${text.slice(1)}`;
  // Last, because a shell's `eval $(…)` joins the lines.
  return `${text}# ${SECRETS_MARK} ${list}\n`;
}

/** The keys that a file lists as secret. */
export class SecretMarks {
  readonly #keys: string[] = [];

  /** @throws ConfigFileError */
  constructor(private readonly file: SourceFile) {
    for (const [, list = ''] of file.text.matchAll(COMMENTS)) {
      try {
        this.#add(JSON.parse(list));
      } catch {
        this.#add(null);
      }
    }
  }

  /** Takes the list out of a file's top level. @throws ConfigFileError */
  takeFrom(tree: Tree): Tree {
    if (Object.hasOwn(tree, FIELD)) this.#add(tree[FIELD]);
    Reflect.deleteProperty(tree, FIELD);
    return tree;
  }

  /**
   * The settings that hold a listed secret. A format may respell its key, split it into fields, or put it in the object above.
   * @param stored secrets of the namespace, whose fields the node takes out of an object
   */
  among(settings: Settings, stored: readonly string[]): readonly string[] {
    if (this.#keys.length === 0) return [];
    const names = new Set(this.#keys.map(variableName));
    const fields = new Map<string, Set<string>>();
    for (const key of this.#keys.filter((each) => !stored.includes(each)))
      for (const above of keysAbove(key).map(variableName))
        fields.set(above, (fields.get(above) ?? new Set<string>()).add(JSON.stringify(key.split('/').at(-1))));
    const hasField = (key: string, value: unknown): boolean =>
      [...(fields.get(variableName(key)) ?? [])].some((name) => textOf(value).includes(name));
    return [...settings]
      .filter(
        ([key, value]) =>
          [key, ...keysAbove(key)].some((each) => names.has(variableName(each))) || hasField(key, value),
      )
      .map(([key]) => key);
  }

  #add(list: unknown): void {
    if (!Array.isArray(list) || !list.every((key) => typeof key === 'string'))
      throw this.file.error(`${SECRETS_MARK} must be a JSON list of keys`);
    for (const key of list) this.#keys.push(key);
  }
}
