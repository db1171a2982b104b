import { expect, it, onTestFinished, vi } from 'vitest';
import type { Command } from '../commands.js';
import { MAX_VALUE_BYTES } from '../limits.js';
import { SECTIONS } from '../rows/state-rows.js';
import { Sessions } from '../sessions/sessions.js';
import { enter, grant, lease, put, readPrefix, revoke, txn } from '../test-support/commands.js';
import { rowsOf } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';

const only = (sequence: number, command: Command): ReadonlyMap<number, Command> => new Map([[sequence, command]]);

function withSession(): TestMachine {
  const machine = new TestMachine();
  machine.run(grant(1));
  return machine;
}

it('hashes cached outcomes and acknowledgements in the same way in every build', () => {
  const machine = withSession();
  const refused = put('a', '', { expected: 9 });
  machine.session(1, 0, only(1, put('a', '')));
  machine.session(1, 1, only(2, refused));
  machine.session(1, 1, only(2, refused));
  machine.withKey('k', put('a', ''));
  machine.withKey('l', refused);
  expect(machine.state.stateHash).toMatchInlineSnapshot(`"17b5ae6bd041949a"`);
});

it('has another hash on a node that has forgotten the outcomes of a session', () => {
  const [usual, forgetful] = [withSession(), withSession()];
  usual.session(1, 0, only(1, put('a', '')));
  const forgetting = vi.spyOn(Sessions.prototype, 'forgetLargest').mockReturnValue([lease(1)]);
  onTestFinished(() => forgetting.mockRestore());
  forgetful.session(1, 0, only(1, put('a', '')));
  expect(forgetful.state.stateHash).not.toBe(usual.state.stateHash);
});

it('keeps nothing for a session that has ended, not even its last outcome or a late acknowledgement', () => {
  const [used, unused] = [withSession(), withSession()];
  used.session(1, 0, only(1, revoke(1)));
  used.session(1, 1, only(2, put('a', '')));
  unused.run(revoke(1));
  expect(rowsOf(used.state).length).toBe(rowsOf(unused.state).length);
  expect(rowsOf(used.state).map(({ key }) => key[0])).not.toContain(SECTIONS.sessionOutcomes);
});

it('does not cache a refusal after which the node prepares the command again', () => {
  const machine = withSession();
  const attempts = [1, 0].map((schemaRevision): Command => ({
    type: 'schemaChecked',
    schemaRevision,
    verdict: 'valid',
    command: put('a', ''),
  }));
  const expected = [{ code: 'SCHEMA_CHANGED' }, { type: 'put' }];
  expect(attempts.flatMap((attempt) => machine.session(1, 0, only(1, attempt)))).toMatchObject(expected);
  expect(attempts.map((attempt) => machine.withKey('k', attempt))).toMatchObject(expected);
});

it('checks the permission for each command of a session, and does not cache a denial', () => {
  const machine = new TestMachine();
  const token = { type: 'authIssue', ttlMs: 0, node: '', force: false } as const;
  const grants = [{ permission: 'lock', resource: 'lock', name: 'a' }] as const;
  machine.run({ type: 'authRole', step: 'create', name: 'locker', grants, force: false });
  machine.run({ ...token, reason: 'create', credential: 't:app', identity: 'app', roles: ['locker'] });
  machine.run({ ...token, reason: 'enable', credential: 't:admin', identity: 'admin', roles: ['admin'] });
  machine.apply({ type: 'none', credential: 't:app' }, [grant(1)]);
  const origin = {
    type: 'session',
    credential: 't:app',
    leaseId: lease(1),
    acknowledgedThrough: 0,
    sequences: [1],
  } as const;
  const outcomes = ['b', 'a'].flatMap((name) => machine.apply(origin, [enter(name, 1)]).outcomes);
  expect(outcomes).toMatchObject([{ code: 'PERMISSION_DENIED' }, { type: 'acquired' }]);
});

it('runs a command only once the one that it follows has an outcome, and does not cache the refusal', () => {
  const machine = withSession();
  const send = (sequences: number[], follows: number[], acknowledgedThrough = 0) =>
    machine
      .apply(
        { type: 'session', leaseId: lease(1), acknowledgedThrough, sequences, follows },
        sequences.map((sequence) => put('a', `${sequence}`, sequence === 2 ? { expected: 99 } : {})),
      )
      .outcomes.map((outcome) => (outcome.type === 'refused' ? outcome.code : 'ok'));

  expect(send([2, 4, 5], [1, 2, 0])).toEqual(['OUT_OF_TURN', 'OUT_OF_TURN', 'ok']);
  expect(send([1, 2, 4], [0, 1, 2])).toEqual(['ok', 'REVISION_MISMATCH', 'ok']);
  // The client has given up on 6, which can no longer run.
  expect([send([7], [6], 5), send([7], [6], 6)]).toEqual([['OUT_OF_TURN'], ['ok']]);
  expect(send([7], [8], 6)).toEqual(['ok']);
});

it('caches the outcome of a command that takes several steps', () => {
  const machine = new TestMachine({ workPerStep: 0 });
  machine.onPause = () => undefined;
  machine.run(grant(1), grant(2), grant(3));
  const attempt = () => [...machine.session(1, 0, only(1, revoke(2))), machine.withKey('k', revoke(3))];
  const ended = [{ type: 'leaseEnded' }, { type: 'leaseEnded' }];
  expect([attempt(), attempt()]).toMatchObject([ended, ended]);
});

it('refuses a retry beyond the limit on all sessions', () => {
  const machine = new TestMachine();
  machine.run({ ...put('large', ''), value: new Uint8Array(MAX_VALUE_BYTES) });
  const read = only(1, txn([], Array(31).fill(readPrefix('large'))));
  for (let session = 1; session <= 9; session += 1) {
    machine.run(grant(session));
    machine.session(session, 0, read);
  }
  expect(machine.session(1, 0, read).map((outcome) => outcome.type)).toEqual(['refused']);
});
