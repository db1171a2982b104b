import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ADMIN_ROLE } from '../auth/command-types.js';
import type { Command } from '../commands.js';
import type { LeaseId } from '../ids.js';
import { applyStep, workloads, type WorkloadStep } from '../test-support/arbitrary-workload.js';
import { del, delPrefix, enter, evict, grant, lease, leave, put, revoke, txn } from '../test-support/commands.js';
import { expire, lockEnter, lockLeave, timedEnter } from '../test-support/lock-commands.js';
import { after, previewOf, retime } from '../test-support/previews.js';
import { TestMachine } from '../test-support/test-machine.js';

const tokensOf = ({ state }: TestMachine, leaseId: LeaseId): number[] =>
  [...(state.leaseKeys(leaseId) ?? [])].flatMap((key) => state.queueKeyDetails(key)?.fencingToken ?? []);

const shorten = { type: 'leaseCheckpoint', leaseId: lease(1), remainingTtlMs: 4_000, lessorTerm: 1 } as const;

const [names, sessions, holds] = [fc.constantFrom('a', 'b'), fc.constantFrom(1, 2), fc.constantFrom(11, 12, 13)];
/** The kinds of locks that `workloads` leaves out. */
const lockWorkloads = fc
  .array(
    fc.oneof(
      fc.tuple(fc.constantFrom('a', 'b', 'a b'), sessions).map((args) => lockEnter(...args)),
      fc.tuple(names, sessions).map((args) => lockLeave(...args)),
      {
        weight: 4,
        arbitrary: fc.tuple(fc.constantFrom('a', 'b', 'a b'), sessions, holds).map((args) => timedEnter(...args)),
      },
      fc
        .tuple(fc.oneof(sessions, holds), fc.constantFrom(null, 3_000, 5_000, 20_000), fc.constantFrom(null, 1, 1_000))
        .map((args) => retime(...args)),
      fc.oneof(sessions, holds).map((number): Command => ({ ...shorten, leaseId: lease(number) })),
      fc.tuple(names, sessions).chain(([name, number]) => {
        const key = `locks/${name}/${lease(number)}.c`;
        return fc.constantFrom<Command>(del(key), put(key, ''), revoke(number));
      }),
      holds.map((number): Command => ({ type: 'timedEnd', leaseId: lease(number) })),
      holds.map((number) => grant(number)),
      names.map(evict),
    ),
    { minLength: 10 },
  )
  .map((commands) =>
    [grant(1), grant(2), ...commands].map((each): WorkloadStep => ({ type: 'plain', commands: [each] })),
  );

describe('a preview of the leases', () => {
  it('vouches only for what the whole state has, wherever the checkpoint is', async () => {
    const vouched = { leases: 0, tokens: 0, holds: 0 };
    const law = fc.property(fc.oneof(workloads(40), lockWorkloads), fc.nat(), (all, cut) => {
      const steps = all.filter(({ type }) => type !== 'bulk');
      const machine = new TestMachine();
      const granted = new Set<LeaseId>();
      const run = (step: (typeof steps)[number]): void =>
        applyStep(machine, step)?.leaseChanges.forEach(({ leaseId }) => granted.add(leaseId));
      steps.splice(0, cut % steps.length).forEach(run);
      const preview = previewOf(machine);
      const revisions = Array.from({ length: machine.state.revision }, (_, at) => at + 1);
      const issued = new Map<LeaseId, number[]>();
      for (const step of steps) {
        run(step);
        for (const id of [...granted].filter((each) => preview.leastMsOf(each) !== null)) {
          const { ttlMs = 0, remainingTtlMs, isHold = false } = machine.state.lease(id) ?? {};
          expect(preview.leastMsOf(id)).toBeLessThanOrEqual(remainingTtlMs ?? ttlMs);
          expect(preview.isHold(id)).toBe(isHold);
          vouched.holds += Number(isHold);
          if (preview.ttlMsOf(id) === null) continue;
          expect(machine.state.lease(id)).toMatchObject({ ttlMs: preview.ttlMsOf(id), remainingTtlMs: null });
          issued.set(id, [...new Set([...(issued.get(id) ?? revisions), ...tokensOf(machine, id)])]);
          const kept = (issued.get(id) ?? []).filter((token) => preview.keeps(id, [token]));
          expect(tokensOf(machine, id)).toEqual(expect.arrayContaining(kept));
          vouched.leases += 1;
          vouched.tokens += kept.length;
        }
      }
    });
    await fc.assert(law, { seed: 1, numRuns: 400 });
    expect(Math.min(...Object.values(vouched))).toBeGreaterThan(100);
  });

  it.for<[string, Command[], Command[], number | null]>([
    ['in the checkpoint', [grant(1)], [put('a', 'b'), revoke(2)], 10_000],
    ['granted twice in the tail', [], [grant(1), grant(1)], 10_000],
    ['granted with two TTLs', [], [grant(1), grant(1, 2_000)], null],
    ['revoked', [grant(1)], [revoke(1)], null],
    ['expired', [grant(1)], [expire(lease(1))], null],
    ['ended before a delayed copy of its grant', [grant(1), revoke(1)], [grant(1)], null],
    ['given another TTL', [grant(1)], [retime(1, 3_000)], 3_000],
    ['shortened', [grant(1)], [shorten], null],
    ['shortened and renewed', [grant(1), shorten], [{ type: 'leaseRenew', leaseId: lease(1) }], 10_000],
  ])('judges a lease that is %s', ([, saved, tail, ttlMs]) => {
    expect(after(saved, tail).ttlMsOf(lease(1))).toBe(ttlMs);
  });

  it.for<[Command, boolean]>([
    [evict('b'), true],
    [leave('a', 2), true],
    [leave('a', 1, true), true],
    [leave('a', 1), false],
    [evict('a'), false],
    [delPrefix('l'), false],
    [put(`locks/a/${lease(1)}`, ''), false],
    [txn([], [del(`locks/a/${lease(1)}`)]), false],
  ])('judges a lock of the checkpoint or the tail after %j', ([command, isKept]) => {
    const taken = [grant(1), enter('a', 1)];
    expect(after(taken, [command]).keeps(lease(1), [2])).toBe(isKept);
    expect(after([], [...taken, command]).keeps(lease(1), [2])).toBe(isKept);
  });

  it.for<[Command, number | null, number | null]>([
    [retime(11, null, 1), 5_000, 5_000],
    [retime(11, 5_000, 1), 5_000, 5_000],
    [retime(11, 9_000, 1), null, 5_000],
    [retime(11, 3_000, 9), null, 3_000],
    [{ ...shorten, leaseId: lease(11) }, null, 4_000],
    [revoke(1), 5_000, 5_000],
    [evict('c'), 5_000, 5_000],
    [evict('b'), null, null],
    [{ type: 'timedEnd', leaseId: lease(11) }, null, null],
  ])('judges a timed hold of the checkpoint or the tail after %j', ([command, ...times]) => {
    const taken = [grant(1), evict('a'), timedEnter('a b', 1, 11)];
    for (const preview of [after(taken, [command]), after([], [...taken, command])])
      expect([preview.ttlMsOf(lease(11)), preview.leastMsOf(lease(11))]).toEqual(times);
  });

  it('does not take a later lock for one that was released in the name of the lease', () => {
    expect(after([grant(1)], [enter('a', 1), leave('a', 1), enter('b', 1)]).keeps(lease(1), [2])).toBe(false);
  });

  it.for([
    { key: 'k', revision: 6, token: 5 },
    { key: 'other', revision: 5, token: 4 },
  ])('cannot tell tokens or the revision, which depend on the keys: %j', ({ key, revision, token }) => {
    const machine = new TestMachine();
    machine.run(grant(1), put(key, ''));
    const preview = previewOf(machine);
    machine.run(del('k'), enter('a', 1), enter('b', 1), leave('a', 1));
    expect([machine.state.revision, tokensOf(machine, lease(1))]).toEqual([revision, [token]]);
    expect([preview.reader.revision, preview.keeps(lease(1), [4])]).toEqual([2, false]);
  });

  it('follows credentials and the owners of leases', () => {
    const machine = new TestMachine();
    const issue = (credential: string, reason: 'enable' | 'create'): Command => ({
      type: 'authIssue',
      reason,
      credential,
      identity: credential,
      roles: [ADMIN_ROLE],
      ttlMs: 0,
      force: false,
      node: '',
    });
    machine.run(issue('old', 'enable'));
    const preview = previewOf(machine);
    machine.apply({ type: 'none', credential: 'old' }, [issue('new', 'create')]);
    machine.apply({ type: 'none', credential: 'new' }, [
      grant(1),
      { type: 'authRevoke', credential: 'old', force: false },
    ]);
    machine.apply({ type: 'none', credential: 'old' }, [grant(2)]);
    const { auth } = preview.reader;
    expect([auth.leaseOwner(lease(1)), auth.actor('old', 0), preview.ttlMsOf(lease(2))]).toEqual(['new', null, null]);
  });

  it('vouches for nothing after an entry that it cannot read', () => {
    const preview = after([grant(1)], []);
    preview.follow({ term: 1, proposedAtMs: 0, command: Uint8Array.of(255) });
    expect(preview.ttlMsOf(lease(1))).toBeNull();
  });
});
