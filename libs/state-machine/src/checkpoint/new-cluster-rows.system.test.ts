import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Command } from '../commands.js';
import { key, revision } from '../ids.js';
import { prefixRange } from '../mvcc/key-range.js';
import { MAX_ENDED_LEASES } from '../limits.js';
import { AttachedKeys, NewClusterRows } from './new-cluster-rows.js';
import { raiseRevisions, RESTORE_REVISION_STEP } from './raise-revisions.js';
import { decodeMeta, decodeNumberedKey } from '../rows/section-rows.js';
import { SECTIONS, type StateRow } from '../rows/state-rows.js';
import type { StateMachine } from '../state-machine.js';
import { applyStep, workloads } from '../test-support/arbitrary-workload.js';
import { LEASES } from '../test-support/arbitrary-history.js';
import { del, enter, grant, lease, put, revoke, text } from '../test-support/commands.js';
import { everythingReadable } from '../test-support/everything-readable.js';
import { expectSame } from '../test-support/expect-same.js';
import { Fleet, starting } from '../test-support/fleet.js';
import { timedEnter } from '../test-support/lock-commands.js';
import { rowsOf } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';

const PROPERTY_RUNS = 60;
const STEPS_BEFORE = 40;
const STEPS_AFTER = 20;
const ALL = { range: prefixRange(''), limit: 0, keysOnly: false, revision: null };
const ORDERS = { name: 'orders', host: 'pod-1', pid: 7, version: '0.3.0', labels: [['zone', 'a']] } as const;

const register = (number: number): Command => ({ type: 'instanceRegister', leaseId: lease(number), instance: ORDERS });

type Kept = ConstructorParameters<typeof NewClusterRows>[2];

/** Converts a backup's rows page by page, as a restore does. */
function newRowsOf(rows: readonly StateRow[], pageRows = 3, kept: Kept = {}): StateRow[] {
  const [first] = rows;
  const raised = first === undefined ? null : raiseRevisions(decodeMeta(first));
  if (raised === null) throw new Error('no rows, or no room');
  const attached = new AttachedKeys();
  attached.note(rows);
  const next = new NewClusterRows(raised, attached, kept);
  const pages: StateRow[] = [];
  for (let start = 0; start < rows.length; start += pageRows)
    pages.push(...next.take(rows.slice(start, start + pageRows)));
  return [...pages, ...next.finish()];
}

/** Restores a machine from the rows, ready to apply more entries. */
function newMachine(rows: readonly StateRow[]): TestMachine {
  const [first] = rows;
  if (first === undefined) throw new Error('no rows');
  const { position } = decodeMeta(first);
  const machine = new TestMachine();
  machine.term = position.term;
  const restore = machine.state.beginRestore();
  restore.add(rows);
  restore.finish(position);
  return machine;
}

function recordsOf(machine: StateMachine) {
  return machine.range(ALL).records;
}

describe('the state of a new cluster, made from the rows of an old one', () => {
  it('keeps the history, retention and schemas of settings', () => {
    const prefix = 'config/app/';
    const old = new TestMachine();
    old.run(put(`${prefix}a`, '1'), put(`${prefix}a`, '2'), { type: 'configRetention', prefix, keptVersions: 7 });
    const schema = { type: 'configSchema', prefix, schema: '{"type":"integer","minimum":1}' } as const;
    old.run(
      { ...schema, step: 'announce', candidateRevision: 0 },
      { ...schema, step: 'activate', candidateRevision: 1 },
    );
    const configOf = ({ state }: TestMachine): object => ({
      versions: state.configHistory.versions(key(`${prefix}a`)),
      retention: state.configHistory.retentionOf(prefix),
      schemas: state.configSchemas.all(),
    });
    expect(configOf(old)).toMatchObject({ versions: [{}, {}], retention: { keptVersions: 7 }, schemas: [{}] });
    expect(configOf(newMachine(newRowsOf(rowsOf(old.state))))).toEqual(configOf(old));
  });

  it('keeps the lock history, and the instances that it names as ended ones', () => {
    const old = new TestMachine();
    old.run(grant(1), register(1), enter('x', 1), revoke(1), grant(2), register(2));
    const { state } = newMachine(newRowsOf(rowsOf(old.state)));
    expect(state.lockHistory.holds('x')).toMatchObject([{ entryId: { leaseId: lease(1) }, reason: 'revoked' }]);
    for (const number of [1, 2]) expect(state.instances.lastKnown(lease(number))).toEqual({ ...ORDERS, labels: [] });
    expect([state.instances.leaseIds(), state.dataBytes]).toEqual([[], 0]);
  });

  it('drops the instance of a lease that it no longer remembers', () => {
    const old = new TestMachine();
    old.run(grant(1), register(1), revoke(1), grant(2), register(2), revoke(2));
    old.run(...Array.from({ length: MAX_ENDED_LEASES - 1 }, (_, at) => grant(at + 3)));
    const { instances } = newMachine(newRowsOf(rowsOf(old.state))).state;
    expect([1, 2].map((number) => instances.lastKnown(lease(number))?.name)).toEqual([undefined, 'orders']);
  });

  it('keeps every key without a lease unchanged, and drops the leases and their keys', async () => {
    await fc.assert(
      fc.property(workloads(STEPS_BEFORE), (steps) => {
        const old = new TestMachine();
        for (const step of steps) applyStep(old, step);
        const { state } = newMachine(newRowsOf(rowsOf(old.state)));
        expectSame(
          recordsOf(state),
          recordsOf(old.state).filter(({ leaseId }) => leaseId === null),
        );
        expect([...state.leases()]).toEqual([]);
        expect([...state.queueNames('locks', '')]).toEqual([]);
        expect(state.revision).toBe(old.state.revision + RESTORE_REVISION_STEP);
        expect(state.stateHash).toBe(old.state.stateHash);
      }),
      { numRuns: PROPERTY_RUNS },
    );
  });

  it('drops the history id, which a restart keeps', () => {
    const old = new TestMachine();
    old.run({ type: 'clusterUpdate', version: 5, quotaBytes: 7 });
    const { historyId } = old.state;
    const rows = rowsOf(old.state);
    expect(historyId).not.toBeNull();
    expect(newMachine(rows).state.historyId).toBe(historyId);
    const { state } = newMachine(newRowsOf(rows));
    expect([state.historyId, state.clusterVersion, state.quotaBytes]).toEqual([null, 5, 7]);
    expect(newMachine(newRowsOf(rows, 3, { keepsHistoryId: true })).state.historyId).toBe(historyId);
  });

  it('drops readers, roll-outs and sessions', () => {
    const old = new Fleet().join(1);
    old.run(starting({ 'limits/max': '5' }));
    for (const acknowledged of [0, 1]) old.session(1, acknowledged, new Map([[acknowledged + 1, put('a', '1')]]));
    const { readers, rollouts, rolloutWrites, rolloutParticipants, sessions, sessionOutcomes } = SECTIONS;
    const dropped = [readers, rollouts, rolloutWrites, rolloutParticipants, sessions, sessionOutcomes];
    const foundIn = (rows: readonly StateRow[]) => dropped.filter((each) => rows.some((row) => row.key[0] === each));
    const rows = rowsOf(old.state);
    expect([foundIn(rows), foundIn(newRowsOf(rows))]).toEqual([dropped, []]);
  });

  it('drops a timed hold, unless it is told to keep those', () => {
    const old = new TestMachine();
    old.run(grant(1), timedEnter('x', 1, 11));
    const rows = rowsOf(old.state);
    const queued = (kept: Kept): number => newMachine(newRowsOf(rows, 3, kept)).state.queue('locks', 'x').length;
    expect([queued({}), queued({ keepsTimedHolds: true })]).toEqual([0, 1]);
  });

  it('is not made from rows of an unknown section', () => {
    const rows = [...rowsOf(new Fleet().join(1).state), { key: Uint8Array.of(255), value: Uint8Array.of() }];
    expect(() => newRowsOf(rows)).toThrow('unknown section 255');
  });

  it('numbers the leases that it ends after those that had ended, also if no row follows them', () => {
    const old = new TestMachine();
    old.run(grant(1), grant(2), grant(3), grant(4), revoke(1), revoke(2), revoke(3));
    const isEnded = (row: StateRow): boolean => row.key[0] === SECTIONS.endedLeases;
    const rows = rowsOf(old.state).filter((row) => (row.key[0] ?? 0) <= SECTIONS.endedLeases);
    // A cluster that has run for long has forgotten its first leases.
    const ended = newRowsOf(rows.toSpliced(rows.findIndex(isEnded), 1)).filter(isEnded);
    expect(ended.map((row) => decodeNumberedKey(row.key))).toEqual([1, 2, 3]);
    expect(ended.map(({ value }) => value.at(-1))).toEqual([2, 3, 4]);
  });

  it('is the same on every node, whatever comes afterwards', async () => {
    await fc.assert(
      fc.property(workloads(STEPS_BEFORE), workloads(STEPS_AFTER), (before, after) => {
        const old = new TestMachine();
        for (const step of before) applyStep(old, step);
        const rows = rowsOf(old.state);
        const [one, two] = [newMachine(newRowsOf(rows)), newMachine(newRowsOf(rows, rows.length))];
        for (const step of after) expectSame(applyStep(one, step), applyStep(two, step));
        expectSame(everythingReadable(one.state), everythingReadable(two.state));
      }),
      { numRuns: PROPERTY_RUNS },
    );
  });

  it('drops a key that was attached to a lease later, instead of restoring its earlier value', () => {
    const old = new TestMachine();
    old.run(grant(1), put('a', 'free'), put('b', 'free'), put('a', 'held', { leaseId: lease(1) }));
    old.run(put('c', 'held', { leaseId: lease(1) }), put('c', 'free again'));
    const { state } = newMachine(newRowsOf(rowsOf(old.state)));
    expect(recordsOf(state).map(({ key: name, value }) => [name, text(value)])).toEqual([
      ['b', 'free'],
      ['c', 'free again'],
    ]);
  });

  it('gives every write a revision and every lock a token above those that the old cluster gave out since', () => {
    const old = new TestMachine();
    old.run(grant(1), grant(2), enter('x', 1), put('a', '1'));
    const rows = rowsOf(old.state);
    for (let count = 0; count < 10; count += 1) old.run(put('a', String(count)), enter('x', 2));
    const next = newMachine(newRowsOf(rows));
    next.run(grant(9), enter('x', 9));
    const entry = next.state.queueEntry('locks', 'x', lease(9));
    expect(entry?.record.createRevision).toBeGreaterThan(old.state.revision);
    next.run(put('a', 'new'));
    expect(next.state.get(key('a'))?.modRevision).toBe(next.state.revision);
  });

  it('reports every revision of the old cluster as compacted, including those after the backup', () => {
    const old = new TestMachine();
    old.run(put('a', '1'), put('a', '2'), del('a'));
    const backedUp = rowsOf(old.state);
    old.run(put('a', '3'));
    const { state } = newMachine(newRowsOf(backedUp));
    for (const at of [2, 3, old.state.revision]) {
      expect(state.getAt(key('a'), revision(at))).toMatchObject({ code: 'COMPACTED' });
    }
    expect(state.eventsFrom(old.state.revision, 10)).toMatchObject({ code: 'COMPACTED' });
  });

  it('lets no lease of the old cluster be granted again', () => {
    const old = new TestMachine();
    old.run(...LEASES.map((number) => grant(number)), grant(7), grant(8), revoke(8), revoke(7));
    const next = newMachine(newRowsOf(rowsOf(old.state)));
    for (const number of [...LEASES, 7, 8]) {
      expect(next.do(grant(number))).toMatchObject({ code: 'LEASE_EXISTS' });
      expect(next.do({ type: 'leaseRenew', leaseId: lease(number) })).toMatchObject({ code: 'LEASE_NOT_FOUND' });
    }
  });

  it('keeps only the newest ended leases, up to the limit, with their original numbers', () => {
    const old = new TestMachine();
    const count = MAX_ENDED_LEASES + 5;
    old.run(grant(1), grant(2), revoke(1), revoke(2));
    old.run(...Array.from({ length: count }, (_, at) => grant(at + 3)));
    const rows = newRowsOf(rowsOf(old.state));
    const ended = rows.filter((row) => row.key[0] === SECTIONS.endedLeases);
    expect(ended).toHaveLength(MAX_ENDED_LEASES);
    expect(ended.at(-1)?.value).toEqual(Uint8Array.of(0, 0, 0, 0, 0, 0, 0x40, 7));
    expect(newMachine(rows).do(grant(count))).toMatchObject({ code: 'LEASE_EXISTS' });
  });

  it('keeps what was answered under an idempotency key, so that a repeated request is not done twice', () => {
    const old = new TestMachine();
    const first = old.withKey('k1', put('a', '1'));
    const next = newMachine(newRowsOf(rowsOf(old.state)));
    expect(next.withKey('k1', put('a', '1'))).toEqual(first);
    expect(next.state.get(key('a'))?.version).toBe(1);
  });
});
