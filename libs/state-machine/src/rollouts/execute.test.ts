import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import type { Command } from '../commands.js';
import { grant, lease, revoke } from '../test-support/commands.js';
import { APP, joining, reading, starting } from '../test-support/fleet.js';
import { issue, revokeToken, role } from '../test-support/secured-machine.js';
import { CHANGE, checking, READ, StagedFleet } from '../test-support/staged-fleet.js';
import { MAX_READERS, MAX_READERS_PER_SESSION, Readers } from './readers.js';

const participantOf = (fleet: StagedFleet, number: number) =>
  [...fleet.state.rollouts.running.values()].at(-1)?.participants.get(lease(number));

describe('a verdict', () => {
  it('counts only if it covers every reader of the instance', () => {
    const fleet = new StagedFleet().join(1);
    fleet.run(reading(1, {}, 1), starting(CHANGE, [1]));
    const states = (['accepted', 'applied'] as const).flatMap((verdict) =>
      [[0], [0, 1]].map((readerIds) => {
        fleet.do(fleet.answering(1, verdict, readerIds));
        const { state } = participantOf(fleet, 1) ?? {};
        if (state !== 'canary') fleet.do(fleet.advancing());
        return state;
      }),
    );
    expect(states).toEqual(['asked', 'accepted', 'applying', 'canary']);
  });

  it.each([
    [1, 'accepted'],
    [1, 'unaffected'],
    [2, 'applied'],
    [2, 'unhealthy'],
    [2, 'applyFailed'],
    [3, 'rejected'],
  ] as const)('changes nothing if instance %i has no reason to say %s', (number, verdict) => {
    const fleet = new StagedFleet().join(2).bake([1]);
    expect(fleet.do(fleet.reporting(number, verdict))).toMatchObject({ type: 'rolloutChanged' });
    expect([fleet.status, fleet.inState('canary'), fleet.inState('accepted')]).toEqual(['bake', [1], [2]]);
  });

  it('that rejects aborts, also from an instance that is no canary, and is shown only to who may read as much', () => {
    const fleet = new StagedFleet().secure().join(1);
    const grants = [{ ...READ, name: 'app/' }];
    fleet.do(role('set', 'a', grants));
    fleet.as('a', ...joining(2));
    fleet.bake([1]).as('a', fleet.reporting(2, 'rejected', 'too low'));
    expect(fleet.rollout).toMatchObject({
      abort: { cause: 'rejected', detail: 'too low', instance: { leaseId: lease(2) } },
    });
    expect(fleet.rollout?.audience).toEqual(grants);
    expect(fleet.do(fleet.reporting(1, 'applied'))).toMatchObject({ type: 'rolloutChanged' });
  });

  it('that rejects a plan is collected', () => {
    const fleet = new StagedFleet().join(2);
    fleet.run(checking({ isPlan: true }), fleet.reporting(1, 'rejected', 'too low'));
    expect([fleet.status, participantOf(fleet, 1)]).toMatchObject([
      'check',
      { state: 'accepted', rejection: { reason: 'too low' } },
    ]);
  });
});

describe('the leader', () => {
  it('can start a bake again, and no other phase', () => {
    const fleet = new StagedFleet().join(1);
    fleet.do(starting(CHANGE, [1]));
    const seen = [1, 2].map(() => {
      fleet.pass();
      fleet.do(fleet.advancing({ restartsBake: true }));
      return `${fleet.status} ${fleet.rollout?.step}`;
    });
    expect(seen).toEqual(['stage 1', 'bake 3']);
  });

  it.each([
    [0, 1, 'check'],
    [1, 1, 'stage'],
    [2, 1, 'bake'],
    [2, 3, 'check'],
    [2, 2, undefined],
    [2, 9, undefined],
  ])('after %i phases, finds instance %i silent in: %s', (phaseCount, number, detail) => {
    const fleet = Object.assign(new StagedFleet(), { behaviour: BEHAVIOURS.plans }).join(2);
    fleet.do(starting(CHANGE, [1]));
    fleet.pass(phaseCount);
    fleet.run(...joining(3), fleet.advancing({ silentLeaseId: lease(number) }));
    expect([fleet.rollout?.abort?.detail, fleet.stored]).toEqual([detail, '']);
  });

  it('ends a plan at the first silent instance, without those that have lost their token', () => {
    const fleet = new StagedFleet().secure().join(1);
    fleet.as('a', ...joining(2), ...joining(3), ...joining(4));
    fleet.run(checking({ isPlan: true }), fleet.reporting(3, 'accepted'), fleet.reporting(4, 'accepted'));
    fleet.run(
      issue('other', { identity: 'a', roles: ['a'] }),
      revokeToken('a'),
      fleet.advancing({ silentLeaseId: lease(1) }),
    );
    expect(fleet.rollout).toMatchObject({ phase: 'aborted', abort: null, instanceCount: 3 });
  });
});

describe('the report of a reader', () => {
  it('needs a lease, and room only if it is new', () => {
    const fleet = new StagedFleet().join(1);
    const codesOf = (...commands: Command[]) =>
      fleet.run(...commands).outcomes.map((each) => Object(each).code ?? 'ok');
    fleet.run(...Array.from({ length: MAX_READERS_PER_SESSION }, (_, id) => reading(1, {}, id)), grant(2));
    fleet.do({ type: 'clusterUpdate', version: 7, quotaBytes: 1 });
    expect(codesOf(reading(3), reading(2), reading(2, null), reading(1))).toEqual([
      'LEASE_NOT_FOUND',
      'QUOTA_EXCEEDED',
      'ok',
      'ok',
    ]);
  });

  it('is refused once the cluster has the most', () => {
    const fleet = new StagedFleet().join(1);
    const size = vi.spyOn(Readers.prototype, 'size', 'get').mockReturnValue(MAX_READERS);
    onTestFinished(() => size.mockRestore());
    expect(fleet.do(reading(1, {}, 1))).toMatchObject({ code: 'READERS_FULL' });
  });

  it('is part of the state hash', () => {
    const hashes = [{}, { revision: 2 }, { rejectedRevision: 2 }].map((report) => {
      const fleet = new StagedFleet();
      fleet.run(grant(1), reading(1, report));
      return fleet.state.stateHash;
    });
    expect(new Set(hashes).size).toBe(3);
  });

  it.each([
    [BEHAVIOURS.fleet, 'too low', { identity: '', audience: null }],
    [BEHAVIOURS.plans, '', { identity: 'a', credential: 't:a', audience: null }],
    [BEHAVIOURS.plans, 'too low', { audience: [READ] }],
  ])('names its sender from cluster version 7 on: %i, %j', (behaviour, reason, expected) => {
    const fleet = Object.assign(new StagedFleet(), { behaviour }).secure();
    fleet.as('a', grant(1), reading(1, { reason }));
    expect(fleet.state.readers.get(lease(1), 0)).toMatchObject(expected);
  });

  it('that closes keeps its instance in the roll-out while another reader needs the candidate', () => {
    const fleet = new StagedFleet().join(2);
    fleet.run(
      reading(1, {}, 1),
      reading(1, { path: 'other' }, 2),
      grant(3),
      reading(3, { prefixes: [APP], path: 'other' }),
    );
    fleet.bake([1]).run(reading(1, null, 2), reading(3, null), reading(1, null, 0));
    expect([fleet.status, participantOf(fleet, 1)]).toMatchObject(['bake', { state: 'canary', readerIds: [1] }]);
    fleet.do(reading(1, null, 1));
    expect(fleet.canaries).toEqual([2]);
  });

  it('goes with its session', () => {
    const fleet = new StagedFleet().join(1);
    fleet.do(revoke(1));
    expect(fleet.do(starting(CHANGE))).toMatchObject({ code: 'NO_INSTANCES' });
  });
});
