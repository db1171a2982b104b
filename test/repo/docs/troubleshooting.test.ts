// Compares the troubleshooting pages with the codes and messages in the sources, in both directions.
import ts from 'typescript';
import { describe, expect, it } from 'vitest';
import { ERROR_TRAITS, WARNING_CODES } from '@latchkey/contracts';
import { CHECKS } from '../../../apps/cli/src/doctor/finding.js';
import { EXIT_CODE } from '../../../apps/cli/src/exit-code.js';
import { readSource } from '../rules/source-files.js';
import { codeBlocks, readDocuments, withoutCodeBlocks } from './documents.js';

const FOLDER = 'docs/operate/troubleshooting';
const SOURCES = readDocuments(/^(apps|libs)\/[^/]+\/src\/(?!.*(\.test\.ts$|test-support\/)).*\.ts$/);
const CODE = /'([A-Z][A-Z_]+)'/g;
/** Nest's injection tokens, which look like warning codes. */
const INJECTION_TOKENS = ['LATCHKEY_ROOT', 'LATCHKEY_OPTIONS', 'LATCHKEY_MODULE_ID'];
/** Quoted clauses that the product joins in mid-sentence, and the parts that stand in the sources. */
const JOINED: Readonly<Record<string, readonly string[]>> = {
  'sessionTtlMs must be whole milliseconds from': ["'sessionTtlMs', `must be whole milliseconds from"],
  'latchkey_durable_without in its database URL turns off the check of': [
    'latchkey_durable_without',
    'in its database URL turns off the check of',
  ],
  'it lacks the encryption key': ["'lacks the encryption key'"],
  'it has a different encryption key named': ["'has a different encryption key named'"],
};

const page = (name: string): string => readSource(`${FOLDER}/${name}.md`);
const sourcesIn = (path: string): string =>
  SOURCES.flatMap((source) => (source.path.startsWith(path) ? source.text : [])).join('\n');
const found = (text: string, pattern: RegExp): string[] =>
  Array.from(text.matchAll(pattern), ([, match = '']) => match);
const codesIn = (texts: readonly string[]): string[] => found(texts.join('\n'), CODE);
const entriesOf = (text: string): string[] => found(text, /^### `(\w+)`$/gm);

/** Also fails for a code that has two entries. */
function expectEntries(entries: readonly string[], codes: readonly string[]): void {
  expect(codes).not.toEqual([]);
  expect(entries.toSorted()).toEqual([...new Set(codes)].toSorted());
}

function descendants(node: ts.Node): ts.Node[] {
  return [node, ...node.getChildren().flatMap(descendants)];
}

const parsed = (path: string): ts.Node[] =>
  descendants(ts.createSourceFile(path, sourcesIn(path), ts.ScriptTarget.Latest, true));

/** The fixed text of the strings and templates in an expression. */
const literalsIn = (node: ts.Node): string[] =>
  descendants(node).flatMap((each) => (ts.isStringLiteral(each) || ts.isTemplateLiteralToken(each) ? each.text : []));

/** The fixed text of one argument of every call of `callee`, with or without `new`. */
function argumentTexts(nodes: readonly ts.Node[], callee: RegExp, index: number): string[] {
  return nodes.flatMap((node) => {
    const isCall = (ts.isCallExpression(node) || ts.isNewExpression(node)) && callee.test(node.expression.getText());
    const argument = isCall ? node.arguments?.[index] : undefined;
    return argument === undefined ? [] : literalsIn(argument);
  });
}

describe('troubleshooting has one entry for each', () => {
  it('error code of a node, the SDK and the CLI', () => {
    const sdk = codesIn(found(sourcesIn('apps/sdk/src/errors/'), /type LatchkeyErrorCode =([^;]+);/g));
    const cli = [
      ...codesIn([sourcesIn('apps/cli/src/report-error.ts')]),
      ...SOURCES.filter(({ path, text }) => path.startsWith('apps/cli/') && text.includes('new CliError(')).flatMap(
        ({ path }) => argumentTexts(parsed(path), /^CliError$/, 2),
      ),
    ];
    expectEntries(entriesOf(page('errors')), [...Object.keys(ERROR_TRAITS), ...sdk, ...cli]);
  });

  it('exit code of the CLI', () => {
    expectEntries(found(page('exit-codes'), /^### CLI exit code (\d+)$/gm), Object.values(EXIT_CODE).map(String));
  });

  it('exit code of a node, and each kind of store error', () => {
    const [table = ''] = found(sourcesIn('apps/server/src/run-node.ts'), /const EXIT = \{(.*?)\} as const/gs);
    expectEntries(found(page('exit-codes'), /^### Node exit code (\d+)$/gm), found(table, /: (\d+),$/gm));
    const [kinds = ''] = found(sourcesIn('libs/replica/'), /type LogStoreErrorCode =(.*?');/gs);
    expectEntries(found(page('exit-codes'), /^\| `(\w+)`/gm), found(kinds, /\| '(\w+)'/g));
  });

  it('process warning of the SDK', () => {
    const names = found(sourcesIn('apps/sdk/'), /(?<!env\[)'(LATCHKEY_[A-Z_]+)'/g);
    expectEntries(
      entriesOf(page('sdk-warnings')),
      names.filter((name) => !INJECTION_TOKENS.includes(name)),
    );
  });

  it('warning of a node', () => {
    const source = sourcesIn('libs/node-service/src/monitoring/health/node-status.ts');
    expectEntries(entriesOf(page('node-warnings')), found(source, /(?:code: |coded\(\s*)'([A-Z_]+)'/g));
  });

  it('warning and note of settings', () => {
    const [warnings = '', notes = ''] = page('setting-warnings').split(/^## Notes$/m);
    expectEntries(entriesOf(warnings), WARNING_CODES);
    const source = ['config', 'handlers'].map((part) => sourcesIn(`libs/node-service/src/${part}/`)).join();
    const codes = found(source, /(?:code: |(?:warning|note)About\(\s*)'([A-Z_]+)'/g);
    expectEntries(
      entriesOf(notes),
      codes.filter((code) => !WARNING_CODES.some((warning) => warning === code)),
    );
  });

  it('check and finding of doctor', () => {
    const text = page('doctor');
    expect(found(text, /^## `(\w+)`$/gm)).toEqual(CHECKS);
    const nodes = parsed('apps/cli/src/doctor/');
    // Some findings share the start of their message through one of these variables.
    const shared = nodes.filter(
      (node) => ts.isVariableDeclaration(node) && /^(message|used)$/.test(node.name.getText()),
    );
    const messages = [...argumentTexts(nodes, /^(error|warning|unknown)$/, 1), ...shared.flatMap(literalsIn)];
    expect(messages).toContain(' log entries behind');
    const quoted = codeBlocks({ path: 'doctor', text }, /^text$/)
      .map((block) => block.text)
      .join();
    expect(messages.filter((message) => !quoted.includes(message))).toEqual([]);
    const repeated = found(sourcesIn('apps/cli/src/doctor/'), CODE).filter((code) =>
      entriesOf(page('node-warnings')).includes(code),
    );
    expectEntries(found(text, /\[`([A-Z_]+)`\]\(node-warnings/g), repeated);
  });
});

describe('the troubleshooting pages', () => {
  const pages = readDocuments(new RegExp(`^${FOLDER}/`));

  it('quote only messages that are in the sources', () => {
    // These pages leave their `text` blocks to this test.
    expect(pages.map(({ path }) => path)).toEqual(
      expect.arrayContaining([
        'docs/operate/troubleshooting/doctor.md',
        'docs/operate/troubleshooting/errors.md',
        'docs/operate/troubleshooting/exit-codes.md',
        'docs/operate/troubleshooting/node-warnings.md',
        'docs/operate/troubleshooting/sdk-warnings.md',
        'docs/operate/troubleshooting/setting-warnings.md',
      ]),
    );
    const source = sourcesIn('').replaceAll("\\'", "'").replaceAll('\\`', '`');
    // A message is often joined from several strings, so its clauses are looked up one by one.
    const clauses = pages
      .flatMap((each) => codeBlocks(each, /^text$/))
      .flatMap(({ text }) => text.split(/<[^>]+>|[:;.] |\n/))
      .map((clause) => clause.replace(/^\W+|\W+$/g, ''));
    expect(clauses).toContain('lease not found or expired');
    const parts = clauses.flatMap((clause) => JOINED[clause] ?? clause);
    expect(parts.filter((part) => !source.includes(part))).toEqual([]);
  });

  it('explain every entry', () => {
    const entries = pages.flatMap(({ text }) => found(withoutCodeBlocks(text), /^### (.*\n(?:(?!#).*\n)*)/gm));
    expect(entries).not.toEqual([]);
    expect(entries.filter((entry) => !entry.trim().includes('\n'))).toEqual([]);
  });
});
