import { key } from '../ids.js';
import { prefixRange, singleKey, type KeyRange } from '../mvcc/key-range.js';

/**
 * Which settings of a namespace a reader uses: `path` itself and those below it, and if it merges layers, those above
 * it.
 */
export type ReaderView = { readonly path: string; readonly isLayered: boolean };

export const folderOf = (path: string): string => (path === '' || path.endsWith('/') ? path : `${path}/`);

/** The folders that contain a key, outermost first, each with its slash. */
export function foldersOf(name: string): readonly string[] {
  const folders: string[] = [];
  for (let end = name.indexOf('/'); end >= 0; end = name.indexOf('/', end + 1)) folders.push(name.slice(0, end + 1));
  return folders;
}

/** The settings of a view that are outside its folder. */
export function namesOutsideFolder({ path, isLayered }: ReaderView): readonly string[] {
  const own = path === folderOf(path) ? [] : [path];
  return isLayered ? [...foldersOf(path).map((folder) => folder.slice(0, -1)), ...own] : own;
}

/** What a reader must be allowed to read in the namespace with this prefix. */
export function rangesOfPath(prefix: string, path: string): readonly KeyRange[] {
  const folder = prefixRange(prefix + folderOf(path));
  return path === folderOf(path) ? [folder] : [singleKey(key(prefix + path)), folder];
}

/** The keys of a change, indexed so that many views can be tested against them. */
export class ChangedNames {
  readonly #sorted: readonly string[];

  constructor(names: Iterable<string>) {
    this.#sorted = [...names].sort();
  }

  touches(view: ReaderView): boolean {
    const folder = folderOf(view.path);
    return (
      this.#sorted[this.#countBelow(folder)]?.startsWith(folder) === true ||
      namesOutsideFolder(view).some((name) => this.#has(name))
    );
  }

  /** The names that belong to the view. */
  *within(view: ReaderView): IterableIterator<string> {
    yield* namesOutsideFolder(view).filter((name) => this.#has(name));
    const folder = folderOf(view.path);
    for (let index = this.#countBelow(folder); ; index += 1) {
      const name = this.#sorted[index];
      if (name?.startsWith(folder) !== true) return;
      yield name;
    }
  }

  #has(name: string): boolean {
    return this.#sorted[this.#countBelow(name)] === name;
  }

  #countBelow(name: string): number {
    let [low, high] = [0, this.#sorted.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#sorted[middle] ?? '') < name) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

const indexes = new WeakMap<object, ChangedNames>();

/** The index of a candidate's keys. It is cached, because it is queried for every instance. */
export function namesOf(candidate: ReadonlyMap<string, unknown>): ChangedNames {
  const index = indexes.get(candidate) ?? new ChangedNames(candidate.keys());
  indexes.set(candidate, index);
  return index;
}

export type ReaderReport = ReaderView & {
  /** `config/<namespace>/` for each layer. */
  readonly prefixes: readonly string[];
  /** The revision at which the reader last accepted the stored settings; 0 if it never has. */
  readonly revision: number;
  /** A later revision that it rejected, or 0. */
  readonly rejectedRevision: number;
  readonly reason: string;
};
