// The fleet is the running instances that read some namespaces. A stack is those of them that merge the same list of layers.
// This finds what they see before and after a change.
import { keysAbove, MergedLayers, type LayerSetting } from '@latchkey/config/rules';
import { LatchkeyError, SECRET_MASK, type ConfigDifference, type Latchkey, type ReaderStatus } from '@latchkey/sdk';

/** The differences of each namespace. */
export type Changes = ReadonlyMap<string, readonly ConfigDifference[]>;

/** The live objects that have the same list of layers. */
export type Stack = { readonly namespaces: readonly string[]; readonly readers: readonly ReaderStatus[] };

export type Fleet = {
  readonly stacks: readonly Stack[];
  /** The settings of each layer of the stacks. One that the caller may not read is absent. */
  readonly layers: ReadonlyMap<string, readonly LayerSetting[]>;
};

/** Each costs a few requests for each layer. */
const MAX_READ_PATHS = 16;

/** @param keys reads only the settings that their values are made of, and maybe some more */
export async function readFleet(
  latchkey: Latchkey,
  namespaces: readonly string[],
  keys?: readonly string[],
): Promise<Fleet> {
  const statuses = await Promise.all(namespaces.map((namespace) => latchkey.config(namespace).status()));
  const stacks = new Map<string, Map<string, ReaderStatus>>();
  for (const reader of statuses.flatMap(({ instances }) => instances)) {
    const readers = stacks.get(reader.namespaces.join('/')) ?? new Map<string, ReaderStatus>();
    stacks.set(reader.namespaces.join('/'), readers.set(`${reader.lease} ${reader.path}`, reader));
  }
  const names = new Set([...stacks.keys()].flatMap((stack) => stack.split('/')));
  const layers = await Promise.all(
    Array.from(names, async (namespace) => {
      const settings = await settingsOf(latchkey, namespace, keys).catch((error: unknown) =>
        error instanceof LatchkeyError && error.code === 'PERMISSION_DENIED' ? null : Promise.reject(error),
      );
      return settings === null ? [] : [[namespace, settings] as const];
    }),
  );
  return {
    stacks: Array.from(stacks, ([stack, readers]) => ({
      namespaces: stack.split('/'),
      readers: [...readers.values()],
    })),
    layers: new Map(layers.flat()),
  };
}

export async function settingsOf(
  latchkey: Latchkey,
  namespace: string,
  keys: readonly string[] = [''],
): Promise<readonly LayerSetting[]> {
  const config = latchkey.config(namespace);
  let paths = [...new Set(keys)];
  while (paths.length > MAX_READ_PATHS) paths = [...new Set(paths.map((path) => keysAbove(path).at(-1) ?? ''))];
  const above = new Set(paths.flatMap((path) => keysAbove(path)).filter(Boolean));
  const topmost = paths.filter((path) => !paths.some((other) => other !== path && path.startsWith(other)));
  const lists = await Promise.all([
    ...topmost.map((path) => config.getAll(path, { mask: true })),
    ...Array.from(above, async (key) => (await config.get(key, { mask: true })) ?? []),
  ]).catch(async (error: unknown) => {
    // The limit on a key includes its namespace, so a key of one layer may be too long to ask another for.
    if (error instanceof LatchkeyError && error.code === 'INVALID_ARGUMENT')
      return [await config.getAll('', { mask: true })];
    throw error;
  });
  return [...new Map(lists.flat().map((entry) => [entry.key, { namespace, ...entry }])).values()];
}

/** What a reader of these layers sees once the changes are stored. */
export function viewOf({ layers }: Fleet, namespaces: readonly string[], changes: Changes): MergedLayers<LayerSetting> {
  const settings = namespaces.flatMap((namespace) => {
    const byKey = new Map(layers.get(namespace)?.map((setting) => [setting.key, setting]));
    for (const { key, type, after: value, secret, storedPlain } of changes.get(namespace) ?? [])
      if (type === 'removed') byKey.delete(key);
      else byKey.set(key, { key, value, namespace, ...(secret && !storedPlain && { secret }) });
    return [...byKey.values()];
  });
  return new MergedLayers(settings, namespaces);
}

/** Whether one path is the other, or lies below it. */
export const isWithin = (path: string, folder: string): boolean =>
  folder === '' || `${path}/`.startsWith(folder.endsWith('/') ? folder : `${folder}/`);

export const reads = ({ path }: Pick<ReaderStatus, 'path'>, key: string): boolean =>
  isWithin(key, path) || isWithin(path, key);

export const hasMask = (value: unknown): boolean => JSON.stringify(value).includes(JSON.stringify(SECRET_MASK));
