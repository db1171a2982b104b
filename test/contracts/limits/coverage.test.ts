import { existsSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { Environment } from '../../../apps/server/src/settings/environment.js';
import { DAY_MS, KIB, MIB } from './limit-case.js';
import { LOAD_CASES } from './load-cases.js';
import { PRODUCT_FIGURES } from './product-figures.js';
import { REQUEST_CASES } from './request-cases.js';
import { SETTING_CASES } from './setting-cases.js';
import { STATE_CASES } from './state-cases.js';
import { TESTED_ELSEWHERE } from './tested-elsewhere.js';
import { TIMEOUT_CASES } from './timeout-cases.js';
import { TRANSPORT_CASES } from './transport-cases.js';
import { UPLOAD_CASES } from './upload-cases.js';

const ROOT = new URL('../../../', import.meta.url);

const BLOCKS = ['docs/reference/limits.md', 'docs/reference/overload.md'].flatMap((page) =>
  readFileSync(new URL(page, ROOT), 'utf8').split('\n\n'),
);

/** The cells of each row, from the tables whose first column has this heading. */
const cellsUnder = (heading: string): string[][] =>
  BLOCKS.filter((block) => block.startsWith(`| ${heading} `))
    .flatMap((table) => table.trim().split('\n').slice(2))
    .map((line) => line.split(/ *\| */).slice(1));

const ROWS = cellsUnder('Scope').map(([scope, limit, value = '', refusal = '']) => ({
  name: `${scope}: ${limit}`,
  value,
  refusal,
}));

const CASES = [...REQUEST_CASES, ...STATE_CASES];
const COVERED = [
  ...CASES.map(({ row }) => row),
  ...[...TRANSPORT_CASES, ...LOAD_CASES, ...UPLOAD_CASES, ...SETTING_CASES, ...TIMEOUT_CASES, ...TESTED_ELSEWHERE].map(
    ([row]) => row,
  ),
];

const rowsOf = (start: string) => ROWS.filter(({ name }) => name.startsWith(start));

const UNITS: Record<string, number> = {
  KiB: KIB,
  MiB: MIB,
  s: 1_000,
  h: DAY_MS / 24,
  hours: DAY_MS / 24,
  days: DAY_MS,
};

/** The numbers of a cell, with sizes in bytes and times in milliseconds. */
const figuresOf = (cell: string): number[] =>
  [...cell.matchAll(/(?<![\w-])(\d+(?:[,.]\d+)*) ?([a-z]*)/gi)].map(
    ([, digits = '', unit = '']) => Number(digits.replaceAll(',', '')) * (UNITS[unit] ?? 1),
  );

it('every row of limits.md and overload.md has a case here, or a test in tested-elsewhere.ts', () => {
  expect(ROWS.filter(({ name }) => !COVERED.some((start) => name.startsWith(start))).map(({ name }) => name)).toEqual(
    [],
  );
});

it('every case belongs to one row', () => {
  expect([...COVERED, ...Object.keys(PRODUCT_FIGURES)].filter((start) => rowsOf(start).length !== 1)).toEqual([]);
});

it('every case expects the value and the code of its row', () => {
  for (const { row, limit, code } of CASES) {
    const [{ value, refusal } = { value: '', refusal: '' }] = rowsOf(row);
    expect.soft(figuresOf(value), row).toContain(limit);
    expect.soft(refusal, row).toContain(`\`${code}\``);
  }
});

it('every other figure is the one that the product has', () => {
  for (const { name, value } of ROWS) {
    const sent = CASES.filter(({ row }) => name.startsWith(row)).map(({ limit }) => limit);
    const [, actual = []] = Object.entries(PRODUCT_FIGURES).find(([row]) => name.startsWith(row)) ?? [];
    expect.soft(actual.flat(), name).toEqual(figuresOf(value).filter((figure) => !sent.includes(figure)));
  }
});

it('the limits per identity have the documented defaults', () => {
  const documented = cellsUnder('`details.limit`').map(([, , value = '', name = '']) => [
    name.replaceAll('`', ''),
    ...figuresOf(value),
  ]);
  const actual = Object.entries(new Environment()).filter(([name]) => name.startsWith('LATCHKEY_IDENTITY_'));
  expect(new Set(actual)).toEqual(new Set(documented));
});

it('every file in tested-elsewhere.ts exists', () => {
  expect(TESTED_ELSEWHERE.filter(([, path]) => !existsSync(new URL(`${path}.test.ts`, ROOT)))).toEqual([]);
});
