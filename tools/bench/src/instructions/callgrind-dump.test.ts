import { expect, it } from 'vitest';
import { readDump, readPerfMap } from './callgrind-dump.js';
import { describeCounts } from './count-report.js';

const nameOf = readPerfMap(
  [
    '1000 40 JS:*old file:///a/old.js:1:1',
    "0x1000 21 JS:*'get size file:///a/log.js:3:9",
    '2000 8 JS:~cold file:///a/b.js:1:1',
  ].join('\n'),
);
const DUMP = [
  'fn=0x0000000000001000',
  '0x1000 5',
  'cfn=crc',
  'calls=1 0x50',
  '0x1004 70',
  '0x1020 2',
  '0x2000 1',
  'fn=crc(int)',
  '0x50 60',
  "fn=crc'2",
  '0x50 10',
].join('\n');

it('gives each function its own instructions, by the code that was last at their address', () => {
  expect(readDump(`${DUMP}\ntotals: 78`, nameOf)).toEqual({ 'get size log.js': 7, '(unnamed)': 1, crc: 70 });
});

it.each([DUMP, `${DUMP}\ntotals: 79`, 'totals: 0'])('refuses a dump that is cut off or empty (%#)', (dump) => {
  expect(() => readDump(dump, nameOf)).toThrow('empty or incomplete');
});

it('compares two builds per operation, and lists what changed most', () => {
  const before = {
    name: 'put',
    operations: 1,
    bytes: 100,
    allocators: { a: 100 },
    instructions: { a: 600, gone: 400 },
  };
  const after = { name: 'put', operations: 2, bytes: 300, allocators: { a: 300 }, instructions: { a: 1_200 } };
  expect(describeCounts([after], 1, [before]).replaceAll(/\s+/g, ' ')).toBe(
    'put: instructions -400 gone put: bytes +50 a put 600 instructions × 0.600 150 bytes × 1.500',
  );
});
