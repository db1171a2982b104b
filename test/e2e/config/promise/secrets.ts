// What the manual says of a secret that lies above or below a written key.
import { canonical, isBelow, MASK, valueAt, withValue } from './settings.js';
import type { Setting, Settings, Value, Writes } from './settings.js';

const fieldOf = (setting: Setting | null | undefined, key: string, below: string): unknown =>
  isBelow(below, key) ? valueAt(setting?.value, below.slice(key.length + 1)) : undefined;

/**
 * What is stored for the writes that a request names.
 * @param isSwept whether the request deletes a key without naming it
 */
export function withSecretsKept(settings: Settings, named: Writes, isSwept: (key: string) => boolean): Writes {
  const writes = new Map(named);
  const secrets = [...new Map([...settings, ...named])].flatMap(([key, setting]) => (setting?.secret ? key : []));
  for (const [key, setting] of named) {
    // A plain write over a secret is sent with `secret: false`.
    if (setting === null || setting.secret || settings.get(key)?.secret === true) continue;
    const isField = secrets.some(
      (above) => settings.get(above)?.secret === true && fieldOf(settings.get(above), above, key) !== undefined,
    );
    if (isField && !settings.has(key)) writes.set(key, { ...setting, secret: true });
    for (const below of secrets) {
      const field = fieldOf(setting, key, below);
      const isAsStored = field === fieldOf(settings.get(key), key, below);
      if (typeof field !== 'string' || (isAsStored && (named.has(below) || !isSwept(below)))) continue;
      if (settings.get(below)?.secret !== true && named.get(below)?.value !== field) continue;
      if (!named.has(below)) writes.set(below, { value: field, secret: true });
      const value: Value = JSON.parse(
        JSON.stringify(withValue(writes.get(key)?.value, below.slice(key.length + 1), undefined)),
      );
      writes.set(key, { value, secret: false });
    }
  }
  return writes;
}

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
