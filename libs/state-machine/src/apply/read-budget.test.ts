import { describe, expect, it } from 'vitest';
import type { Comparison, Operation, PutOperation } from '../commands.js';
import { prefixRange } from '../mvcc/key-range.js';
import { MAX_READ_BYTES, MAX_READ_RECORDS, MAX_VALUE_BYTES } from '../limits.js';
import { bytes, del, delPrefix, put, readPrefix, txn } from '../test-support/commands.js';
import { TestMachine } from '../test-support/test-machine.js';

const KEYS = 100;
/** Together, these two make a transaction as large as `limits.ts` allows. */
const NESTED = 8;
const READS_OF_EACH = 119;
const putLarge = (name: string): PutOperation => ({ ...put(name, ''), value: new Uint8Array(MAX_VALUE_BYTES) });
/** This many exceed the limit, because each record is charged an overhead besides its value. */
const TOO_MANY_LARGE = MAX_READ_BYTES / MAX_VALUE_BYTES;

const times = <Element>(count: number, element: Element): Element[] => Array.from({ length: count }, () => element);
const readKeys = (prefix: string, limit = 0): Operation => ({ ...readPrefix(prefix, limit), keysOnly: true });
const everyKey = (rest: Partial<Comparison>): Comparison =>
  ({ range: prefixRange('k/'), result: 'greater', target: 'version', operand: 0, ...rest }) as Comparison;

function machineWithKeys(count: number): TestMachine {
  const machine = new TestMachine();
  machine.run(...Array.from({ length: count }, (_, index) => put(`k/${String(index).padStart(5, '0')}`, '')));
  return machine;
}

describe('a transaction that would use too much memory or time on every node', () => {
  const TOO_LARGE = { type: 'refused', code: 'TOO_LARGE' };

  it.each([
    ['reads all keys a thousand times', txn([], times(READS_OF_EACH, readKeys('')))],
    ['compares all keys a thousand times', txn(times(READS_OF_EACH, everyKey({})), [])],
  ])('%s: it is refused, and nothing of it is written', (_name, inner) => {
    const machine = machineWithKeys(KEYS);
    const { revision } = machine.state;
    expect(machine.do(txn([], [put('flag', ''), ...times(NESTED, inner)]))).toMatchObject(TOO_LARGE);
    expect(machine.state.revision).toBe(revision);
  });

  it('may read as many records as the limit says, and compares, reads and deletions share it', () => {
    const machine = machineWithKeys(MAX_READ_RECORDS / 2);
    const half = [everyKey({})];
    expect(machine.do(txn(half, [readKeys('k/')]))).toMatchObject({ succeeded: true });
    expect(machine.do(txn(half, [readKeys('k/'), readKeys('k/', 1)]))).toMatchObject(TOO_LARGE);
    expect(machine.do(txn(half, [put('k/new', ''), readKeys('k/')]))).toMatchObject(TOO_LARGE);
    expect(machine.do(txn(half, [readKeys('k/', 1), delPrefix('k/')]))).toMatchObject(TOO_LARGE);
    expect(machine.do(txn(half, [readKeys('k/', 1), delPrefix('k/', false)]))).toMatchObject({ succeeded: true });
  });

  it('reads, compares, deletes or replaces so many large values that their bytes are too many', () => {
    const machine = new TestMachine();
    const names = Array.from({ length: TOO_MANY_LARGE }, (_, index) => `k/${index}`);
    for (const name of names) machine.run(putLarge(name));
    const transactions = [
      txn([], [readPrefix('k/')]),
      txn([everyKey({ target: 'value', operand: bytes('') })], []),
      txn(
        [],
        names.map((name) => put(name, '', { wantPrevious: true })),
      ),
      txn([], [delPrefix('k/')]),
    ];
    for (const transaction of transactions) expect(machine.do(transaction)).toMatchObject(TOO_LARGE);
    for (const transaction of transactions) {
      machine.run(del('k/0'));
      expect(machine.do(transaction)).toMatchObject({ succeeded: true });
    }
  });

  it('is refused when it repeatedly reads what it has just put', () => {
    const machine = new TestMachine();
    expect(machine.do(txn([], [putLarge('k/1'), ...times(TOO_MANY_LARGE, readPrefix('k/'))]))).toMatchObject(TOO_LARGE);
    expect(machine.do(txn([], [putLarge('k/1'), ...times(TOO_MANY_LARGE, readPrefix('j/'))]))).toMatchObject({
      succeeded: true,
    });
  });

  it('is refused when deleting small values makes a limited read reach large ones', () => {
    const machine = machineWithKeys(1);
    machine.run(putLarge('k/large'));
    const reads = times(TOO_MANY_LARGE, readPrefix('k/', 1));
    expect(machine.do(txn([], reads))).toMatchObject({ succeeded: true });
    expect(machine.do(txn([], [del('k/00000'), ...reads]))).toMatchObject(TOO_LARGE);
  });

  it('is accepted when its deletions bring no further values into a limited read', () => {
    const machine = machineWithKeys(KEYS);
    for (let index = 0; index < TOO_MANY_LARGE; index += 1) machine.run(putLarge(`large/${index}`));
    const readFirst = readPrefix('large/', 1);
    const deletions = [delPrefix('k/', false), delPrefix('k/0000', false), del('large/0')];
    expect(machine.do(txn([], [...deletions, readFirst]))).toMatchObject({ succeeded: true });
  });
});

describe('a deletion of very many keys', () => {
  it('is refused if it must return all deleted records, and succeeds otherwise', () => {
    const machine = machineWithKeys(MAX_READ_RECORDS + 1);
    expect(machine.do(delPrefix('k/'))).toMatchObject({ code: 'TOO_LARGE' });
    expect(machine.do(delPrefix('k/', false))).toMatchObject({ deletedCount: MAX_READ_RECORDS + 1 });
  });
});
