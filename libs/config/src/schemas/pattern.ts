import { RE2JS } from 're2js';
import { SchemaError } from './metered-schema.js';

const ESCAPE =
  /\\u([dD][89abAB][\da-fA-F]{2})\\u([dD][c-fC-F][\da-fA-F]{2})|(\\[pP]\{)(?:Script|sc|General_Category|gc)=|\\./gs;
/** A dot, and everything in which a dot stands for itself. */
const DOT_OR_LITERAL = /\\Q.*?(?:\\E|$)|\\.|\[(?:\[:\^?[a-z]+:\]|\\.|[^\]\\])*\]?|\./gs;
const DOT_ALL_FLAG = /\(\?[imU]*s[imU]*[:)-]/;
const NO_LINE_END = '[^\\n\\r\\u2028\\u2029]';

/** Compiles an ECMAScript pattern for RE2. @throws SchemaError, and the errors of RE2 */
export function compilePattern(source: string): RE2JS {
  try {
    return compile(withEcmaScriptMeaning(source));
  } catch {
    // The message then quotes the user's text, and a stored pattern in RE2's own syntax still compiles.
    return compile(source);
  }
}

function compile(source: string): RE2JS {
  try {
    return RE2JS.compile(RE2JS.translateRegExp(source.replaceAll('\\p{Letter}', '\\p{L}')));
  } catch (error) {
    if (!(error instanceof Error) || !error.message.includes('invalid repeat count')) throw error;
    throw new SchemaError(`${error.message}; the limit is 1000, and nested counts multiply`);
  }
}

function withEcmaScriptMeaning(source: string): string {
  const pattern = source.replaceAll(ESCAPE, (escape, high?: string, low?: string, property?: string) =>
    high === undefined || low === undefined
      ? (property ?? escape)
      : String.fromCharCode(Number.parseInt(high, 16), Number.parseInt(low, 16)),
  );
  if (DOT_ALL_FLAG.test(pattern)) return pattern;
  return pattern.replaceAll(DOT_OR_LITERAL, (token) => (token === '.' ? NO_LINE_END : token));
}
