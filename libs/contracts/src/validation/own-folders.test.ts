import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { InvalidRequest } from './invalid-request.js';
import { parseRequest } from './parse-request.js';

const FOLDERS = ['config/', 'locks/', 'elections/', 'cron/', 'latchkey-jobs/', 'once/', 'partitions/'];
const nearFolder = fc
  .tuple(fc.constantFrom(...FOLDERS), fc.nat(15), fc.constantFrom('', '.', '/', '0', 'z', '\u0000', '😀'))
  .map(([folder, length, end]) => folder.slice(0, length) + end);
const compare = (one: string, other: string): number => Buffer.compare(Buffer.from(one), Buffer.from(other));

it('refuses a deletion exactly if it covers keys on both sides of the edge of a folder', async () => {
  const ranges = fc.oneof(
    fc.record({ prefix: nearFolder }),
    fc.record({ from: nearFolder, to: nearFolder.filter((each) => each !== '') }),
  );
  await fc.assert(
    fc.property(ranges, fc.boolean(), (range, isNested) => {
      const covers = (key: string): boolean =>
        'prefix' in range ? key.startsWith(range.prefix) : compare(range.from, key) <= 0 && compare(key, range.to) < 0;
      const start = 'prefix' in range ? range.prefix : range.from;
      const isCrossing = FOLDERS.some((folder) => {
        const covered = [start, folder, folder.replace('/', '0')].filter(covers);
        return new Set(covered.map((key) => key.startsWith(folder))).size === 2;
      });
      const deletion = { op: 'delete', range: { ...range } };
      const request = isNested ? { op: 'txn', compare: [], success: [], failure: [deletion] } : deletion;
      expect(parseRequest(request, { maxValueBytes: 1 }) instanceof InvalidRequest).toBe(isCrossing);
    }),
    { seed: 1, numRuns: 3_000 },
  );
});
