import { expect, it } from 'vitest';
import { LIMITS } from '../../repo/docs/generated/limits.js';
import { LOAD_LIMITS } from '../../repo/docs/generated/overload.js';
import { ROOT } from '../../repo/rules/source-files.js';
import { findTestFiles, stemOf } from '../../support/suites.js';
import { LOAD_CASES } from './load-cases.js';
import { REQUEST_CASES } from './request-cases.js';
import { SETTING_CASES } from './setting-cases.js';
import { STATE_CASES } from './state-cases.js';
import { TESTED_ELSEWHERE } from './tested-elsewhere.js';
import { TIMEOUT_CASES } from './timeout-cases.js';
import { TRANSPORT_CASES } from './transport-cases.js';
import { UPLOAD_CASES } from './upload-cases.js';

const ROWS = [...Object.values(LIMITS).flat(), ...LOAD_LIMITS].map(({ cells: [scope, limit, , refusal], figures }) => ({
  name: `${scope}: ${limit}`,
  figures,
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
    const [found] = rowsOf(row);
    expect.soft(found?.figures, row).toContain(limit);
    expect.soft(found?.refusal, row).toContain(`\`${code}\``);
  }
});

it('every file in tested-elsewhere.ts exists', () => {
  const stems = findTestFiles(ROOT).map(stemOf);
  expect(TESTED_ELSEWHERE.filter(([, path]) => !stems.includes(path))).toEqual([]);
});
