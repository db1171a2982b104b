import { isNestedTooDeep } from '@latchkey/contracts';
import { WORK_PER_STEP, type Steps } from '@latchkey/scheduler';

/** The most parts that one call of `JSON.stringify` is given, which takes about a millisecond. */
const MAX_LIGHT_PARTS = 2 * WORK_PER_STEP;
const CHARACTERS_PER_PART = 64;
const CHUNK_CHARACTERS = 64 * 1024;

/** Text in pieces, one for each step of the work. A piece may be empty. */
export type Chunks = Iterable<string>;

/** A list whose items are made as they are written, and dropped afterwards: each may have to be parsed from 512 KiB. */
export class LazyList<Item, Shape = unknown> {
  constructor(
    readonly items: readonly Item[],
    readonly shape: (item: Item, index: number) => Shape,
  ) {}
}

/** Like `LazyList`, for a single value. */
export class LazyValue {
  constructor(readonly make: () => unknown) {}
}

/** JSON that is already serialized, usually to be shared by many readers. */
export class JsonText<Value = unknown> {
  /** Records the type that the text was serialized from. It has no value at run time. */
  declare readonly source?: Value;

  constructor(readonly chunks: readonly string[]) {}

  static *of(value: unknown): Steps<JsonText> {
    return new JsonText(yield* collect(jsonChunks(value), (chunk) => chunk));
  }
}

/** A value that is not an array, but is serialized as a list of `Item`s. */
export type LazyItems<Item> = { readonly shape: (item: never, index: number) => Item } | JsonText<readonly Item[]>;

export class NestedTooDeep extends Error {}

/** Whether `JSON.stringify` can be given the value as it is, and will be quick. */
export const isLight = (value: unknown): boolean => partsLeft(value, MAX_LIGHT_PARTS) >= 0;

/**
 * Yields the text that `JSON.stringify` gives for plain data, in chunks that are each quick to make.
 * @throws NestedTooDeep
 */
export function* jsonChunks(value: unknown, maxDepth: number = Infinity): Generator<string, void, void> {
  const writer = new Writer();
  if (!writer.writeLight(value, maxDepth)) yield* writer.writeHeavy(value, maxDepth);
  yield writer.take(0);
}

/** Joins small pieces, and drops empty ones. */
export function* collect<Kept>(chunks: Chunks, keep: (chunk: string) => Kept): Steps<Kept[]> {
  const kept: Kept[] = [];
  let text = '';
  for (const chunk of chunks) {
    text += chunk;
    if (text.length >= CHUNK_CHARACTERS) {
      kept.push(keep(text));
      text = '';
    }
    yield;
  }
  if (text !== '') kept.push(keep(text));
  return kept;
}

export const textOf = (chunks: Chunks): string => [...chunks].join('');

class Writer {
  /** Joined, not appended: a string made by `+=` keeps every piece, which takes twenty times the memory of the text. */
  private pieces: string[] = [];
  private characterCount = 0;
  private partCount = 0;

  /** Returns false, and writes nothing, for a value that is not light. */
  writeLight(value: unknown, levelsLeft: number): boolean {
    const left = partsLeft(value, MAX_LIGHT_PARTS);
    this.partCount += MAX_LIGHT_PARTS - left;
    if (left < 0) return false;
    if (levelsLeft !== Infinity && isNestedTooDeep(value, levelsLeft)) throw new NestedTooDeep();
    this.add(JSON.stringify(value) ?? 'null');
    return true;
  }

  *writeHeavy(value: unknown, levelsLeft: number): Generator<string, void, void> {
    if (typeof value === 'string') return yield* this.writeText(value);
    if (levelsLeft === 0) throw new NestedTooDeep();
    yield this.take();
    if (value instanceof JsonText) {
      yield this.take(0);
      yield* value.chunks;
    } else if (value instanceof LazyValue) {
      const made = value.make();
      yield '';
      if (!this.writeLight(made, levelsLeft)) yield* this.writeHeavy(made, levelsLeft);
    } else if (value instanceof LazyList) yield* this.writeList(value.items, value.shape, levelsLeft - 1);
    else if (Array.isArray(value)) yield* this.writeList(value, null, levelsLeft - 1);
    else yield* this.writeFields(Object(value), levelsLeft - 1);
  }

  private *writeText(text: string): Generator<string, void, void> {
    this.add('"');
    for (let start = 0, end = 0; start < text.length; start = end) {
      end = start + CHUNK_CHARACTERS;
      // Half of a surrogate pair would be escaped.
      if ((text.codePointAt(end - 1) ?? 0) > 0xffff) end += 1;
      this.add(JSON.stringify(text.slice(start, end)).slice(1, -1));
      yield this.take();
    }
    this.add('"');
  }

  private *writeList(
    items: readonly unknown[],
    shape: LazyList<unknown>['shape'] | null,
    levelsLeft: number,
  ): Generator<string, void, void> {
    this.add('[');
    for (let index = 0; index < items.length; index += 1) {
      if (index > 0) this.add(',');
      const item = shape === null ? items[index] : shape(items[index], index);
      if (shape !== null || this.partCount > MAX_LIGHT_PARTS) yield this.take();
      if (!this.writeLight(item, levelsLeft)) yield* this.writeHeavy(item, levelsLeft);
    }
    this.add(']');
  }

  private *writeFields(fields: Readonly<Record<string, unknown>>, levelsLeft: number): Generator<string, void, void> {
    let separator = '';
    this.add('{');
    for (const name of Object.keys(fields)) {
      const field = fields[name];
      if (field === undefined) continue;
      if (this.partCount > MAX_LIGHT_PARTS) yield this.take();
      this.add(`${separator}${JSON.stringify(name)}:`);
      separator = ',';
      if (!this.writeLight(field, levelsLeft)) yield* this.writeHeavy(field, levelsLeft);
    }
    this.add('}');
  }

  private add(piece: string): void {
    this.pieces.push(piece);
    this.characterCount += piece.length;
  }

  take(minCharacters: number = CHUNK_CHARACTERS): string {
    this.partCount = 0;
    if (this.characterCount < minCharacters) return '';
    const text = this.pieces.join('');
    this.pieces = [];
    this.characterCount = 0;
    return text;
  }
}

/** What is left of `budget` after the parts of a value. It stops counting below zero. */
function partsLeft(value: unknown, budget: number): number {
  if (typeof value === 'string') return budget - 1 - Math.floor(value.length / CHARACTERS_PER_PART);
  if (typeof value !== 'object' || value === null) return budget - 1;
  if (value instanceof LazyList || value instanceof LazyValue || value instanceof JsonText) return -1;
  // A container costs more than other parts, which also keeps a light value shallow enough for the stack.
  let left = budget - 4;
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length && left >= 0; index += 1) left = partsLeft(value[index], left);
    return left;
  }
  for (const name in value) {
    if (left < 0) break;
    left = partsLeft(Reflect.get(value, name), left);
  }
  return left;
}
