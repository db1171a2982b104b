import { LineCounter, parseDocument, visit } from 'yaml';
import { messageOf, usageError } from '../cli-error.js';

/** No-break and typographic spaces, as in text copied from a web page. YAML does not treat them as white space. */
const UNICODE_SPACE = /[\u00a0\u2000-\u200a\u202f\u205f\u3000]/g;
const TYPOGRAPHIC_QUOTE = /^[“”„‘’]/;
const INVISIBLE = /[\u200b\u2060\ufeff]/;

/** @throws CliError (usage) with the line of the first problem */
export function parseYaml(text: string, path: string, warn: (message: string) => void): unknown {
  const lineCounter = new LineCounter();
  const source = normalizeSpaces(text.replace(/\r\n?/g, '\n'));
  const document = parseDocument(source, { lineCounter, merge: true, prettyErrors: false });
  const at = (offset = 0): string => `${path}:${lineCounter.linePos(offset).line}`;
  const fence = /^```/m.exec(source);
  if (fence !== null) throw usageError(`${at(fence.index)}: remove the Markdown code fence`);
  if (document.contents === null) throw usageError(`${path}: the file is empty; it needs clusterId and nodes`);
  visit(document, {
    Scalar(_key, { type, value, source: written = '', range }) {
      const problem = characterProblem(written, type === 'PLAIN');
      if (problem !== null) throw usageError(`${at(range?.[0])}: ${problem}`);
      // Only a warning: an existing store or peer already knows the id or secret in its converted form.
      if (typeof value === 'number' && String(value) !== written) {
        warn(`${at(range?.[0])}: YAML reads this value as a number and respells it; quote it if it is text`);
      }
    },
  });
  const [error] = document.errors;
  if (error !== undefined) {
    const problem = error.code === 'MULTIPLE_DOCS' ? 'expected one YAML document; remove this "---"' : messageOf(error);
    throw usageError(`${at(error.pos[0])}: ${problem}`);
  }
  try {
    return document.toJS();
  } catch (aliasError) {
    throw usageError(`${path}: ${messageOf(aliasError)}`);
  }
}

function characterProblem(text: string, isUnquoted: boolean): string | null {
  if (!isUnquoted) return null;
  if (TYPOGRAPHIC_QUOTE.test(text)) return `typographic quote ${text[0]}; use " or '`;
  const invisible = INVISIBLE.exec(text)?.[0].charCodeAt(0).toString(16).toUpperCase();
  return invisible === undefined ? null : `invisible character U+${invisible}; retype the line`;
}

/** Replaces Unicode spaces between tokens. Those inside a value, such as a secret or a path, are kept. */
function normalizeSpaces(text: string): string {
  const plain = text.replace(UNICODE_SPACE, ' ');
  if (plain === text) return text;
  let result = '';
  visit(parseDocument(plain), {
    Scalar(_key, { range }) {
      if (range) result += plain.slice(result.length, range[0]) + text.slice(range[0], range[1]);
    },
  });
  return result + plain.slice(result.length);
}
