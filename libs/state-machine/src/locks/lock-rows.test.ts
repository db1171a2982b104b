import { expect, it } from 'vitest';
import { MAX_LEASE_TTL_MS } from '../limits.js';
import { CorruptStateRows } from '../rows/corrupt-state-rows.js';
import { SECTIONS, type StateRow } from '../rows/state-rows.js';
import { bytes, enter, grant, leave, text } from '../test-support/commands.js';
import { lockEnter } from '../test-support/lock-commands.js';
import { restored, rowsOf } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';
import { NUMBER_BYTES, numbersValue } from './lock-rows.js';

type Damage = (row: StateRow) => StateRow;

const withNumber =
  (index: number, number: number): Damage =>
  (row) => {
    const value = Uint8Array.from(row.value);
    value.set(numbersValue([number]), index * NUMBER_BYTES);
    return { key: row.key, value };
  };
const withText =
  (part: keyof StateRow, from: string | RegExp, to: string): Damage =>
  (row) => ({ ...row, [part]: bytes(text(row[part]).replace(from, to)) });

it.each<readonly [section: 'lockEntries' | 'lockHolds', what: string, damage: Damage]>([
  ['lockEntries', 'no key', withText('key', 'locks/a', 'locks/z')],
  ['lockEntries', 'more locks than keys', withNumber(6, 2)],
  ['lockEntries', 'an unknown mode', withNumber(2, 3)],
  ['lockEntries', 'too long a TTL', withNumber(2, MAX_LEASE_TTL_MS + 1)],
  ['lockEntries', 'an unsafe integer', withNumber(1, 2 ** 53)],
  ['lockEntries', 'a truncated number', ({ key, value }) => ({ key, value: Uint8Array.of(...value, 0) })],
  ['lockHolds', 'an unknown reason', withNumber(7, 5)],
  ['lockHolds', 'a key beyond its end', withNumber(8, 30)],
  ['lockHolds', 'text before its key', withText('value', 'locks/bb', 'xlocks/b')],
  ['lockHolds', 'text after its key', withText('value', /01$/, '1!')],
  ['lockHolds', 'too long a lease id', withText('value', 'bb/', 'b/1')],
])('refuses to restore a row of %s with %s', (section, _what, damage) => {
  const machine = new TestMachine();
  machine.run(grant(1), lockEnter('a', 1), enter('bb', 1), leave('bb', 1));
  const [rows, position] = [rowsOf(machine.state), { index: 1, term: 1 }];
  expect(restored(rows, position).queueLength('locks', 'a')).toBe(1);
  const damaged = rows.map((row) => (row.key[0] === SECTIONS[section] ? damage(row) : row));
  expect(() => restored(damaged, position)).toThrow(CorruptStateRows);
});
