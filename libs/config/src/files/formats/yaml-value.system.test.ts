import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { Alias, Composer, CST, parseAllDocuments } from 'yaml';
import { readConfigFile } from '../config-file.js';
import { ConfigFileError } from '../config-file-error.js';
import { SourceFile } from '../source-file.js';
import { yamlDocuments } from './yaml-documents.js';
import { yamlValue } from './yaml-value.js';

it('resolves aliases without searching the document for each', () => {
  const searches = vi.spyOn(Alias.prototype, 'resolve');
  const bytes = Buffer.from(`a: &a 1\nb: &b [${'*a, '.repeat(3_000)}*a]\nc: *b`);
  const { settings } = readConfigFile({ name: 'f', format: 'yaml', bytes }, new Map());
  const searchCount = searches.mock.calls.length;
  searches.mockRestore();
  expect([settings.get('c'), searchCount]).toEqual([Array(3_001).fill(1), 0]);
});

const sourceOf = (text: string) => new SourceFile('f', Buffer.from(text), false);

it('reads a long file with anchors, merges and comments as the library does', () => {
  const block = (n: number) =>
    `a${n}: &a # note\n  x: &s ${n}\n  y: [1, {z: *s}, k: v]\nb${n}:\n  x: own\n  <<: [*a, {w: 1, y: 2}]\n  "<<": ~\n`;
  const text = Array.from({ length: 400 }, (_, n) => block(n)).join('');
  const options = { merge: true, stringKeys: true, uniqueKeys: false };
  expect(yamlDocuments(sourceOf(text)).map(({ contents }) => yamlValue(contents))).toEqual(
    parseAllDocuments(text, options).map((each) => each.toJS()),
  );
});

it.each([
  'b: [&a 1, 2, *a, x: y, {p: 1, q: 2, r, s: , t: 1.0}, "q", # c\n  5, 6, ]\nc: 1\n# c\nd:\n? e\nf: |\n x\ng: 1\n',
  'c:\n  - 1\n  # d\n  - - 2\n    -\n    - 4\n    - 5\n\n  - k: v\n  - 4\n  - 5\n---\n- 1\n- 2\n- 3\n- 4\n',
  '%TAG !e! tag:yaml.org,2002:\n---\n{a: !e!str 1, b: [!e!int 1,2,3,[5,6,7,8],? x], c: 3,\n d: 4, e: 5}\n',
  Array.from({ length: 5 }, (_, n) => `k${n}: ${'v'.repeat(600)}\n`).join(''),
])('accepts and reads the same in chunks of any size, after any edit of sample %#', async (sample) => {
  const outcome = (text: string, tokensPerChunk: number) => {
    try {
      return JSON.stringify(yamlDocuments(sourceOf(text), tokensPerChunk).map(({ contents }) => yamlValue(contents)));
    } catch (error) {
      return error instanceof ConfigFileError ? 'refused' : String(error);
    }
  };
  expect(outcome(sample, 1)).toMatch(/^\[/);
  const inserted = fc.string({ unit: fc.constantFrom(...',[]{}:-?#" \n'.split('')), maxLength: 2 });
  await fc.assert(
    fc.property(fc.nat(sample.length), fc.nat(2), inserted, fc.integer({ min: 1, max: 9 }), (at, cut, text, size) => {
      const edited = sample.slice(0, at) + text + sample.slice(at + cut);
      expect(outcome(edited, size)).toBe(outcome(edited, Infinity));
    }),
  );
});

it('composes a long list in parts, so that its tokens are never all in memory', () => {
  const composed = vi.spyOn(Composer.prototype, 'next');
  const documents = yamlDocuments(sourceOf(`[${'1,'.repeat(20_000)}]`));
  const lengths = composed.mock.calls.map(([token]) =>
    token.type === 'document' && CST.isCollection(token.value) ? token.value.items.length : 0,
  );
  composed.mockRestore();
  expect(documents.map(({ contents }) => yamlValue(contents))).toEqual([Array(20_000).fill(1)]);
  expect(Math.max(...lengths)).toBeLessThan(5_000);
});
