import { MAX_CONFIG_FILE_BYTES, SECRET_MASK } from '@latchkey/contracts';
import { decodeText, NotText } from '@latchkey/text';
import { ConfigFileError } from './config-file-error.js';
import { MAX_KEPT_WARNINGS, MAX_MESSAGE_CHARACTERS, MAX_WARNINGS } from './limits.js';

/** A place in the text: a character offset, or a line counted from 1. */
export type Position = number | { readonly line: number };

/** `path` leads from the top of the file to the value that it is about, if it is about one. */
type Warning = {
  readonly cause: string;
  readonly position: Position | undefined;
  path?: readonly string[];
  /** Whether the value differs from its text, given the stored value that it replaces. */
  readonly isAltered?: (held: unknown) => boolean;
};

const placeOf = (position: Position): number => (typeof position === 'number' ? position : -position.line);

const HINTS: readonly (readonly [RegExp, string])[] = [
  [/^```/, 'a Markdown code fence'],
  [/[\u00A0\u200B]/, 'a no-break or zero-width space'],
  [/[“”‘’]/, 'typographic quotes'],
  [/\b(NaN|Infinity)\b/, 'NaN or Infinity, which a setting cannot hold'],
];

/** The decoded text of a file, with LF line ends, and the messages that refer to it. */
export class SourceFile {
  readonly text: string;
  /** Null for an import. See `ConfigFile`. */
  syncedKeys: ReadonlySet<string> | null = null;
  samples: ReadonlyMap<string, unknown> = new Map();
  readonly #warnings: Warning[] = [];
  readonly #byPlace = new Map<number, Warning[]>();

  /** @throws ConfigFileError */
  constructor(
    private readonly name: string,
    bytes: Uint8Array,
    /** The file may hold secrets. */
    readonly hidesValues: boolean = false,
  ) {
    if (bytes.length > MAX_CONFIG_FILE_BYTES)
      throw this.error(`the file has ${bytes.length} bytes; the limit is ${MAX_CONFIG_FILE_BYTES}`);
    this.text = this.decode(bytes)
      .replace(/^\uFEFF+/, '')
      .replaceAll(/\r\n?/g, '\n');
  }

  /** For the part of a message that may come from a value. */
  quote(text: string, substitute: string = SECRET_MASK): string {
    return this.hidesValues ? substitute : text;
  }

  /** A sync has none of an import's options, and one file for each namespace. */
  advice(forImport: string, forSync: string = 'give each a file of its own'): string {
    return this.syncedKeys === null ? forImport : forSync;
  }

  error(cause: string, position?: Position): ConfigFileError {
    return new ConfigFileError(this.describe(cause, position));
  }

  /** A parser's error, with a hint if the line shows a common copy-and-paste mistake. */
  syntaxError(cause: string, position: Position): ConfigFileError {
    const line = this.text.split('\n')[this.lineOf(position) - 1] ?? '';
    const [, hint] = HINTS.find(([pattern]) => pattern.test(line)) ?? [];
    return this.error(hint === undefined ? cause : `${cause} (the line contains ${hint})`, position);
  }

  /** Reports something that is valid but may not be what the author meant. */
  warn(cause: string, position?: Position, path?: readonly string[]): void {
    if (this.#warnings.length <= MAX_KEPT_WARNINGS) this.#add({ cause, position, ...(path && { path }) });
  }

  /** Reports a value that is not stored as it was typed. Only a forced write takes it. */
  alters(cause: string, position?: Position, isAltered: (held: unknown) => boolean = () => true): void {
    // Harmless warnings must not crowd out this one.
    if (this.#warnings.length <= MAX_KEPT_WARNINGS || isAltered(undefined)) this.#add({ cause, position, isAltered });
  }

  /** The messages about the values that are altered. @param heldAt gives the stored value that a path replaces */
  alterations(heldAt: (path: readonly string[]) => unknown): readonly string[] {
    return this.#warnings
      .filter(({ isAltered, path = [] }) => isAltered?.(heldAt(path)))
      .slice(0, MAX_WARNINGS)
      .map(({ cause, position }) => this.describe(cause, position));
  }

  #add(warning: Warning): void {
    const { position } = warning;
    this.#warnings.push(warning);
    if (position !== undefined && this.#byPlace.get(placeOf(position))?.push(warning) === undefined)
      this.#byPlace.set(placeOf(position), [warning]);
  }

  hasWarningAt(position: Position): boolean {
    return this.#byPlace.has(placeOf(position));
  }

  /** Says which value the warnings at a position are about. */
  locate(position: Position, pathOf: () => readonly string[]): void {
    for (const warning of this.#byPlace.get(placeOf(position)) ?? []) warning.path = pathOf();
  }

  /** The messages of all warnings, or of those with a certain path. */
  warnings(isWanted: (path: readonly string[] | undefined) => boolean = () => true): readonly string[] {
    const isCut = this.#warnings.length > MAX_KEPT_WARNINGS && isWanted(undefined);
    const wanted = this.#warnings.filter(({ path }) => isWanted(path));
    const shown = wanted.slice(0, MAX_WARNINGS).map(({ cause, position }) => this.describe(cause, position));
    return isCut || wanted.length > MAX_WARNINGS ? [...shown, this.describe('further warnings are not shown')] : shown;
  }

  private describe(cause: string, position?: Position): string {
    const place = position === undefined ? this.name : `${this.name}:${this.lineOf(position)}`;
    // A message may quote a key, which can be as long as the file.
    const half = MAX_MESSAGE_CHARACTERS / 2;
    return `${place}: ${cause.length > MAX_MESSAGE_CHARACTERS ? `${cause.slice(0, half)}…${cause.slice(-half)}` : cause}`;
  }

  private lineOf(position: Position): number {
    return typeof position === 'number' ? this.text.slice(0, position).split('\n').length : position.line;
  }

  private decode(bytes: Uint8Array): string {
    try {
      return decodeText(bytes);
    } catch (error) {
      throw error instanceof NotText ? this.error(error.message, { line: error.line }) : error;
    }
  }
}
