import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import { AttachedKeys, NewClusterRows } from '../checkpoint/new-cluster-rows.js';
import { raiseRevisions } from '../checkpoint/raise-revisions.js';
import { versionOfCommand } from '../command-table.js';
import type { Command } from '../commands.js';
import { MAX_LEASES_FOR_HOLDS } from '../limits.js';
import { decodeMeta } from '../rows/section-rows.js';
import type { StateMachine } from '../state-machine.js';
import { delPrefix, enter, evict, grant, lease, leave, put } from '../test-support/commands.js';
import { expire, lockEnter, lockLeave, timedEnter } from '../test-support/lock-commands.js';
import { restored, RowStore, rowsOf } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';

const SESSIONS = [1, 2, 3];
const HOLDS = [11, 12, 13, 14, 15, 16];
const NAMES = ['a', 'b'];

const end = (hold: number): Command => ({ type: 'timedEnd', leaseId: lease(hold) });
const retime = (hold: number, ttlMs: number | null, unchangedSince: number | null = null): Command => ({
  type: 'leaseRetime',
  leaseId: lease(hold),
  ttlMs,
  unchangedSince,
});

const [sessions, holds, names] = [fc.constantFrom(...SESSIONS), fc.constantFrom(...HOLDS), fc.constantFrom(...NAMES)];
const commands = fc.oneof(
  {
    weight: 10,
    arbitrary: fc.tuple(fc.constantFrom(...NAMES, 'a b'), sessions, holds).map((args) => timedEnter(...args)),
  },
  fc
    .tuple(fc.constantFrom(enter, leave, lockLeave), names, sessions)
    .map(([make, name, session]) => make(name, session)),
  fc.tuple(holds, fc.constantFrom(null, 100, 9_000)).map((args) => retime(...args)),
  fc.tuple(names, sessions).map(([name, session]) => put(`locks/${name}/${lease(session)}.c`, 'detached')),
  fc.oneof(sessions, holds).map((number) => expire(lease(number))),
  holds.map(end),
  names.map((name) => evict(name)),
  names.map((name) => delPrefix(`locks/${name}/`)),
);

const viewOf = (state: StateMachine): string =>
  JSON.stringify([
    HOLDS.map((hold) => [state.timedHold(lease(hold)), state.lease(lease(hold))]),
    NAMES.map((name) =>
      state
        .queue('locks', name)
        .map(({ holding, record }) => [holding, record.leaseId, state.queueKeyDetails(record.key)?.terms.ttlMs]),
    ),
    NAMES.map((name) =>
      state.lockHistory.holds(name).map(({ fencingToken, ttlMs, reason }) => [fencingToken, ttlMs, reason]),
    ),
  ]);

it('timed holds have their lease exactly while they hold all of their locks, also in steps and after a restart', async () => {
  const property = fc.property(
    fc.array(fc.array(commands, { minLength: 1, maxLength: 3 }), { minLength: 10 }),
    (entries) => {
      const [machine, store] = [new TestMachine({ workPerStep: 1 }), new RowStore()];
      const { state } = machine;
      machine.run(...SESSIONS.map((number) => grant(number)));
      for (const entry of entries) {
        const before = viewOf(state);
        machine.onPause = () => expect(viewOf(state)).toBe(before);
        machine.run(...entry);
        for (const id of HOLDS.map((number) => lease(number))) {
          const held = NAMES.filter((name) =>
            state.queue('locks', name).some(({ holding, record }) => holding && record.leaseId === id),
          );
          expect([state.timedHold(id)?.names ?? [], state.lease(id) !== null]).toEqual([held, held.length > 0]);
        }
        store.save(state.takeChanges());
        expect(viewOf(restored(store.rows, { index: state.lastApplied, term: 1 }))).toBe(viewOf(state));
      }
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 40 });
});

it.each([true, false])(
  'timed holds, and nothing of a session, remain in a copy that keeps them: %s',
  async (keepsTimedHolds) => {
    const underHold = fc.tuple(names, holds).map(([name, hold]) => enter(name, hold));
    const holdsOf = (state: StateMachine) =>
      HOLDS.map((hold) => [state.timedHold(lease(hold)), state.lease(lease(hold))]);
    const keysOf = (state: StateMachine) =>
      NAMES.flatMap((name) => state.queue('locks', name).map(({ record }) => record));
    const property = fc.property(
      fc.array(fc.oneof(commands, commands, commands, underHold), { minLength: 8 }),
      (list) => {
        const [old, copy, attached] = [new TestMachine(), new TestMachine(), new AttachedKeys()];
        old.run(...SESSIONS.map((number) => grant(number)), ...list);
        const rows = rowsOf(old.state);
        const meta = raiseRevisions(decodeMeta(rows[0] ?? expect.fail('no rows'))) ?? expect.fail('no room');
        attached.note(rows);
        const converter = new NewClusterRows(meta, attached, { keepsTimedHolds });
        const restore = copy.state.beginRestore();
        restore.add([...converter.take(rows), ...converter.finish()]);
        restore.finish(meta.position);
        copy.term = meta.position.term;

        const { state: kept } = keepsTimedHolds ? old : new TestMachine();
        expect(holdsOf(copy.state)).toEqual(holdsOf(kept));
        const ofHolds = keysOf(kept).filter(({ leaseId }) => HOLDS.some((hold) => lease(hold) === leaseId));
        expect(keysOf(copy.state).map(({ key }) => key)).toEqual(ofHolds.map(({ key }) => key));
        copy.run(...HOLDS.map(end));
        expect([copy.state.leaseCount, keysOf(copy.state)]).toEqual([0, []]);
      },
    );
    await fc.assert(property, { seed: 1, numRuns: 80 });
  },
);

it('timed holds are neither started nor shortened by a request that arrives late', () => {
  const machine = new TestMachine();
  machine.run(grant(1), end(11));
  expect(machine.do(timedEnter('a', 1, 11))).toMatchObject({ code: 'LEASE_EXISTS' });
  machine.run(timedEnter('a', 1, 12));
  const { revision } = machine.state;
  machine.run(retime(12, null, revision));
  expect(machine.do(retime(12, 100, revision))).toMatchObject({ code: 'REVISION_MISMATCH' });
});

it('timed holds and their session cannot be ended through each other', () => {
  const machine = new TestMachine();
  machine.run(grant(1), timedEnter('a', 1, 11), end(1));
  expect(machine.state.leaseCount).toBe(2);
  machine.run(expire(lease(1)), lockLeave('a', 1));
  expect(machine.state.timedHold(lease(11))).toMatchObject({ names: ['a'] });
});

it('timed holds leave room for sessions', () => {
  const machine = new TestMachine();
  for (let first = 1; first <= MAX_LEASES_FOR_HOLDS; first += 1_000)
    machine.run(...Array.from({ length: 1_000 }, (_, index) => grant(first + index)));
  const { outcomes } = machine.run(timedEnter('a', 1, 200_000), grant(200_001));
  expect(outcomes).toMatchObject([{ code: 'TOO_MANY' }, { type: 'leaseGranted' }]);
});

it('a request for 65 locks needs cluster version 9, and stays malformed in an older log', () => {
  const command = lockEnter(Array.from({ length: 65 }, (_, index) => index).join(' '), 1);
  expect(versionOfCommand(command)).toBe(BEHAVIOURS.timedLocks);
  const machine = new TestMachine();
  machine.behaviour = BEHAVIOURS.sources;
  machine.run(grant(1));
  expect(machine.do(command)).toMatchObject({ code: 'MALFORMED' });
});

it('one request for 256 locks pauses after each step of keys', () => {
  const machine = new TestMachine({ workPerStep: 16 });
  let pauses = 0;
  machine.run(grant(1));
  machine.onPause = () => void (pauses += 1);
  machine.run(lockEnter(Array.from({ length: 256 }, (_, item) => item).join(' '), 1));
  expect(pauses).toBeGreaterThanOrEqual(256 / 16);
});
