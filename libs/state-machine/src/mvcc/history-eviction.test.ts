import { describe, expect, it } from 'vitest';
import { MAX_ALWAYS_HOT_BYTES } from './history-eviction.js';
import { key, revision } from '../ids.js';
import { bytes, compact, del, delPrefix, grant, put } from '../test-support/commands.js';
import { RowStore } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';

const A = key('a');
const LONG = 'x'.repeat(MAX_ALWAYS_HOT_BYTES + 1);
const SHORT = 'x'.repeat(MAX_ALWAYS_HOT_BYTES);
const MANY_KEYS = 20_000;
/** The most versions that are swept or evicted after one entry. */
const MAX_STEP_VERSIONS = 4_096;
const ENTRIES_TO_EVICT = 10;

/** Saves a checkpoint, then applies empty entries so that eviction runs. */
function checkpoint(machine: TestMachine, store = new RowStore()): RowStore {
  store.save(machine.state.takeChanges());
  machine.state.changesSaved(machine.state.lastApplied);
  for (let entry = 0; entry < ENTRIES_TO_EVICT; entry += 1) machine.run();
  return store;
}

/** By revision, whether the value of the version is in memory. */
function hotVersions(machine: TestMachine, name = A): readonly (readonly [number, boolean])[] {
  return machine.state.history(name).map(({ revision: at, record }) => [at, record?.value !== null] as const);
}

/** For each event from revision `from` on, whether its value is in memory. */
function hotEvents(machine: TestMachine, from: number): readonly boolean[] {
  const found = machine.state.eventsFrom(revision(from), MANY_KEYS);
  if ('code' in found) throw new Error(found.code);
  return found.flatMap(({ events }) => events.map((event) => event.type === 'put' && event.record.value !== null));
}

describe('evicting the history', () => {
  it('takes every saved old value out of memory in steps, below the limit too, and changes no hash', () => {
    const machine = new TestMachine();
    for (let count = 0; count < 3_000; count += 1) machine.run(put('a', LONG));
    checkpoint(machine);
    machine.run(put('a', LONG));
    const { stateHash } = machine.state;
    expect(machine.state.hotHistoryBytes).toBe(3_000 * LONG.length);
    let stepCount = 1;
    while (machine.state.evictHistory()) stepCount += 1;
    expect(stepCount).toBeGreaterThan(2);
    expect(hotVersions(machine).filter(([, isHot]) => isHot)).toHaveLength(2);
    expect([machine.state.hotHistoryBytes, machine.state.stateHash]).toEqual([LONG.length, stateHash]);
  });
});

describe('compacted versions', () => {
  it('leave memory when the machine is tidied, or else with the next entry', () => {
    const compacted = () => {
      const machine = new TestMachine();
      machine.run(put('a', LONG));
      machine.run(put('a', LONG));
      machine.run(compact(machine.state.revision));
      expect(machine.state.hotHistoryBytes).toBe(LONG.length);
      return machine;
    };
    const tidied = compacted();
    tidied.state.tidy();
    expect(tidied.state.hotHistoryBytes).toBe(0);
    const left = compacted();
    left.run();
    expect(left.state.hotHistoryBytes).toBe(0);
  });
});

describe('values of old versions', () => {
  it('leave memory once they are in a checkpoint that is saved, and not before', () => {
    const machine = new TestMachine({ maxHotHistoryBytes: 0 });
    machine.run(put('a', LONG));
    machine.run(put('a', LONG));
    machine.run(put('a', LONG));
    machine.state.takeChanges();
    for (let entry = 0; entry < ENTRIES_TO_EVICT; entry += 1) machine.run();
    expect(hotVersions(machine)).toEqual([
      [2, true],
      [3, true],
      [4, true],
    ]);
    checkpoint(machine);
    expect(hotVersions(machine)).toEqual([
      [2, false],
      [3, false],
      [4, true],
    ]);
    expect(hotEvents(machine, 2)).toEqual([false, false, true]);
    expect(machine.state.hotHistoryBytes).toBe(0);
  });

  it('stay in memory while the checkpoint that contains them is not yet saved', () => {
    const machine = new TestMachine({ maxHotHistoryBytes: 0 });
    machine.run(put('a', LONG));
    const savedAt = machine.state.lastApplied;
    machine.state.takeChanges();
    machine.run(put('a', LONG));
    machine.run(put('a', LONG));
    // The changes have been encoded, but are not durable yet.
    expect([...machine.state.takeChanges()]).not.toEqual([]);
    machine.state.changesSaved(savedAt);
    for (let entry = 0; entry < ENTRIES_TO_EVICT; entry += 1) machine.run();
    expect(hotVersions(machine)).toEqual([
      [2, true],
      [3, true],
      [4, true],
    ]);
  });

  it('stay in memory if they were still current at the last checkpoint', () => {
    const machine = new TestMachine({ maxHotHistoryBytes: 0 });
    machine.run(put('a', LONG));
    machine.run(put('b', LONG));
    checkpoint(machine);
    // A value that was current at the last checkpoint is not evicted before the next one.
    machine.run(put('a', LONG));
    for (let entry = 0; entry < ENTRIES_TO_EVICT; entry += 1) machine.run();
    expect(hotVersions(machine)).toEqual([
      [2, true],
      [4, true],
    ]);
    expect(machine.state.eventsFrom(revision(4), 1)).toMatchObject([
      { events: [{ previous: { value: bytes(LONG) } }] },
    ]);
    checkpoint(machine);
    expect(hotVersions(machine)).toEqual([
      [2, false],
      [4, true],
    ]);
    expect(hotVersions(machine, key('b'))).toEqual([[3, true]]);
  });

  it('stay in memory up to the byte limit, newest first', () => {
    const machine = new TestMachine({ maxHotHistoryBytes: 2 * LONG.length });
    for (let count = 0; count < 5; count += 1) machine.run(put('a', LONG));
    checkpoint(machine);
    expect(hotVersions(machine)).toEqual([
      [2, false],
      [3, false],
      [4, true],
      [5, true],
      [6, true],
    ]);
    expect(machine.state.hotHistoryBytes).toBe(2 * LONG.length);
  });

  it('stay when they are short', () => {
    const machine = new TestMachine({ maxHotHistoryBytes: 0 });
    machine.run(put('a', SHORT));
    machine.run(put('a', LONG));
    machine.run(put('a', SHORT));
    checkpoint(machine);
    expect(hotVersions(machine)).toEqual([
      [2, true],
      [3, false],
      [4, true],
    ]);
  });

  it('stay in cached responses that a retry may need', () => {
    const machine = new TestMachine({ maxHotHistoryBytes: 0 });
    machine.run(grant(1), put('a', LONG));
    const overwrite = new Map([[1, put('a', LONG, { wantPrevious: true })]]);
    const [answer] = machine.session(1, 0, overwrite);
    checkpoint(machine);
    expect(hotVersions(machine)).toEqual([
      [2, false],
      [3, true],
    ]);
    expect(machine.session(1, 0, overwrite)).toEqual([answer]);
    expect(answer).toMatchObject({ previous: { value: bytes(LONG) } });
  });

  it('are evicted for deleted keys too, while a recreated key keeps its current value', () => {
    const machine = new TestMachine({ maxHotHistoryBytes: 0 });
    machine.run(put('a', LONG));
    machine.run(del('a'));
    machine.run(put('a', LONG));
    checkpoint(machine);
    expect(machine.state.history(A).map(({ record }) => (record === null ? 'deleted' : record.value === null))).toEqual(
      [true, 'deleted', false],
    );
    expect(machine.state.get(A)?.value).toEqual(bytes(LONG));
  });

  it('are evicted gradually, even when one revision supersedes many of them', () => {
    const machine = new TestMachine({ maxHotHistoryBytes: 0 });
    const names = Array.from({ length: MANY_KEYS }, (_, at) => `k/${at}`);
    for (let at = 0; at < names.length; at += 100)
      machine.run(...names.slice(at, at + 100).map((name) => put(name, LONG)));
    machine.run(delPrefix('k/', false));
    checkpoint(machine);
    expect(machine.state.hotHistoryBytes).toBe(MANY_KEYS * LONG.length);
    let largestStep = 0;
    for (let entry = 0; entry < MANY_KEYS / 100; entry += 1) {
      const before = machine.state.hotHistoryBytes;
      machine.run();
      largestStep = Math.max(largestStep, before - machine.state.hotHistoryBytes);
    }
    expect(machine.state.hotHistoryBytes).toBe(0);
    expect(largestStep).toBeLessThanOrEqual(MAX_STEP_VERSIONS * LONG.length);
  });

  it('are not counted any more when compaction has freed them', () => {
    const machine = new TestMachine();
    for (let count = 0; count < 100; count += 1) machine.run(put('a', LONG), put('b', LONG));
    expect(machine.state.hotHistoryBytes).toBe(2 * 99 * LONG.length);
    machine.run(compact(machine.state.revision));
    for (let entry = 0; entry < ENTRIES_TO_EVICT; entry += 1) machine.run();
    expect(machine.state.hotHistoryBytes).toBe(0);
  });

  it('are loaded by a restart only up to the memory limit', () => {
    const machine = new TestMachine();
    for (let count = 0; count < 10; count += 1) machine.run(put('a', LONG), put('b', LONG));
    const store = checkpoint(machine);
    store.save(machine.state.takeChanges());
    const restarted = new TestMachine({ maxHotHistoryBytes: 3 * LONG.length });
    store.restoreInto(restarted.state, { index: machine.state.lastApplied, term: machine.term });
    expect(restarted.state.hotHistoryBytes).toBe(3 * LONG.length);
    expect(hotVersions(restarted).filter(([, isHot]) => isHot)).toHaveLength(2);
    expect(hotVersions(restarted, key('b')).filter(([, isHot]) => isHot)).toHaveLength(3);
  });
});
