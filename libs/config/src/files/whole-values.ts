import { keysAbove } from '@latchkey/config/rules';
import { typedLike } from './formats/text-settings.js';
import { isMask, isTree, SECRET_PLACEHOLDER, type Settings, type Tree } from './settings-tree.js';
import type { SourceFile } from './source-file.js';

export type NamespaceSchemas = {
  /** Whether the schemas of a key describe only objects, objects among other types, or no objects. */
  readonly stanceAt: (key: string) => 'wants' | 'allows' | 'silent';
  readonly hasSchemaBelow: (key: string) => boolean;
  readonly accepts: (key: string, value: unknown) => boolean;
};

type Target = {
  readonly current: Settings;
  readonly schemas: NamespaceSchemas;
  readonly depth: number;
  readonly prefix: string;
};

const hasMembers = (value: unknown): value is Tree => isTree(value) && Object.keys(value).length > 0;
const oddName = (map: Tree): string | undefined => Object.keys(map).find((name) => name === '' || name.includes('/'));
const hasPlaceholder = (map: Tree): boolean => JSON.stringify(map).includes(JSON.stringify(SECRET_PLACEHOLDER));
const hasOnlyMaps = (map: Tree): boolean => Object.values(map).every((value) => isTree(value) || isMask(value));

/** Decides which maps of a file are one setting, and which are folders of settings. */
export class WholeValues {
  /** The keys of the maps that `depth` keeps whole. */
  readonly atDepth = new Set<string>();
  private readonly decided = new Map<string, boolean>();
  private storedFolders: ReadonlySet<string> | undefined;

  constructor(
    private readonly file: SourceFile,
    private readonly target: Target,
  ) {}

  /** Also warns of a result that the author may not expect. @throws ConfigFileError */
  keeps(key: string, map: Tree): boolean {
    const { file, target } = this;
    const [name, odd] = [JSON.stringify(key), oddName(map)];
    const isHeld = hasMembers(target.current.get(key));
    if (hasMembers(map) && key.split('/').length >= target.depth) {
      if (!isHeld && hasPlaceholder(map))
        throw file.error(`${name} contains a masked secret, so it cannot be one value; use a greater depth`);
      this.atDepth.add(key);
    } else if (odd !== undefined && !isHeld && !this.isWholeBySchema(key, map))
      file.warn(`${name} is stored as one value, because ${JSON.stringify(odd)} cannot be part of a key`);
    if (this.isWhole(key, map)) return true;
    const { schemas } = target;
    if (schemas.stanceAt(key) === 'wants' && this.isOpen(key, map) && !hasOnlyMaps(map) && !schemas.accepts(key, map))
      file.warn(`${name} is stored as one key per field, because the schema refuses it as one value`);
    return false;
  }

  private isWhole(key: string, map: Tree): boolean {
    const { current, depth } = this.target;
    if (!hasMembers(map) || hasMembers(current.get(key)) || oddName(map) !== undefined) return true;
    return key.split('/').length >= depth || this.isWholeBySchema(key, map);
  }

  /**
   * A schema covers every key below its prefix, so it cannot say at which level its objects are. The values decide: `team` is a
   * folder if it is no valid flag and `team/banner` is one. A split that the schemas accept is never traded for a refusal.
   */
  private isWholeBySchema(key: string, map: Tree): boolean {
    const known = this.decided.get(key);
    if (known !== undefined || !this.isOpen(key, map)) return known ?? false;
    const { schemas } = this.target;
    const [isWanted, isValid] = [schemas.stanceAt(key) === 'wants', schemas.accepts(key, map)];
    const isWhole =
      (isWanted && isValid && !this.isStoredFolder(key)) ||
      // If both forms are refused, the violation should name the object and not each of its fields.
      ((isValid || (isWanted && !hasOnlyMaps(map))) && !this.acceptsSplit(key, map));
    this.decided.set(key, isWhole);
    return isWhole;
  }

  /** False where the map must be a folder: as one value it would escape a schema, or lie under its stored fields. */
  private isOpen(key: string, map: Tree): boolean {
    const { current, schemas, prefix } = this.target;
    if (schemas.stanceAt(key) === 'silent' || schemas.hasSchemaBelow(key) || !key.startsWith(prefix)) return false;
    const isStored = (name: string): boolean => current.has(`${key}/${name}`) || this.isStoredFolder(`${key}/${name}`);
    return !Object.keys(map).some(isStored) && !hasPlaceholder(map);
  }

  private acceptsSplit(folder: string, map: Tree): boolean {
    return Object.entries(map).every(([name, value]) => {
      const key = `${folder}/${name}`;
      if (isTree(value) && !this.isWhole(key, value)) return this.acceptsSplit(key, value);
      return isMask(value) || this.target.schemas.accepts(key, value);
    });
  }

  private isStoredFolder(key: string): boolean {
    this.storedFolders ??= new Set([...this.target.current.keys()].flatMap((each) => keysAbove(each)));
    return this.storedFolders.has(key);
  }
}

/** Env and properties files have an object as JSON text. It becomes an object if the schemas accept only that. */
export function withObjects(settings: Settings, schemas: NamespaceSchemas): Settings {
  const typed = (key: string, value: unknown): unknown => {
    if (typeof value !== 'string' || schemas.stanceAt(key) === 'silent') return value;
    const parsed = typedLike({}, value);
    return isTree(parsed) && !schemas.accepts(key, value) ? parsed : value;
  };
  return new Map(Array.from(settings, ([key, value]) => [key, typed(key, value)]));
}
