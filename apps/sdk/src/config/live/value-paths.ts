import { isDeepStrictEqual, types } from 'node:util';
import { copiedField } from '../secrets/withheld.js';

export type Path = readonly string[];

/** What a validator was given, and what it made of it. */
export type Outcome = { readonly input: unknown; readonly output: unknown };

const MAX_DEPTH = 64;

export const isContainer = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null;

export const startsWith = (path: Path, start: Path): boolean => start.every((name, index) => path[index] === name);

/** The common case, which spares the slow checks of `types`. */
const isLiteral = (value: unknown): boolean =>
  Array.isArray(value) || (isContainer(value) && Object.getPrototypeOf(value) === Object.prototype);

/** Reads a member of an object or of a Map, because class-transformer may turn an object into a Map. */
function memberOf(parent: unknown, name: string): unknown {
  if (!isLiteral(parent) && types.isMap(parent)) return parent.get(name);
  // A withheld secret throws unless it is read as a copy would.
  return isContainer(parent) && Object.prototype.propertyIsEnumerable.call(parent, name)
    ? copiedField(parent, name)
    : undefined;
}

const namesOf = (value: object): readonly string[] =>
  !isLiteral(value) && types.isMap(value) ? Array.from(value.keys(), String) : Object.keys(value);

export const fieldAt = (value: unknown, path: Path): unknown => path.reduce(memberOf, value);

const isBuiltIn = (value: unknown): boolean =>
  !isLiteral(value) &&
  (types.isMap(value)
    ? [...value.keys()].some((key) => typeof key !== 'string')
    : types.isDate(value) || types.isSet(value) || types.isRegExp(value) || ArrayBuffer.isView(value));

/** A function, or an instance such as a URL, whose state cannot be seen. The prototypes of Jest's realm are not ours. */
function isOpaque(value: unknown): boolean {
  if (!isContainer(value) || isLiteral(value)) return typeof value === 'function';
  const isPlain =
    Array.isArray(value) || types.isMap(value) || Object.getPrototypeOf(Object.getPrototypeOf(value) ?? {}) === null;
  return !isPlain && Object.getPrototypeOf(value) !== null && Object.keys(value).length === 0;
}

/**
 * Where two outputs differ. An opaque part may differ unless it was made from the same input.
 * @param isCertain leaves out the parts that only may differ
 * @param countsOrder adds each object whose names are in other places
 */
export function changedPaths(
  one: Outcome,
  other: Outcome,
  { isCertain = false, countsOrder = false } = {},
): readonly Path[] {
  const changed: Path[] = [];
  const seen = new Set<unknown>();
  const compare = (left: unknown, right: unknown, path: Path): void => {
    if (Object.is(left, right) || seen.has(left)) return;
    if (isBuiltIn(left)) {
      if (!isDeepStrictEqual(left, right)) changed.push(path);
    } else if (isOpaque(left) && typeof Object(left).toJSON === 'function') {
      if (JSON.stringify(left) !== JSON.stringify(right)) changed.push(path);
    } else if (isOpaque(left) || path.length > MAX_DEPTH) {
      const input = fieldAt(one.input, path);
      if (!isCertain && (input === undefined || !isDeepStrictEqual(input, fieldAt(other.input, path))))
        changed.push(path);
    } else if (!isContainer(left) || !isContainer(right) || Array.isArray(left) !== Array.isArray(right))
      changed.push(path);
    else {
      seen.add(left);
      const [names, others] = [namesOf(left), namesOf(right)];
      const isInOrder = others.every((each, at) => each === names[at]);
      if (countsOrder && !isInOrder) changed.push(path);
      for (const name of isInOrder ? names : new Set([...names, ...others])) {
        const [ofLeft, ofRight] = [memberOf(left, name), memberOf(right, name)];
        if (!Object.is(ofLeft, ofRight)) compare(ofLeft, ofRight, [...path, name]);
      }
    }
  };
  compare(one.output, other.output, []);
  return changed;
}
