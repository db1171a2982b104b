// How files become keys, and layers a service's value, as the manual states it. Nothing here is the product's code.
export type Json = null | boolean | number | string | readonly Json[] | Tree;
export type Tree = { readonly [name: string]: Json };
export type Path = readonly string[];
/** The values of one namespace, by key. */
export type Keys = ReadonlyMap<string, Json>;

export const isTree = (value: unknown): value is Tree =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
export const show = (value: unknown): string => JSON.stringify(value) ?? 'nothing';
/** The order of fields counts. */
export const isSame = (one: unknown, other: unknown): boolean => show(one) === show(other);
export const isWithin = (key: string, above: string): boolean => key === above || key.startsWith(`${above}/`);
export const overlap = (one: string, other: string): boolean => isWithin(one, other) || isWithin(other, one);

export const valueAt = (tree: Json | undefined, path: Path): Json | undefined =>
  path.reduce((value, name) => (isTree(value) ? value[name] : undefined), tree);

/** Undefined removes the field, and the sections that it leaves empty. */
export function withValue(tree: Json | undefined, [name = '', ...rest]: Path, value: Json | undefined): Tree {
  const fields = isTree(tree) ? tree : {};
  if (value === undefined && valueAt(fields, [name, ...rest]) === undefined) return fields;
  const field = rest.length === 0 ? value : withValue(fields[name], rest, value);
  if (field !== undefined && (value !== undefined || !isSame(field, {}))) return { ...fields, [name]: field };
  return Object.fromEntries(Object.entries(fields).filter(([each]) => each !== name));
}

/** A map is one value if it is empty, or has a name with a slash. */
export function keysOf(tree: Tree = {}, prefix: string = ''): Keys {
  return new Map(
    Object.entries(tree).flatMap(([name, value]) => {
      const isSplit = isTree(value) && !isSame(value, {}) && !Object.keys(value).join().includes('/');
      return isSplit ? [...keysOf(value, `${prefix}${name}/`)] : [[prefix + name, value] as const];
    }),
  );
}

/** A setting replaces what earlier layers have at and below its key, but null only the same key. Keys come sorted. */
export function merged(layers: readonly Keys[]): Tree {
  let standing: (readonly [string, Json])[] = [];
  for (const layer of layers) {
    const isReplaced = (old: string): boolean =>
      [...layer].some(([key, value]) => (value === null ? old === key : isWithin(old, key)));
    standing = [...standing.filter(([key]) => !isReplaced(key)), ...layer];
  }
  return standing
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .reduce<Tree>((tree, [key, value]) => withValue(tree, key.split('/'), value), {});
}

export const changedKeys = (before: Keys, after: Keys): string[] =>
  [...new Set([...before.keys(), ...after.keys()])].filter((key) => !isSame(before.get(key), after.get(key)));

/** The innermost places that differ. A list is one place, and so is a map in which only the order differs. */
export function differences(before: Json | undefined, after: Json | undefined, path: Path = []): Path[] {
  if (isSame(before, after)) return [];
  const names = new Set([before, after].flatMap((side) => (isTree(side) ? Object.keys(side) : [])));
  const inner = [...names].flatMap((name) =>
    differences(valueAt(before, [name]), valueAt(after, [name]), [...path, name]),
  );
  return inner.length === 0 ? [path] : inner;
}

export const textsIn = (value: unknown): readonly string[] => show(value).match(/v\d+v/g) ?? [];
