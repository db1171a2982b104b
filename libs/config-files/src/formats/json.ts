import { getNodeValue, parseTree, printParseErrorCode, visit } from 'jsonc-parser';
import { MAX_FILE_DEPTH } from '../limits.js';
import { checkNumber } from '../number-literal.js';
import { checkedTree, type Tree } from '../settings-tree.js';
import type { SourceFile } from '../source-file.js';

const OPTIONS = { allowTrailingComma: true, allowEmptyContent: true };

export function readJson(file: SourceFile): Tree {
  const value = readJsonValue(file);
  return value === undefined ? {} : checkedTree(file, value, 0);
}

/** Reads JSON with comments and trailing commas. Undefined for an empty file. */
export function readJsonValue(file: SourceFile): unknown {
  const open: Set<string>[] = [];
  const enter = (offset: number): void => {
    if (open.push(new Set()) > MAX_FILE_DEPTH) throw file.error(`nested deeper than ${MAX_FILE_DEPTH} levels`, offset);
  };
  visit(
    file.text,
    {
      onObjectBegin: enter,
      onArrayBegin: enter,
      onObjectEnd: () => open.pop(),
      onArrayEnd: () => open.pop(),
      onObjectProperty: (name, offset) => {
        if (open.at(-1)?.has(name)) throw file.error(`duplicate key ${JSON.stringify(name)}`, offset);
        open.at(-1)?.add(name);
      },
      onLiteralValue: (value, offset, length) => {
        if (typeof value === 'number') checkNumber(file, file.text.slice(offset, offset + length), offset);
      },
      onError: (code, offset) => {
        const cause = printParseErrorCode(code).replaceAll(/\B[A-Z]/g, ' $&');
        throw file.syntaxError(`invalid JSON: ${cause.toLowerCase()}`, offset);
      },
    },
    OPTIONS,
  );
  const root = parseTree(file.text, [], OPTIONS);
  return root === undefined ? undefined : getNodeValue(root);
}

export const writeJson = (tree: Tree): string => `${JSON.stringify(tree, null, 2)}\n`;
