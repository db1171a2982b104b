// The model's settings, written from the manual. It shares no code with the product, so that the two can disagree.

export const NAMESPACES = ['base', 'payments'] as const;
export type Namespace = (typeof NAMESPACES)[number];

export const MASK = '********';
/** Every place that can hold a text. Objects lie above them. */
export const LEAVES = [
  'limits/max',
  'limits/maximum',
  'limits/min',
  'db/host',
  'db/password',
  'flags/checkout/state',
  'flags/checkout/variant',
];
export const OBJECT_KEYS = ['limits', 'db', 'flags', 'flags/checkout'];

export type Value = string | { readonly [field: string]: Value };
/** `sealed`: the ciphertext of a stored secret, which tells two writes of one text apart. */
export type Setting = { readonly value: Value; readonly secret: boolean; readonly sealed?: string };
export type Settings = ReadonlyMap<string, Setting>;
export type Store = Readonly<Record<Namespace, Settings>>;
/** By key. Null deletes. */
export type Writes = ReadonlyMap<string, Setting | null>;

/** What one live object reads. */
export type View = { readonly namespaces: readonly Namespace[]; readonly path: string; readonly reveal: boolean };

export const EMPTY_STORE: Store = { base: new Map(), payments: new Map() };

export const isWithin = (key: string, path: string): boolean => path === '' || `${key}/`.startsWith(`${path}/`);
export const isBelow = (key: string, path: string): boolean => key !== path && isWithin(key, path);
export const overlaps = (one: string, other: string): boolean => isWithin(one, other) || isWithin(other, one);
export const leavesOf = (key: string): readonly string[] => LEAVES.filter((leaf) => isWithin(leaf, key));

export function valueAt(root: unknown, path: string): unknown {
  const names = path === '' ? [] : path.split('/');
  return names.reduce((node, name) => (typeof node === 'object' ? Object(node)[name] : undefined), root);
}

export function withValue(root: unknown, path: string, value: unknown): unknown {
  if (path === '') return value;
  const [name = '', ...rest] = path.split('/');
  return { ...(typeof root === 'object' ? root : {}), [name]: withValue(valueAt(root, name), rest.join('/'), value) };
}

export function withWrites(store: Store, namespace: Namespace, writes: Writes): Store {
  const settings = new Map(store[namespace]);
  for (const [key, setting] of writes) {
    if (setting === null) settings.delete(key);
    else settings.set(key, setting);
  }
  return { ...store, [namespace]: settings };
}

/** Only a reader of layers takes the fields of an object above its path. */
export const reads = ({ namespaces, path }: View, namespace: Namespace, key: string): boolean =>
  namespaces.includes(namespace) && (namespaces.length > 1 ? overlaps(key, path) : isWithin(key, path));

/** What the validator is given, at the view's path in a tree of the whole namespace. Later layers and deeper keys replace. */
export function inputOf(view: View, store: Store): unknown {
  let root: unknown = {};
  for (const namespace of view.namespaces) {
    const settings = [...store[namespace]].filter(([key]) => reads(view, namespace, key));
    for (const [key, { value, secret }] of settings.sort(([one], [other]) => one.length - other.length))
      root = withValue(root, key, secret && !view.reveal ? MASK : value);
  }
  return withValue({}, view.path, valueAt(root, view.path) ?? {});
}

/** A layer after `namespace` has a setting at, above or below the key. */
export function isOverridden(view: View, store: Store, namespace: Namespace, key: string): boolean {
  const later = view.namespaces.slice(view.namespaces.indexOf(namespace) + 1);
  return later.some((layer) => [...store[layer].keys()].some((each) => overlaps(each, key)));
}

/** Text that is equal for equal values, whatever the order of their fields. */
export function canonical(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value);
  const fields = Object.entries(value).map(([name, field]) => `${name}: ${canonical(field)}`);
  return `{${fields.sort().join(', ')}}`;
}

export const describeSetting = (setting: Setting | null | undefined): string =>
  setting === null || setting === undefined
    ? 'nothing'
    : `${setting.secret ? 'secret ' : ''}${canonical(setting.value)}`;

export const describeWrites = (writes: Writes): string =>
  Array.from(writes, ([key, setting]) => `${key} = ${describeSetting(setting)}`)
    .sort()
    .join('; ');

/** The writes that change what is stored. A secret that is sealed again counts. */
export function changesOf(settings: Settings, writes: Writes): Writes {
  const identityOf = (setting: Setting | null | undefined): string =>
    describeSetting(setting) + (setting?.sealed ?? '');
  return new Map([...writes].filter(([key, setting]) => identityOf(setting) !== identityOf(settings.get(key))));
}

/** The writes that turn one state of a namespace into another, equal keys included. */
export const writesTo = (target: Settings, current: Settings): Writes =>
  new Map([...current.keys(), ...target.keys()].map((key) => [key, target.get(key) ?? null]));
