import { alteredText } from '@latchkey/contracts';
import { isAlias, isMap, isPair, isScalar, type Pair, type Scalar } from 'yaml';
import { checkNumber } from '../number-literal.js';
import { isTree, type Tree } from '../settings-tree.js';
import type { SourceFile } from '../source-file.js';

/** A phone number, a commit hash such as 1234e56, or a version that ends in a dot. */
const LOOKS_LIKE_TEXT = /^(\+\d+|\d+e\d+|\d+\.)$/i;

const WORD_FOR_BOOLEAN = /^(yes|no|on|off)$/i;
const NUMBER_OF_YAML_11 = /^[+-]?(0b[01_]+|[1-9]\d{0,2}(_\d{3})+(\.\d+)?)$/;
const SHOWN_CHARACTERS = 40;
const SHORT_DECIMAL = /^-?(0|[1-9]\d{0,6})(\.\d{0,6}[1-9])?$/;

const isBlank = (node: unknown): boolean =>
  node === null || (isScalar(node) && node.value === null && node.source === '' && node.tag === undefined);

/** False for the common scalars, in which `checkYamlValue` finds nothing. */
export function needsCheck(scalar: Scalar): boolean {
  const { value, source = '' } = scalar;
  return typeof value === 'number'
    ? !SHORT_DECIMAL.test(source)
    : value === null || mayBeCollection(scalar) || textPitfall(scalar, ` #${scalar.comment ?? ''}`) !== null;
}

const mayBeCollection = ({ type, source = '' }: Scalar): boolean =>
  type === 'PLAIN' && /(^|\s)(-|[A-Za-z_][\w.-]*(:(?!\/\/)| ?=))/.test(source);

/** Like `textPitfall`, for text with a line that starts as a list item or a key does. */
function collectionPitfall({ text }: SourceFile, start: number, end: number): string | null {
  const indent = /\n *$/.exec(text.slice(Math.max(0, start - 200), start))?.[0] ?? '';
  const lines = indent + text.slice(start, end);
  if (/\n *-\S/.test(lines)) return 'is read as text; a list item needs a space after "-"';
  if (/\n *-\s/.test(lines)) return 'is read as one text; indent the items of a list alike';
  return /\n *[A-Za-z_][\w.-]*(:(?!\/\/)| ?=)/.test(lines) ? 'is read as text; a key needs ": " after it' : null;
}

/** Returns a warning to print after the scalar's text, or null. @param following the text after the scalar in the file */
function textPitfall({ value, type, tag, source = '' }: Scalar, following: string): string | null {
  if (typeof value !== 'string' || type !== 'PLAIN') return null;
  if (tag === '!') return 'has lost the "!" before it, which is a tag; put the value in quotes to keep it';
  if (WORD_FOR_BOOLEAN.test(source)) return 'is read as text; write true or false for a boolean';
  if (tag === undefined && NUMBER_OF_YAML_11.test(source)) return 'is read as text; write decimal digits for a number';
  if (/^(-?[\d.]+|true|false|null)[,;]$/.test(source)) return 'is read as text; remove the last character';
  if (/^[“”‘’„].*[”’“‘]$/.test(source)) return 'keeps its typographic quotes; use " or \'';
  return /^[ \t]+#[^\s#]/.test(following)
    ? 'ends where "#" starts a comment; put the value in quotes to keep the rest'
    : null;
}

/** `defaultVariant: off` in a flag that has the variant `off` means the text. @param path the scalar's ancestors */
export function namesVariant({ source = '' }: Scalar, path: readonly unknown[]): boolean {
  if (!WORD_FOR_BOOLEAN.test(source)) return false;
  return path.some((pair, index) => {
    const flag = path[index - 1];
    const isChoice = isPair(pair) && isScalar(pair.key) && /^(defaultVariant|targeting)$/.test(String(pair.key.value));
    return isChoice && isMap(flag) && (isAlias(flag.get('variants')) || flag.hasIn(['variants', source]));
  });
}

/** Warns of a value that YAML reads with a meaning other than its author may expect. @throws ConfigFileError */
export function checkYamlValue(file: SourceFile, scalar: Scalar): void {
  const { value, source = '' } = scalar;
  const offset = scalar.range?.[0] ?? 0;
  if (typeof value === 'number') {
    checkNumber(file, source, offset);
    if (LOOKS_LIKE_TEXT.test(source) && !file.hasWarningAt(offset))
      file.warn(`${file.quote(source)} is read as a number; put it in quotes to store it as text`, offset);
  } else if (isBlank(scalar)) {
    if (/^[ \t]*#\S/.test(file.text.slice(offset, offset + 80)))
      file.alters('"#" starts a comment, so the value is null; put the value in quotes to keep it', offset);
    else file.warn('the value is blank and is read as null; write null, {} or "", or remove the line', offset);
  } else {
    const end = scalar.range?.[1] ?? 0;
    const pitfall =
      (mayBeCollection(scalar) ? collectionPitfall(file, offset, end) : null) ??
      textPitfall(scalar, file.text.slice(end, end + 80));
    // A tag swallows the start of a value such as `!secret word`.
    const isAltered = (held: unknown): boolean => scalar.tag === '!' || alteredText(source, value, held) !== null;
    if (pitfall !== null) file.alters(`${file.quote(source.slice(0, SHOWN_CHARACTERS))} ${pitfall}`, offset, isAltered);
  }
}

/** As in layers, a section left blank keeps what earlier documents have in it. */
export function dropBlankSections(node: unknown, earlier: Tree): void {
  if (!isMap(node)) return;
  node.items = node.items.filter(({ key, value }: Pair) => {
    const section = isScalar(key) ? earlier[String(key.value)] : undefined;
    if (!isTree(section)) return true;
    dropBlankSections(value, section);
    return !isBlank(value);
  });
}
