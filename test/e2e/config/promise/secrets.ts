// What the manual says of a secret that lies above or below a written key.
import { canonical, isBelow, MASK, valueAt, withValue } from './settings.js';
import type { Setting, Settings } from './settings.js';

const fieldOf = (setting: Setting | null | undefined, key: string, below: string): unknown =>
  isBelow(below, key) ? valueAt(setting?.value, below.slice(key.length + 1)) : undefined;

type Diff = {
  readonly before: Settings;
  readonly after: Settings;
  /** The keys of the diff. */
  readonly listed: readonly string[];
  /** The other namespaces that a running instance layers with this one. */
  readonly layers: readonly Settings[];
};

/** Both sides of a key in a diff. */
export function shownSides(key: string, { before, after, listed, layers }: Diff): string {
  const secrets = [before, after, ...layers].flatMap((side) =>
    [...side].flatMap(([name, { secret }]) => (secret ? name : [])),
  );
  const isFieldOfSecret = [...before].some(
    ([above, setting]) => setting.secret && fieldOf(setting, above, key) !== undefined,
  );
  const isInSecretOf = (side: Settings): boolean =>
    !side.has(key) && listed.some((above) => isBelow(key, above) && side.get(above)?.secret === true);
  const shown = (setting: Setting | undefined): unknown => {
    if (setting === undefined) return undefined;
    if (secrets.includes(key) || isFieldOfSecret || [before, after].some(isInSecretOf)) return MASK;
    return secrets
      .filter((below) => fieldOf(setting, key, below) !== undefined)
      .reduce<unknown>((value, below) => withValue(value, below.slice(key.length + 1), MASK), setting.value);
  };
  return canonical([shown(before.get(key)), shown(after.get(key))]);
}
