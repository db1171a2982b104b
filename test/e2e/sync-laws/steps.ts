// What happens in a run, as data. Any part of a sequence is a sequence too, so a failing one can be shortened.
import { Random } from '../../simulator/world/random.js';
import { ENV_NAMESPACE, FILES, NAMESPACES, SOURCES, type Namespace, type Source } from './company.js';
import { overlap, type Json, type Path } from './settings.js';

export type FileEdit = { readonly file: Namespace; readonly path: Path } & (
  | { readonly type: 'set'; readonly value: Json }
  /** `reverse` turns the order of a map around, and `adopt` copies the stored value into the file. */
  | { readonly type: 'drop' | 'reverse' | 'adopt' }
  | { readonly type: 'move'; readonly toFile: Namespace; readonly toPath: Path }
);
export type Commit = {
  readonly type: 'commit';
  readonly source: Source;
  readonly edits: readonly FileEdit[];
  /** `narrow` takes a token for the folder's namespaces only, and `revert` syncs the previous files afterwards. */
  readonly options: readonly ('narrow' | 'revert' | 'overwrite')[];
};
export type HandEdit = {
  readonly type: 'hand' | 'secret';
  readonly namespace: Namespace;
  readonly key: string;
  /** Absent for a deletion. */
  readonly value?: Json;
  /** Has the comment that a sync would write. */
  readonly imitatesSync?: true;
};
export type Step = Commit | HandEdit | { readonly type: 'purge' | 'retention'; readonly namespace: Namespace };

const STEP_COUNT = 14;
/** A run keeps to a few of these, so that its steps meet. */
const TOPICS: readonly (readonly Path[])[] = [
  [['max'], ['checkout']],
  [['cache', 'ttl'], ['cache', 'url']],
  [['rate'], ['rate', 'normal'], ['rate', 'burst'], ['rate', '/login']],
  [['routes'], ['routes', '/**'], ['routes', '/staff/**']],
  [['db'], ['db', 'password'], ['db', 'pool'], ['db', 'pool', 'size']],
  [['timeout'], ['smtp', 'timeout']],
]; // prettier-ignore
const VARIABLES: readonly Path[] = [['db_host'], ['DB_HOST'], ['PORT']];

export function stepsOf(seed: number): Step[] {
  const author = new Author(new Random(seed, 'sync laws'));
  return [...Array.from({ length: STEP_COUNT }, () => author.step()), ...author.incident()];
}

class Author {
  private readonly paths: readonly Path[];
  private readonly sources: readonly Source[];
  private readonly files: typeof FILES;
  private readonly kinds: readonly Step['type'][];
  private readonly written: { readonly file: Namespace; readonly path: Path }[] = [];
  private valueCount = 0;

  constructor(private readonly random: Random) {
    this.paths = random.shuffled(TOPICS).slice(0, random.integer(1, 2)).flat();
    this.sources = random.chance(0.6) ? SOURCES : ['platform'];
    this.files = random.chance(0.5) ? FILES : { ...FILES, shop: ['orders'] };
    const others = (['hand', 'hand', 'secret', 'purge', 'retention'] as const).filter(() => random.chance(0.55));
    this.kinds = ['commit', 'commit', 'commit', 'commit', ...others];
  }

  step(): Step {
    const { random } = this;
    const type = random.pick(this.kinds);
    if (type === 'commit') {
      const source = random.pick(this.sources);
      const edits = random.chance(0.3)
        ? this.editsAcrossFiles(source)
        : Array.from({ length: random.integer(1, 4) }, () => this.edit(source));
      const chances = [['narrow', 0.4], ['revert', 0.25], ['overwrite', 0.1]] as const; // prettier-ignore
      return { type, source, edits, options: chances.flatMap(([name, chance]) => (random.chance(chance) ? name : [])) };
    }
    const { file: namespace, path: whole } = this.place(NAMESPACES, 0.7);
    if (type === 'purge' || type === 'retention') return { type, namespace };
    const path = whole.filter((name) => !name.includes('/'));
    const key = path.join('/');
    this.written.push({ file: namespace, path });
    if (type === 'secret') return { type, namespace, key, value: `secret-${this.text()}` };
    const value = random.chance(0.25) ? {} : { value: this.value(namespace, path) };
    return { type, namespace, key, ...value, ...(random.chance(0.2) && { imitatesSync: true }) };
  }

  /** A person deletes a synced key, and the next commit writes above or below it. Single steps seldom meet like this. */
  incident(): Step[] {
    const { random } = this;
    const source = random.pick(this.sources);
    const file = random.pick(this.files[source].filter((each) => each !== ENV_NAMESPACE));
    const paths = TOPICS.flat();
    const around = (path: Path): Path[] =>
      paths.filter((each) => each.length !== path.length && overlap(each.join('/'), path.join('/')));
    const path = random.pick(paths.flatMap(around));
    const key = path.filter((name) => !name.includes('/'));
    const commit = (at: Path): Commit => ({
      type: 'commit',
      source,
      edits: [{ type: 'set', file, path: at, value: this.text() }],
      options: [],
    });
    return [commit(path), { type: 'hand', namespace: file, key: key.join('/') }, commit(random.pick(around(key)))];
  }

  private place(files: readonly Namespace[], chanceOfKnown: number): { file: Namespace; path: Path } {
    const known = this.written.filter(({ file }) => files.includes(file));
    if (known.length > 0 && this.random.chance(chanceOfKnown)) return this.random.pick(known);
    const file = this.random.pick(files);
    return { file, path: this.random.pick(file === ENV_NAMESPACE ? VARIABLES : this.paths) };
  }

  private edit(source: Source): FileEdit {
    const { random } = this;
    const type = random.pick(['set', 'set', 'set', 'set', 'set', 'drop', 'drop', 'move', 'reverse', 'adopt'] as const);
    const { file, path } = this.place(this.files[source], type === 'set' ? 0.2 : 0.8);
    if (type === 'reverse') return { type, file, path: path.slice(0, 1) };
    if (type === 'move' && file === ENV_NAMESPACE)
      return { type, file, path, toFile: file, toPath: random.pick(VARIABLES) };
    if (type === 'move')
      return {
        type,
        file,
        path,
        toFile: random.pick(this.files[source].filter((each) => each !== ENV_NAMESPACE)),
        toPath: path,
      };
    if (type !== 'set') return { type, file, path };
    this.written.push({ file, path });
    return { type, file, path, value: this.value(file, path) };
  }

  /** One commit may take a setting out of every file, and spreads others over them. */
  private editsAcrossFiles(source: Source): FileEdit[] {
    const { random } = this;
    const files = this.files[source].filter((each) => each !== ENV_NAMESPACE);
    const dropped = random.chance(0.5) ? random.pick(this.paths) : null;
    return this.paths.flatMap((path): FileEdit[] => {
      if (path === dropped) return files.map((file) => ({ type: 'drop', file, path }));
      const file = random.pick(files);
      this.written.push({ file, path });
      return [{ type: 'set', file, path, value: this.value(file, path) }];
    });
  }

  private value(file: Namespace, path: Path): Json {
    const { random } = this;
    if (file === ENV_NAMESPACE) return this.text();
    const below = this.paths.filter((each) => each.slice(0, -1).join() === path.join());
    if (below.length > 0 && random.chance(0.75)) {
      const fields = random.shuffled(below).filter(() => random.chance(0.6));
      return Object.fromEntries(fields.map((each) => [each.at(-1), this.value(file, each)]));
    }
    if (random.chance(0.7)) return this.text();
    return random.pick<Json>([null, null, [], [this.text()], [{ to: this.text(), from: this.text() }]]);
  }

  /** No text is written twice, so it tells where a value came from. */
  private text(): string {
    return `v${(this.valueCount += 1)}v`;
  }
}

/** Each sequence that lacks one step, edit or option. */
export function* shorterThan(steps: readonly Step[]): Generator<readonly Step[]> {
  for (const at of steps.keys()) yield steps.toSpliced(at, 1);
  for (const [at, step] of steps.entries()) {
    if (step.type !== 'commit') continue;
    for (const list of ['edits', 'options'] as const)
      for (const index of step[list].keys()) yield steps.with(at, { ...step, [list]: step[list].toSpliced(index, 1) });
  }
}
