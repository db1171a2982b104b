import { parse, stringify, TomlError } from 'smol-toml';
import { ConfigFileError, refuseLoneSurrogate } from '../config-file-error.js';
import { MAX_FILE_DEPTH } from '../limits.js';
import { checkNumber } from '../number-literal.js';
import { checkedTree, type Tree } from '../settings-tree.js';
import type { SourceFile } from '../source-file.js';

const STRING_OR_COMMENT = /"""(?:\\.|[^\\])*?"{3,5}|'''.*?'{3,5}|"(?:\\.|[^"\\])*"|'[^']*'|#[^\n]*/;
const WORD = /(?:\d{4}-\d\d-\d\d (?=\d\d:))?[\w.:+-]+/;
const TOKEN = new RegExp(`${STRING_OR_COMMENT.source}|${WORD.source}(?:[ \\t]*[=.])?|[[\\]{}]`, 'gs');
const DATE_OR_TIME = /^(\d{4}-\d\d-\d\d|(\d{4}-\d\d-\d\d[T ])?\d\d:[\d:.Z+-]+)$/i;
const NUMBER = /^[+-]?(inf|nan|0[box][\da-fA-F_]+|\d[\d_]*(\.[\d_]+)?([eE][+-]?[\d_]+)?)$/;

/** Reads TOML. Dates and times become text, as written. */
export function readToml(file: SourceFile): Tree {
  parseOrThrow(file, file.text);
  // The parser rounds floats and times and reports no positions, so literals are checked in the text, now known to be valid.
  const text = replaceValues(file.text, (token, offset) => {
    if (DATE_OR_TIME.test(token)) {
      if (!hasRealDay(token))
        throw file.error(`invalid TOML: ${file.quote(token)} names a day that does not exist`, offset);
      return `"${token}"`;
    }
    if (!NUMBER.test(token)) return token;
    checkNumber(file, token, offset);
    const isLongInteger = /^[+-]?[\d_]+$/.test(token) && !Number.isSafeInteger(Number(token.replaceAll('_', '')));
    return isLongInteger ? `${token}e0` : token;
  });
  const tree = checkedTree(file, parseOrThrow(file, text), 0);
  locateWarnings(file);
  return tree;
}

/** Finds the key of each number that has a warning, by parsing the text with that number's offset in its place. */
function locateWarnings(file: SourceFile): void {
  if (file.warnings().length === 0) return;
  const text = replaceValues(file.text, (token, offset) => (file.hasWarningAt(offset) ? `"\\u0000${offset}"` : token));
  const visit = (value: unknown, path: readonly string[]): void => {
    if (typeof value === 'string' && value.startsWith('\0')) file.locate(Number(value.slice(1)), () => path);
    if (typeof value !== 'object' || value === null) return;
    for (const [name, child] of Object.entries(value)) visit(child, [...path, name]);
  };
  visit(parseOrThrow(file, text), []);
}

/** The parser lets February 30 run over into March. */
function hasRealDay(dateOrTime: string): boolean {
  const day = /^\d{4}-\d\d-(\d\d)/.exec(dateOrTime);
  return day === null || new Date(day[0]).getUTCDate() === Number(day[1]);
}

export function writeToml(tree: Tree): string {
  refuseUnwritable(tree, []);
  // The library spells out all digits of a large float, which an import would refuse as inexact.
  return replaceValues(stringify(tree), (token) =>
    /^-?\d{16,}\.0$/.test(token) ? Number(token).toExponential() : token,
  );
}

/** Replaces the tokens of valid TOML, except table names. A key's token includes the `=` or `.` after it. */
function replaceValues(text: string, replace: (token: string, offset: number) => string): string {
  let depth = 0;
  let isTableName = false;
  return text.replaceAll(TOKEN, (token, offset: number) => {
    if (token === '[' || token === '{') {
      if (depth === 0) isTableName = text.slice(text.lastIndexOf('\n', offset) + 1, offset).trim() === '';
      depth += 1;
    } else if (token === ']' || token === '}') depth -= 1;
    return isTableName && depth > 0 ? token : replace(token, offset);
  });
}

function parseOrThrow(file: SourceFile, text: string): Tree {
  try {
    return parse(text, { integersAsBigInt: 'asNeeded', maxDepth: MAX_FILE_DEPTH });
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    const [cause = ''] = error.message.split('\n');
    throw file.syntaxError(cause.replace('Invalid TOML document', 'invalid TOML'), { line: error.line });
  }
}

/** The library would leave a null out. */
function refuseUnwritable(value: unknown, path: readonly string[]): void {
  if (value === null)
    throw new ConfigFileError(
      `${JSON.stringify(path.join('/'))} is null, which TOML cannot hold; export as json or yaml`,
    );
  if (typeof value !== 'object') return;
  for (const name in value) {
    const child: unknown = Reflect.get(value, name);
    if (typeof child === 'object') refuseUnwritable(child, [...path, name]);
    const text = typeof child === 'string' ? `${name} ${child}` : name;
    if (/\p{Cs}/u.test(text)) refuseLoneSurrogate([...path, name].join('/'), text);
  }
}
