import { describe, expect, it } from 'vitest';
import type { Command } from '../commands.js';
import { MAX_ENDED_LEASES } from '../limits.js';
import { SECTIONS, type StateRow } from '../rows/state-rows.js';
import { grant, lease, put, revoke } from '../test-support/commands.js';
import { restored, RowStore } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';
import type { StoredInstance } from './instance.js';

const ORDERS: StoredInstance = { name: 'orders', host: 'pod-1', pid: 7, version: '0.3.0', labels: [['zone', 'a']] };
const register = (number: number, instance = ORDERS): Command => ({
  type: 'instanceRegister',
  leaseId: lease(number),
  instance,
});
const sectionsOf = (rows: readonly StateRow[]): unknown[] => rows.map(({ key }) => key[0]);

function registered(machine = new TestMachine()): TestMachine {
  machine.run(grant(1), register(1));
  return machine;
}

describe('an instance', () => {
  it('needs a lease, uses no revision and ends with the lease', () => {
    const machine = registered();
    const { state } = machine;
    expect(machine.do(register(2))).toMatchObject({ code: 'LEASE_NOT_FOUND' });
    expect([state.instances.get(lease(1)), state.instances.leaseIds(), state.revision]).toEqual([
      ORDERS,
      [lease(1)],
      1,
    ]);
    machine.do(revoke(1));
    expect([state.instances.get(lease(1)), state.instances.leaseIds(), state.dataBytes]).toEqual([null, [], 0]);
  });

  it.each([{ name: 'x' }, { host: 'x' }, { pid: 8 }, { version: 'x' }, { labels: [] }])(
    'is hashed with %o',
    (field) => {
      const other = new TestMachine();
      other.run(grant(1), register(1, { ...ORDERS, ...field }));
      expect(other.state.stateHash).not.toBe(registered().state.stateHash);
    },
  );

  it('survives a restart, and keeps its row without labels until the ended lease is forgotten', () => {
    const machine = registered();
    const store = new RowStore().save(machine.state.takeChanges());
    const copy = restored(store.rows, { index: 1, term: 1 });
    expect([copy.instances.get(lease(1)), copy.dataBytes]).toEqual([ORDERS, machine.state.dataBytes]);
    machine.do(revoke(1));
    const { instances } = restored(store.save(machine.state.takeChanges()).rows, { index: 2, term: 1 });
    expect([instances.get(lease(1)), instances.lastKnown(lease(1))]).toEqual([null, { ...ORDERS, labels: [] }]);
    for (let number = 2; number < 2 + MAX_ENDED_LEASES; number += 1) machine.run(grant(number), revoke(number));
    expect(sectionsOf(store.save(machine.state.takeChanges()).rows)).not.toContain(SECTIONS.instances);
  });

  it('is forgotten when abandoned timed holds displace its ended lease', () => {
    const machine = registered();
    const ends = Array.from({ length: MAX_ENDED_LEASES }, (_, index): Command => ({
      type: 'timedEnd',
      leaseId: lease(2 + index),
    }));
    machine.run(revoke(1), ...ends);
    expect(machine.state.instances.lastKnown(lease(1))).toBeNull();
  });

  it('is refused over the quota before cluster version 10, unless it only repeats itself', () => {
    const machine = registered();
    machine.behaviour = 9;
    machine.run(grant(2), { type: 'clusterUpdate', version: 9, quotaBytes: machine.state.dataBytes });
    expect(machine.do(register(2))).toMatchObject({ code: 'QUOTA_EXCEEDED' });
    expect(machine.do(register(1))).toMatchObject({ type: 'leaseUpdated' });
  });

  it('does not change for readers while an entry is applied in steps', () => {
    const machine = registered(new TestMachine({ workPerStep: 0 }));
    const seen = new Set<string>();
    machine.onPause = () => seen.add(machine.state.instances.leaseIds().join());
    machine.run(revoke(1), grant(2), register(2), put('a', 'b'));
    expect([[...seen], machine.state.instances.leaseIds()]).toEqual([[lease(1)], [lease(2)]]);
  });
});
