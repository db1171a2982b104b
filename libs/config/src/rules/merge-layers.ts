import { atOnce, WORK_PER_STEP, type Steps } from '@latchkey/scheduler/steps';

export type LayerSetting = {
  readonly key: string;
  readonly value: unknown;
  readonly secret?: true;
  readonly namespace: string;
};
type Folder = Record<string, unknown>;

/** The value of a secret that was not revealed. */
const SECRET_MASK = '********';

/** `a` and `a/b` for `a/b/c`. */
export function keysAbove(key: string): string[] {
  const above: string[] = [];
  for (let end = key.indexOf('/'); end >= 0; end = key.indexOf('/', end + 1)) above.push(key.slice(0, end));
  return above;
}

export const isFolder = (value: unknown): value is Folder =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const isMasked = ({ secret, value }: LayerSetting): boolean => secret === true && value === SECRET_MASK;

/**
 * A setting replaces what earlier layers have at and below its key; null replaces only the same key. A setting below an object
 * replaces that field. The work that its steps report is the number of fields put into merged objects.
 */
export class MergedLayers<Entry extends LayerSetting> {
  /** The keys that any layer has, in order. */
  readonly #keys = new Set<string>();
  readonly #standing = new Map<string, Entry>();
  /** The same entries, in key order. */
  readonly #ordered: Entry[] = [];
  /** The paths that have one of them below. */
  readonly #folders = new Set<string>();

  constructor(settings: readonly Entry[], namespaces: readonly string[]) {
    atOnce(this.#merge(settings, namespaces));
  }

  static *inSteps<Entry extends LayerSetting>(
    settings: readonly Entry[],
    namespaces: readonly string[],
  ): Steps<MergedLayers<Entry>> {
    const merged = new MergedLayers<Entry>([], namespaces);
    yield* merged.#merge(settings, namespaces);
    return merged;
  }

  *#merge(settings: readonly Entry[], namespaces: readonly string[]): Steps {
    const rankOf = ({ namespace }: Entry): number => namespaces.lastIndexOf(namespace);
    const sorted = settings.toSorted((a, b) => (a.key === b.key ? rankOf(a) - rankOf(b) : a.key < b.key ? -1 : 1));
    const replacingRanks = new Map<string, number>();
    // A key comes after the keys above it, and its winner is the last of its entries.
    for (const [index, entry] of sorted.entries()) {
      yield;
      // A secret counts even if it is null, so that revealing it changes no other entry.
      if (entry.value !== null || entry.secret === true) replacingRanks.set(entry.key, rankOf(entry));
      if (sorted[index + 1]?.key === entry.key) continue;
      this.#keys.add(entry.key);
      const above = keysAbove(entry.key);
      if (above.some((key) => (replacingRanks.get(key) ?? -1) > rankOf(entry))) continue;
      for (const key of above) this.#folders.add(key);
      this.#standing.set(entry.key, entry);
      this.#ordered.push(entry);
    }
  }

  /** The settings that no later layer replaces, in key order. */
  get standing(): readonly Entry[] {
    return [...this.#ordered];
  }

  /** The merged setting at a key, if there is one. */
  get(key: string): readonly Entry[] {
    return atOnce(this.#get(key));
  }

  /** What a reader of this path gets, also where only the keys below it are settings. */
  valueAt(path: string): unknown {
    const holder = this.#holderOf(path);
    const own = holder && fieldOf(holder, path);
    if (!this.#folders.has(path) || (holder && isMasked(holder))) return own;
    return atOnce(overlaid(own, this.#below(path), path.length + 1, { count: 0 }));
  }

  /** Whether a reader of this path gets something other than an object. */
  hasPlainValueAt(path: string): boolean {
    const value = this.#folders.has(path) ? undefined : this.valueAt(path);
    return value !== undefined && !isFolder(value);
  }

  /** The layer that the value at a path comes from, or else that of its first field. */
  namespaceAt(path: string): string | undefined {
    const holder = this.#holderOf(path);
    // A null adds nothing to the keys below it.
    return (holder && (fieldOf(holder, path) ?? null) !== null ? holder : (this.#below(path)[0] ?? holder))?.namespace;
  }

  /** The merged setting at each key with this prefix that a layer has. */
  list(prefix: string): readonly Entry[] {
    return atOnce(this.listInSteps(prefix));
  }

  *listInSteps(prefix: string): Steps<readonly Entry[]> {
    const entries: Entry[] = [];
    for (const key of this.#keys) {
      if (key.startsWith(prefix)) entries.push(...(yield* this.#get(key)));
      yield 0;
    }
    return entries;
  }

  /** As `list`, and the fields with this prefix of an object above it. */
  watch(prefix: string): readonly Entry[] {
    const end = prefix.lastIndexOf('/');
    const object = end < 0 ? null : this.#ownAt(prefix.slice(0, end));
    if (object === null) return this.list(prefix);
    const fields = Object.keys(isFolder(object.value) ? object.value : {}).map((name) => `${object.key}/${name}`);
    // The fields of a masked secret are unknown, so only one that the prefix names can be followed.
    if (isMasked(object) && !prefix.endsWith('/') && this.#below(prefix).length === 0) fields.push(prefix);
    const keys = new Set([...this.#keys, ...fields].filter((key) => key.startsWith(prefix)));
    return [...keys].toSorted().flatMap((key) => this.get(key));
  }

  *#get(key: string): Steps<readonly Entry[]> {
    const own = this.#ownAt(key);
    const below = this.#below(key);
    const source = own ?? (this.#keys.has(key) ? below[0] : undefined);
    if (source === undefined) return [];
    if (own !== null && isMasked(own)) return [own];
    const value = below.length === 0 ? own?.value : yield* overlaid(own?.value, below, key.length + 1, { count: 0 });
    return [{ ...source, key, value, ...(below.some(({ secret }) => secret) ? { secret: true } : {}) }];
  }

  /** The standing settings below a key. `0` follows `/`. */
  #below(key: string): readonly Entry[] {
    if (!this.#folders.has(key)) return [];
    return this.#ordered.slice(firstFrom(this.#ordered, `${key}/`), firstFrom(this.#ordered, `${key}0`));
  }

  /** The settings at and below a path, not yet overlaid, so that each secret is apart from the object around it. */
  parts(path: string): readonly Entry[] {
    const isPrefix = path === '' || path.endsWith('/');
    const below = [...this.#keys].filter((key) => key.startsWith(isPrefix ? path : `${path}/`));
    const keys = new Set(isPrefix ? below : [path, ...below]);
    // A topmost key may be a field of an object above the path.
    const isTopmost = (key: string): boolean => !keysAbove(key).some((above) => keys.has(above));
    return [...keys]
      .filter((key) => this.#standing.has(key) || isTopmost(key))
      .flatMap((key) => this.#ownAt(key) ?? []);
  }

  /** The settings that the value at a key is made of. */
  sourcesOf(key: string): readonly Entry[] {
    const holder = this.#holderOf(key);
    return [...(holder === undefined ? [] : [holder]), ...this.#below(key)];
  }

  #holderOf(key: string): Entry | undefined {
    return (
      this.#standing.get(key) ??
      this.#standing.get(keysAbove(key).findLast((above) => this.#standing.has(above)) ?? key)
    );
  }

  #ownAt(key: string): Entry | null {
    const holder = this.#holderOf(key);
    const value = holder === undefined ? undefined : fieldOf(holder, key);
    return holder === undefined || value === undefined ? null : { ...holder, key, value };
  }
}

/** The settings of one namespace, in which each object shows the settings below it. Other values have no fields, and stay. */
export function withOverriddenFields<Setting extends Omit<LayerSetting, 'namespace'>>(
  settings: readonly Setting[],
): readonly Setting[] {
  if (!settings.some(({ value }) => isFolder(value))) return settings;
  const merged = new MergedLayers(
    settings.map(({ key, value }) => ({ key, value, namespace: '' })),
    [''],
  );
  return settings.map((each) => (isFolder(each.value) ? { ...each, value: merged.get(each.key)[0]?.value } : each));
}

function fieldOf(holder: LayerSetting, key: string): unknown {
  // The mask of a secret object stands for each of its fields.
  if (holder.key === key || isMasked(holder)) return holder.value;
  let { value } = holder;
  for (const name of key.slice(holder.key.length + 1).split('/'))
    value = isFolder(value) && Object.hasOwn(value, name) ? value[name] : undefined;
  return value;
}

function* overlaid(
  value: unknown,
  parts: readonly LayerSetting[],
  offset: number,
  work: { count: number },
): Steps<unknown> {
  const fields = new Map<string, unknown>();
  if (isFolder(value)) for (const name of Object.keys(value)) fields.set(name, value[name]);
  work.count += fields.size + parts.length;
  if (work.count >= WORK_PER_STEP) {
    yield work.count;
    work.count = 0;
  }
  const groups = new Map<string, LayerSetting[]>();
  for (const part of parts) {
    const end = part.key.indexOf('/', offset);
    const name = part.key.slice(offset, end < 0 ? undefined : end);
    if (groups.get(name)?.push(part) === undefined) groups.set(name, [part]);
  }
  for (const [name, group] of groups) {
    const end = offset + name.length;
    const own = group.find(({ key }) => key.length === end);
    const deeper = group.filter((part) => part !== own);
    const base = own === undefined ? fields.get(name) : own.value;
    const isWhole = deeper.length === 0 || (own !== undefined && isMasked(own));
    fields.set(name, isWhole ? base : yield* overlaid(base, deeper, end + 1, work));
  }
  return Object.fromEntries(fields);
}

function firstFrom(sorted: readonly LayerSetting[], key: string): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle]?.key ?? '') < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
