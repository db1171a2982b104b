import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { DECISIONS, type Decision } from '../../../libs/node-service/src/config/sync/decision-table.js';

const OUTCOMES = {
  none: 'Nothing',
  write: 'Written',
  adopt: 'Adopted',
  leave: 'Left alone',
  dropped: 'Forgotten',
  kept: 'Stays, as drift',
  extra: 'Stays, with a note',
  conflict: 'Conflict',
};
const OVERWRITES = { nothing: 'The flag alone', folder: 'The key or one above', key: 'The key' };

it("the reference of sync shows each row of the merge's decision table", () => {
  const page = readFileSync('docs/reference/sync.md', 'utf8');
  const tables = page.split('\n\n').filter((block) => /^\| Situation +\| Base/.test(block));
  const shown = tables
    .flatMap((table) => table.split('\n').slice(2))
    .map((row) =>
      row
        .split('|')
        .slice(5, 7)
        .map((cell) => cell.trim()),
    );
  expect(shown).toEqual(
    Object.values<Decision>(DECISIONS).map(({ outcome, overwrite }) => [
      OUTCOMES[outcome],
      overwrite ? OVERWRITES[overwrite] : '',
    ]),
  );
});
