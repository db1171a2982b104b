import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { DAY_MS, KIB, MIB } from './limit-case.js';
import { LOAD_CASES } from './load-cases.js';
import { REQUEST_CASES } from './request-cases.js';
import { SETTING_CASES } from './setting-cases.js';
import { STATE_CASES } from './state-cases.js';
import { TESTED_ELSEWHERE } from './tested-elsewhere.js';
import { TIMEOUT_CASES } from './timeout-cases.js';
import { TRANSPORT_CASES } from './transport-cases.js';
import { UPLOAD_CASES } from './upload-cases.js';

const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');

const ROWS = ['docs/reference/limits.md', 'docs/reference/overload.md']
  .flatMap((page) => read(page).split('\n\n'))
  .filter((block) => block.startsWith('| Scope '))
  .flatMap((table) => table.trim().split('\n').slice(2))
  .map((line) => {
    const [, scope, limit, value = '', refusal = ''] = line.split('|').map((cell) => cell.trim());
    return { name: `${scope}: ${limit}`, value, refusal };
  });

const CASES = [...REQUEST_CASES, ...STATE_CASES];
const COVERED = [
  ...CASES.map(({ row }) => row),
  ...[...TRANSPORT_CASES, ...LOAD_CASES, ...UPLOAD_CASES, ...SETTING_CASES, ...TIMEOUT_CASES, ...TESTED_ELSEWHERE].map(
    ([row]) => row,
  ),
];

const rowsOf = (start: string) => ROWS.filter(({ name }) => name.startsWith(start));

const UNITS = { '': 1, ' KiB': KIB, ' MiB': MIB, ' s': 1_000, ' h': DAY_MS / 24, ' days': DAY_MS };
const spellingsOf = (limit: number): RegExp => {
  const spellings = Object.entries(UNITS).map(([unit, size]) => (limit / size).toLocaleString('en-US') + unit);
  return new RegExp(`(?<![\\d,.])(${spellings.join('|')})(?![\\d]|,\\d)`);
};

it('every row of limits.md and overload.md has a case here, or a test in tested-elsewhere.ts', () => {
  expect(ROWS.filter(({ name }) => !COVERED.some((start) => name.startsWith(start))).map(({ name }) => name)).toEqual(
    [],
  );
});

it('every case belongs to one row', () => {
  expect(COVERED.filter((start) => rowsOf(start).length !== 1)).toEqual([]);
});

it('every case expects the value and the code of its row', () => {
  for (const { row, limit, code } of CASES) {
    const [{ value, refusal } = { value: '', refusal: '' }] = rowsOf(row);
    expect.soft(value, row).toMatch(spellingsOf(limit));
    expect.soft(refusal, row).toContain(`\`${code}\``);
  }
});

it('every test that is named exists', () => {
  expect(TESTED_ELSEWHERE.filter(([, path, title]) => !read(`${path}.test.ts`).includes(title))).toEqual([]);
});
