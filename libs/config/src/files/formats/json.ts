import { printParseErrorCode, visit } from 'jsonc-parser';
import { MAX_FILE_DEPTH } from '../limits.js';
import { checkNumber } from '../number-literal.js';
import { checkedTree, emptyTree, type Tree } from '../settings-tree.js';
import type { SourceFile } from '../source-file.js';

const OPTIONS = { allowTrailingComma: true, allowEmptyContent: true };

export function readJson(file: SourceFile): Tree {
  const value = readJsonValue(file);
  return value === undefined ? {} : checkedTree(file, value, 0);
}

/** Reads JSON with comments and trailing commas. Undefined for an empty file. */
export function readJsonValue(file: SourceFile): unknown {
  const root: unknown[] = [];
  const open: (Tree | unknown[])[] = [root];
  let name = '';
  const add = (value: unknown): void => {
    const parent = open.at(-1) ?? root;
    if (Array.isArray(parent)) parent.push(value);
    else parent[name] = value;
  };
  const enter = (value: Tree | unknown[], offset: number): void => {
    if (open.length > MAX_FILE_DEPTH) throw file.error(`nested deeper than ${MAX_FILE_DEPTH} levels`, offset);
    add(value);
    open.push(value);
  };
  visit(
    file.text,
    {
      onObjectBegin: (offset) => enter(emptyTree(), offset),
      onArrayBegin: (offset) => enter([], offset),
      onObjectEnd: () => open.pop(),
      onArrayEnd: () => open.pop(),
      onObjectProperty: (next, offset) => {
        if (next in (open.at(-1) ?? root)) throw file.error(`duplicate key ${JSON.stringify(next)}`, offset);
        name = next;
      },
      onLiteralValue: (value, offset, length, ...[, , pathOf]) => {
        if (typeof value === 'number') checkNumber(file, file.text.slice(offset, offset + length), offset);
        file.locate(offset, () => pathOf().map(String));
        add(value);
      },
      onError: (code, offset) => {
        const cause = printParseErrorCode(code).replaceAll(/\B[A-Z]/g, ' $&');
        throw file.syntaxError(`invalid JSON: ${cause.toLowerCase()}`, offset);
      },
    },
    OPTIONS,
  );
  return root[0];
}

export const writeJson = (tree: Tree): string => `${JSON.stringify(tree, null, 2)}\n`;
