// Which keys and fields are named like a secret. The node, the CLI and the dashboard mask them alike.
// This is a guess, so it may only hide a value (decision 38). The table in its test pins it.

/** The plain value of a secret, or undefined if it is unknown. */
export type SecretValueOf = (key: string) => unknown;
/** Steps, without the scheduler's type: the dashboard imports this file alone. */
type Walk<Result> = Generator<undefined, Result, void>;

const SECRET_MASK = '********';
const NO_CONTENT: ReadonlySet<unknown> = new Set([undefined, null, '', SECRET_MASK, '<latchkey:secret>']);
const SEPARATORS = /[\s/._:[\]-]+/g;
/** `password.v` is a part of `password`, and `password_length` is another setting. */
const NESTING = /[/.:[]|__/;
/** The names in text such as `password:x` and `{"password": "x"}`. */
const ASSIGNED_WORDS = /(?<![\p{L}\d])([\p{L}\d]+)["'\\ ]*[:=]/gu;
const LIST_POSITION = /\[\d+\]/;
/** Twice the longest key. It bounds the recursion into a value. */
const MAX_PATH_CHARACTERS = 2_048;

const wordsOf = (path: string): readonly string[] => path.toLowerCase().split(SEPARATORS).filter(Boolean);
const isIndex = (word: string): boolean => /^\d+$/.test(word);
const isContainer = (value: unknown): value is object => typeof value === 'object' && value !== null;

/** The same for `db/password`, `DB__PASSWORD` and `dbPassword`. Numbers stay apart, so `1/23` is not `12/3`. */
export const spellingOf = (path: string): string =>
  wordsOf(path)
    .join('/')
    .replaceAll(/(?<!\d)\/|\/(?!\d)/g, '') || path;

/** The items of a list change places, so `dbs[1]/password` is named like `dbs/0/password`. */
const nameOf = (path: string): string =>
  wordsOf(path)
    .filter((word, index, words) => index === words.length - 1 || !isIndex(word))
    .join('') || path;

const folderOf = (path: string): string =>
  wordsOf(path)
    .filter((word) => !isIndex(word))
    .join('');

/** The path up to its last number that is not within a list. Such a number tells whose value it is, as in `tenants/42/webhook`. */
function ownerOf(path: string): string {
  const words = wordsOf(path.split(LIST_POSITION, 1)[0] ?? '');
  return spellingOf(words.slice(0, words.findLastIndex(isIndex) + 1).join('/'));
}

function hasField(value: unknown, spelling: string): boolean {
  return Object.entries(isContainer(value) ? value : {}).some(([name, field]) => {
    const own = spellingOf(name);
    return own === spelling || (spelling.startsWith(own) && hasField(field, spelling.slice(own.length)));
  });
}

function addAll(sets: Map<string, Set<string>>, key: string, items: readonly string[]): void {
  const known = sets.get(key) ?? new Set<string>();
  for (const item of items) known.add(item);
  sets.set(key, known);
}

/** The keys of some secrets. Case, separators and the position in a list do not tell a name from theirs. */
export class SecretNames {
  readonly #bySpelling = new Map<string, string[]>();
  readonly #names = new Set<string>();
  /** For each beginning of a name, the last words of the names that begin so. */
  readonly #folders = new Map<string, Set<string>>();
  /** For each owner, the names of its secrets and their last words. */
  readonly #owned = new Map<string, Set<string>>();

  constructor(keys: Iterable<string> = []) {
    for (const key of keys) this.add(key);
  }

  add(key: string): void {
    const spelling = spellingOf(key);
    if (this.#bySpelling.get(spelling)?.push(key) === undefined) this.#bySpelling.set(spelling, [key]);
    const name = nameOf(key);
    this.#names.add(name);
    const words = wordsOf(key.replaceAll(/(?<=\p{Ll})(?=\p{Lu})/gu, '/'));
    const ends = [...wordsOf(key).slice(-1), ...words.slice(-1)];
    let [folder, owner] = ['', ''];
    for (const word of words) {
      owner += isIndex(owner.slice(-1) + word.charAt(0)) && owner !== '' ? `/${word}` : word;
      if (isIndex(word)) addAll(this.#owned, owner, [name, ...ends]);
      else folder += word;
      addAll(this.#folders, folder, ends);
    }
  }

  /** The secrets whose keys differ from this one in case and separators at most. */
  spelledLike(key: string): readonly string[] {
    return this.#bySpelling.get(spellingOf(key)) ?? [];
  }

  /** `db/password` for `db/password:x`. Without a space after the colon, YAML reads `{password:x}` as a name. */
  runTogether(path: string): string | null {
    const end = path.search(/[:=]./s);
    return end > 0 && this.#names.has(nameOf(path.slice(0, end))) ? path.slice(0, end) : null;
  }

  /** False if `masked` would change no value of this key, which then need not be parsed. */
  concerns(key: string, valueOf: SecretValueOf = () => undefined): boolean {
    return this.#folders.has(folderOf(key)) || this.#covers(key, valueOf);
  }

  /** The value of a key, with a mask for each part that is named like a secret. Returns the same value if there is none. */
  *masked(path: string, value: unknown, valueOf: SecretValueOf = () => undefined): Walk<unknown> {
    if (NO_CONTENT.has(value) || path.length > MAX_PATH_CHARACTERS) return value;
    if (this.#covers(path, valueOf)) return SECRET_MASK;
    const ends = this.#folders.get(folderOf(path));
    if (ends === undefined) return value;
    if (typeof value === 'string') {
      // A typo, or JSON in an env file, has left as text what should have been an object.
      for (const [, word = ''] of value.matchAll(ASSIGNED_WORDS)) {
        if (ends.has(word.toLowerCase()) && this.#isOwned(path, word.toLowerCase())) return SECRET_MASK;
        yield;
      }
    }
    if (!isContainer(value)) return value;
    const members: [string, unknown][] = [];
    let isMasked = false;
    for (const [name, member] of Object.entries(value)) {
      const meant = member === null ? this.runTogether(`${path}/${name}`) : null;
      const within = Array.isArray(value) ? `${path}[${name}]` : `${path}/${name}`;
      const shown = meant === null ? yield* this.masked(within, member, valueOf) : SECRET_MASK;
      members.push([meant === null ? name : meant.slice(path.length + 1), shown]);
      isMasked ||= shown !== member;
      yield;
    }
    if (!isMasked) return value;
    return Array.isArray(value) ? members.map(([, member]) => member) : Object.fromEntries(members);
  }

  /** `masked`, for a caller that need not pause. */
  maskedAtOnce(key: string, value: unknown): unknown {
    const walk = this.masked(key, value);
    for (let step = walk.next(); ; step = walk.next()) if (step.done === true) return step.value;
  }

  /** Whether the path names a secret, a field of a secret object, or anything below another secret. */
  #covers(path: string, valueOf: SecretValueOf): boolean {
    for (const { 0: separator, index } of path.matchAll(SEPARATORS)) {
      const above = path.slice(0, index);
      if (index > 0 && !this.#folders.has(folderOf(above))) break;
      const isPartOf = (value: unknown): boolean =>
        isContainer(value) ? hasField(value, spellingOf(path.slice(index))) : NESTING.test(separator);
      if (this.spelledLike(above).some((key) => isPartOf(valueOf(key)))) return true;
    }
    const name = nameOf(path);
    if (!this.#names.has(name)) return false;
    return LIST_POSITION.test(path) ? this.#isOwned(path, name) : this.spelledLike(path).length > 0;
  }

  #isOwned(path: string, name: string): boolean {
    const owner = ownerOf(path);
    return owner === '' || this.#owned.get(owner)?.has(name) === true;
  }
}
