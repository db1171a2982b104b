import { posix } from 'node:path';
import { expect, it } from 'vitest';
import { readSource } from '../rules/source-files.js';
import { readDocuments } from './documents.js';

it('indexes every decision once, under its number and title', () => {
  const records = readDocuments(/^docs\/internals\/decisions\/(?!README).*\.md$/).map(
    ({ path, text }) => `${posix.basename(path)} ${text.split('\n', 1).join()}`,
  );
  const rows = readSource('docs/internals/decisions/README.md').matchAll(/^\| +(\d+) \| \[(.+)\]\((.+)\)/gm);
  const indexed = Array.from(rows, ([, number, title, file]) => `${file} # ${number}. ${title}`);
  expect(records).not.toEqual([]);
  expect(indexed.toSorted()).toEqual(records.toSorted());
});
