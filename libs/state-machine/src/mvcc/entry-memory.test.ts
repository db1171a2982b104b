import { describe, expect, it } from 'vitest';
import { encodeCommandBatch } from '../codec/command-batch-codec.js';
import type { Command, Comparison } from '../commands.js';
import { MAX_ENTRY_BYTES_PER_VALUE_BYTE } from './entry-memory.js';
import { key } from '../ids.js';
import { singleKey } from './key-range.js';
import { StateMachine } from '../state-machine.js';
import { put, txn } from '../test-support/commands.js';

const FLAG = 'f'.repeat(100);
const LARGE = new Uint8Array(100_000);
const FLAGS = 20;

/** Sets a flag if a large document is still what the client has read. */
const setFlag = (name: string): Command => {
  const unchanged: Comparison = { range: singleKey(key('doc')), result: 'equal', target: 'value', operand: LARGE };
  return txn([unchanged], [put(name, FLAG)], [put(name, FLAG)]);
};

/** Applies one entry per command. All entries share one buffer, as if they had arrived in one message. */
function applyTogether(machine: StateMachine, ...commands: Command[]): void {
  const entries = commands.map((command) => encodeCommandBatch({ origin: { type: 'none' }, commands: [command] }));
  const memory = new Uint8Array(entries.reduce((sum, entry) => sum + entry.length, 0));
  let start = 0;
  for (const entry of entries) {
    memory.set(entry, start);
    const command = memory.subarray(start, start + entry.length);
    machine.apply({ index: machine.lastApplied + 1, term: 1, proposedAtMs: 0, command });
    start += entry.length;
  }
}

/** The bytes of buffers that these keys' values keep alive, per byte of value. */
function memoryPerByte(machine: StateMachine, names: readonly string[]): number {
  const values = names.map((name) => machine.get(key(name))?.value ?? new Uint8Array(0));
  const buffers = new Set(values.map(({ buffer }) => buffer));
  const sum = (sizes: readonly number[]): number => sizes.reduce((total, size) => total + size, 0);
  return sum([...buffers].map(({ byteLength }) => byteLength)) / sum(values.map(({ length }) => length));
}

describe('memory of log entries', () => {
  const names = Array.from({ length: FLAGS }, (_, index) => `flag/${index}`);

  it('is not retained by small values that entries with large operands wrote', () => {
    const machine = new StateMachine();
    for (const name of names) applyTogether(machine, setFlag(name));
    expect(memoryPerByte(machine, names)).toBeLessThanOrEqual(MAX_ENTRY_BYTES_PER_VALUE_BYTE);
  });

  it.each([
    ['before', [put('small', FLAG), setFlag('flag')]],
    ['after', [setFlag('flag'), put('small', FLAG)]],
  ])('is not retained by a small value that arrived in one message %s such an entry', (_when, commands) => {
    const machine = new StateMachine();
    applyTogether(machine, ...commands);
    expect(memoryPerByte(machine, ['small', 'flag'])).toBeLessThanOrEqual(MAX_ENTRY_BYTES_PER_VALUE_BYTE);
  });

  it('is shared when entries consist mostly of values: copying would slow down every put', () => {
    const machine = new StateMachine();
    applyTogether(machine, put('a', FLAG), put('b', FLAG));
    const [first, second] = ['a', 'b'].map((name) => machine.get(key(name))?.value.buffer);
    expect(first).toBe(second);
  });
});
