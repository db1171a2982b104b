import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CURRENT_BEHAVIOUR } from '../migrations/behaviour-flags.js';
import type { Command } from '../commands.js';
import { RECORD_OVERHEAD_BYTES } from '../limits.js';
import { compact, del, delPrefix, enter, grant, lease, leave, put, revoke, txn } from '../test-support/commands.js';
import { lockEnter, timedEnter } from '../test-support/lock-commands.js';
import { restored, rowsOf } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';

const VALUE = 'v'.repeat(500);
const setQuota = (quotaBytes: number, version: number = CURRENT_BEHAVIOUR): Command => ({
  type: 'clusterUpdate',
  version,
  quotaBytes,
});

const campaign = (name: string): Command => ({
  type: 'queueEnter',
  space: 'elections',
  name,
  leaseId: lease(1),
  value: new Uint8Array(),
  wait: true,
});

/** A machine whose quota was set below the size of its existing data. */
function fullMachine(version: number = CURRENT_BEHAVIOUR): TestMachine {
  const machine = new TestMachine();
  machine.run(grant(1), enter('held', 1), enter('once/begun', 1), campaign('led'));
  machine.run(put('a', VALUE), put('b', VALUE), setQuota(1_600, version));
  return machine;
}

describe('a state above its quota', () => {
  it.each<[string, Command]>([
    ['a new key', put('c', '')],
    ['a longer value', put('a', `${VALUE}v`)],
    ['a setting, whose history grows too', txn([], [del('a'), put('config/app/a', '1')])],
    ['the lock of a runOnce', enter('once/new', 1)],
    ["the lock of a runOnce, with a caller's name", lockEnter('once/new', 1)],
    ['the record of a runOnce that does not run', put('once/new', '')],
    ['a key beside the record of a runOnce', txn([], [put('once/begun', ''), put('c', '')])],
    ['a nested transaction that grows', txn([], [del('a'), txn([], [put('c', `${VALUE}v`)])])],
    ['a transaction that deletes one key twice', txn([], [del('a'), delPrefix('a'), put('c', `${VALUE}v`)])],
  ])('refuses %s and changes nothing', (_name, command) => {
    const machine = fullMachine();
    const { revision, dataBytes } = machine.state;
    expect(machine.do(command)).toMatchObject({ code: 'QUOTA_EXCEEDED' });
    expect(machine.state).toMatchObject({ revision, dataBytes });
  });

  it.each<[string, Command]>([
    ['a value of the same size', put('a', VALUE)],
    ['a delete', del('a')],
    ['a rename', txn([], [put('c', VALUE), del('a')])],
    ['a put in the branch not taken', txn([], [], [put('c', VALUE)])],
    ['a new session', grant(2)],
    ['a renewal', { type: 'leaseRenew', leaseId: lease(1) }],
    ['a repeated acquire', enter('held', 1)],
    ['a release', leave('held', 1)],
    ['a revocation', revoke(1)],
    ['a compaction', compact(2)],
  ])('accepts %s', (_name, command) => {
    expect(fullMachine().do(command).type).not.toBe('refused');
  });

  it.each([txn([], [del('a'), del('b')]), setQuota(4_000), setQuota(0)])(
    'accepts new keys again after $type',
    (command) => {
      expect(fullMachine().run(command, put('c', VALUE)).outcomes[1]?.type).toBe('put');
    },
  );
});

describe('the margin above the quota', () => {
  const MIB = 2 ** 20;
  const filler = (name: string, bytes: number): Command => ({ ...put(name, ''), value: new Uint8Array(bytes) });

  function machineAbove(excessBytes: number, quotaBytes: number): TestMachine {
    const machine = fullMachine();
    machine.run(setQuota(0));
    for (let index = 0; machine.state.dataBytes < quotaBytes + excessBytes - MIB / 2; index += 1)
      machine.run(filler(`filler/${index}`, MIB / 4));
    const rest = quotaBytes + excessBytes - machine.state.dataBytes - RECORD_OVERHEAD_BYTES - 'z'.length;
    machine.run(filler('z', rest), setQuota(quotaBytes));
    return machine;
  }

  describe.each<[string, number, Command]>([
    ['a lock', 4, enter('other', 1)],
    ['a read lock', 4, lockEnter('other', 1, { mode: 'shared' })],
    ['a timed hold', 4, timedEnter('other', 1, 11)],
    ['a campaign', 4, campaign('once/other')],
    ['a proclamation', 4, { ...put(`elections/led/${lease(1)}`, VALUE), leaseId: lease(1) }],
    ['the record of a runOnce that has begun', 2, txn([], [put('once/begun', VALUE)])],
  ])('for %s', (_name, marginMib, command) => {
    it(`ends after ${marginMib} MiB`, () => {
      expect(machineAbove(marginMib * MIB - 1, 1_600).do(command).type).not.toBe('refused');
      expect(machineAbove(marginMib * MIB, 1_600).do(command)).toMatchObject({ code: 'QUOTA_EXCEEDED' });
    });

    it('does not exist in an entry of cluster version 9', () => {
      const machine = fullMachine(9);
      machine.behaviour = 9;
      expect(machine.do(command)).toMatchObject({ code: 'QUOTA_EXCEEDED' });
    });
  });

  it('is a tenth of a large quota', () => {
    const machine = machineAbove(5 * MIB - 1, 50 * MIB);
    const { outcomes } = machine.run(enter('last', 1), enter('next', 1));
    expect(outcomes).toMatchObject([{ type: 'acquired' }, { code: 'QUOTA_EXCEEDED' }]);
  });
});

describe('the size of the data', () => {
  it('is that of the current keys, also after a restore', async () => {
    const name = fc.constantFrom('a', 'ab', 'b');
    const command = fc.oneof(
      fc.tuple(name, fc.nat(300)).map(([key, length]) => put(key, 'v'.repeat(length))),
      name.map((prefix) => delPrefix(prefix)),
      fc.nat(10).map(compact),
      fc.constantFrom(enter('x', 1), leave('x', 1), revoke(1)),
    );
    const holds = fc.property(fc.array(command, { maxLength: 30, size: 'max' }), (commands) => {
      const machine = new TestMachine();
      machine.run(setQuota(1_000), grant(1));
      const emptyBytes = machine.state.dataBytes;
      for (const each of commands) machine.run(each);
      const { state } = machine;
      const { records } = state.range({ range: { start: '', end: null }, limit: 0, revision: null, keysOnly: false });
      const dataBytes = records.reduce(
        (sum, { key, value }) => sum + RECORD_OVERHEAD_BYTES + key.length + value.length,
        emptyBytes,
      );
      const expected = { dataBytes, keyCount: records.length, quotaBytes: 1_000, clusterVersion: CURRENT_BEHAVIOUR };
      expect(state).toMatchObject(expected);
      expect(restored(rowsOf(state), { index: state.lastApplied, term: 1 })).toMatchObject(expected);
    });
    await fc.assert(holds);
  });
});
