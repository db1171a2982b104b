import ts from 'typescript';
import { expect, it } from 'vitest';
import { lineOf, readSource, typescriptFiles, walk } from './source-files.js';

/** What Windows lacks. */
const SIGNS = [
  // The shell and its programs.
  /(?<!fenced\()'(\/bin\/)?(sh|sleep)',|'--', '(echo|true|false|cat)'|#!\/|\bstartShell\(/,
  // Signals other than a kill, a clean exit after one, and process groups.
  /'SIG(?!KILL)[A-Z12]+'|\bpauseNode\(|\bstop\([\w']*\)+\.(toBe\(|toEqual\(\[)0|\bkill\(-/,
  // Special files, modes, and links without privileges.
  /\/(proc|dev)\/|& 0o\d|0o777|\bsymlink(Sync)?\(/,
];
const POSIX = new RegExp(SIGNS.map(({ source }) => source).join('|'));
/** These tags imply `posix`. */
const TAG = '(?:posix|linux|root|unshare|hosts|pgrep|prlimit|script|jemalloc)\\b';

function untaggedLines(text: string): number[] {
  if (!POSIX.test(text) || new RegExp(`module-tag ${TAG}`).test(text)) return [];
  const file = ts.createSourceFile('test.ts', text, ts.ScriptTarget.Latest, true);
  const helpers = new Map<string, ts.Node>();
  walk(file, (node) => {
    const isShared = ts.isVariableDeclaration(node) && node.parent.parent.parent === file;
    if ((isShared || ts.isFunctionDeclaration(node)) && node.name) helpers.set(node.name.getText(), node);
  });
  const needsPosix = (test: ts.Node): boolean => {
    const used = new Set([test]);
    for (const code of used) walk(code, (node) => ts.isIdentifier(node) && used.add(helpers.get(node.text) ?? test));
    return [...used].some((code) => POSIX.test(code.getText()));
  };
  const lines: number[] = [];
  const visit = (node: ts.Node): void => {
    if (!ts.isCallExpression(node)) return node.forEachChild(visit);
    if (new RegExp(`^\\{[^]*tags: [^]*'${TAG}`).test(node.arguments[1]?.getText() ?? '')) return;
    if (!/^(it|beforeAll|beforeEach)\b/.test(node.expression.getText())) node.forEachChild(visit);
    else if (needsPosix(node)) lines.push(lineOf(file, node));
  };
  visit(file);
  return lines;
}

it('tags each test that needs a POSIX system', () => {
  const paths = typescriptFiles().filter((path) => /(?<!posix-tags)\.test\.ts$/.test(path));
  expect(paths.flatMap((path) => untaggedLines(readSource(path)).map((line) => `${path}:${line}`))).toEqual([]);
});

it('follows the helpers of a file, and takes the tag of a group', () => {
  const source = `const pause = () => child.kill('SIGSTOP');
    it('untagged', () => pause());
    it('portable', () => child.kill('SIGKILL'));
    describe('tagged', { tags: ['posix'] }, () => it('inherits', () => pause()));`;
  expect(untaggedLines(source)).toEqual([2]);
});
