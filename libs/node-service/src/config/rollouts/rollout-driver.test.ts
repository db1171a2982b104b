import type { Command, LeaseId } from '@latchkey/state-machine';
import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { lease, revoke } from '../../../../state-machine/src/test-support/commands.js';
import { joining, reading, starting } from '../../../../state-machine/src/test-support/fleet.js';
import { CHANGE, checking, StagedFleet } from '../../../../state-machine/src/test-support/staged-fleet.js';
import { NO_LEADER } from '../../leases/lessor/test-support/local-log.js';
import { RolloutDriver } from './rollout-driver.js';

/** Those of `starting`. */
const [BAKE_MS, TIMEOUT_MS] = [1_000, 5_000];

/** A leader whose roll-out has passed so many phases. Instance 1 is the first canary. */
function leading(phaseCount: number, start: Command = starting(CHANGE, [1])) {
  const [clock, fleet] = [new VirtualClock(), new StagedFleet().join(2)];
  /** When an instance last gave each sign of life. */
  const [renewals, responses] = [new Map<LeaseId, number>(), new Map<LeaseId, number>()];
  const hasRespondedSince = vi.fn((leaseId: LeaseId, atMs: number) => (responses.get(leaseId) ?? -1) >= atMs);
  const objectionTo = vi.fn((): string | undefined => undefined);
  const areExpected = vi.fn(() => false);
  const run = (...commands: Command[]): void => {
    fleet.run(...commands);
    driver.applied();
  };
  const propose = vi.fn(async (command: Command) => run(command));
  const driver = new RolloutDriver({
    clock,
    reader: fleet.state,
    lessor: { isRenewedSince: (leaseId, atMs) => (renewals.get(leaseId) ?? -1) >= atMs },
    rollCall: { hasRespondedSince },
    returning: { areExpected },
    objectionTo,
    propose,
  });
  // No time is zero, which would hide a wrong sign.
  clock.freeze(1_000_000);
  driver.start(fleet.term);
  fleet.do(start);
  fleet.pass(phaseCount);
  driver.applied();
  const startMs = clock.nowMs();
  const healthy = (number = 1): void => driver.healthy(fleet.rollout?.id ?? 0, lease(number));
  /** Lets time pass until so long after the start, and gives the status. `each` is called before every tick. */
  const at = async (ms: number, each?: () => void): Promise<string | undefined> => {
    await clock.settle();
    while (clock.nowMs() < startMs + ms) {
      await clock.advance(Math.min(100, startMs + ms - clock.nowMs()));
      each?.();
    }
    await clock.settle();
    return fleet.status;
  };
  const fakes = { propose, objectionTo, hasRespondedSince, areExpected };
  return { clock, fleet, driver, run, ...fakes, renewals, responses, healthy, at };
}

describe('a check or a stage', () => {
  it('ends as soon as all have answered, by one proposal outside the apply', async () => {
    const { fleet, run, propose, at } = leading(0);
    run(fleet.reporting(1, 'accepted'));
    expect(await at(0)).toBe('check');
    run(fleet.reporting(2, 'accepted'));
    run(reading(2));
    expect(propose).not.toHaveBeenCalled();
    expect([await at(0), propose.mock.calls.length]).toEqual(['stage', 1]);
    run(fleet.reporting(1, 'applied'));
    expect([await at(0), fleet.rollout?.step]).toEqual(['bake', 2]);
  });

  it.each(['check', 'stage'])('aborts a %s when an instance has been silent for the timeout', async (phase) => {
    const { fleet, healthy, at } = leading(phase === 'check' ? 0 : 1);
    expect([await at(TIMEOUT_MS - 1, healthy), await at(TIMEOUT_MS)]).toEqual([phase, 'silent']);
    expect(fleet.rollout?.abort?.instance?.leaseId).toBe(lease(1));
  });

  it('starts its time again when the node leads anew', async () => {
    const { fleet, driver, at } = leading(0);
    await at(1_000);
    driver.start(fleet.term);
    expect([await at(TIMEOUT_MS + 999), await at(TIMEOUT_MS + 1_000)]).toEqual(['check', 'silent']);
  });

  it('stays open until the timeout for instances that are expected back, unless it is a stage', async () => {
    const { fleet, run, areExpected, at } = leading(0);
    areExpected.mockReturnValue(true);
    run(fleet.reporting(1, 'accepted'), fleet.reporting(2, 'accepted'));
    expect([await at(TIMEOUT_MS - 1), await at(TIMEOUT_MS)]).toEqual(['check', 'stage']);
    run(fleet.reporting(1, 'applied'));
    expect(await at(TIMEOUT_MS)).toBe('bake');
  });

  it('does not wait for instances that are expected back if it is only a plan', async () => {
    const { fleet, run, areExpected, propose, at } = leading(0, checking({ isPlan: true }));
    areExpected.mockReturnValue(true);
    run(fleet.reporting(1, 'accepted'), fleet.reporting(2, 'accepted'));
    await at(0);
    expect(propose).toHaveBeenCalledOnce();
  });

  it('waits for the timeout for a canary to be replaced', async () => {
    const { fleet, run, at } = leading(2, starting(CHANGE, [2]));
    run(revoke(2));
    expect([await at(TIMEOUT_MS - 1), fleet.rollout?.vacancies.length]).toEqual(['stage', 1]);
    expect(await at(TIMEOUT_MS)).toBe('bake');
  });
});

describe('a bake', () => {
  it('ends only once every canary has reported after its time', async () => {
    const { fleet, healthy, at } = leading(2, starting(CHANGE, [2]));
    await at(BAKE_MS - 1, () => [1, 2].forEach((number) => healthy(number)));
    await at(BAKE_MS);
    healthy(2);
    expect([await at(2 * BAKE_MS), fleet.stored]).toEqual(['bake', '']);
    healthy(1);
    expect([await at(2 * BAKE_MS + 100), fleet.stored]).toEqual(['promoted', '5,1']);
  });

  it('aborts when the last report of a canary is as old as the timeout', async () => {
    const { driver, healthy, at } = leading(2);
    await at(500);
    healthy();
    const others = (): void => {
      for (const number of [2, 9]) healthy(number);
      driver.healthy(9, lease(1));
    };
    expect([await at(499 + TIMEOUT_MS, others), await at(500 + TIMEOUT_MS)]).toEqual(['bake', 'silent']);
  });

  it('takes its whole time again under a new leader', async () => {
    const { clock, fleet, driver, healthy, at } = leading(2);
    await at(900, healthy);
    driver.stop();
    healthy();
    driver.applied();
    expect(clock.armedTimerCount).toBe(0);
    driver.start((fleet.term += 1));
    expect([await at(900), fleet.rollout?.step]).toEqual(['bake', 3]);
    expect([await at(900 + BAKE_MS, healthy), await at(1_000 + BAKE_MS)]).toEqual(['bake', 'promoted']);
  });
});

describe('an instance that starts during a roll-out', () => {
  it('holds a check up for at most two minutes, without a proposal until then', async () => {
    const { fleet, run, propose, at } = leading(0);
    run(...joining(3), fleet.reporting(1, 'accepted'), fleet.reporting(2, 'accepted'));
    expect([await at(119_999), propose.mock.calls.length, await at(120_000)]).toEqual(['check', 0, 'silent']);
  });

  it('is not called upon before the bake once it has accepted', async () => {
    const { fleet, run, hasRespondedSince, at } = leading(1);
    run(...joining(3), fleet.reporting(3, 'accepted'));
    await at(4_000);
    expect(hasRespondedSince).not.toHaveBeenCalled();
  });

  it.each([0, 2])('has the timeout from when it was asked, after %i phases', async (phaseCount) => {
    const { clock, fleet, run, renewals, healthy, at } = leading(phaseCount);
    run(fleet.reporting(1, 'accepted'));
    await at(450, healthy);
    run(...joining(3), fleet.reporting(2, 'accepted'));
    const alive = (): void => void (healthy(), renewals.set(lease(3), clock.nowMs() + 100));
    await at(500, alive);
    expect([await at(499 + TIMEOUT_MS, alive), await at(500 + TIMEOUT_MS)]).toEqual([
      phaseCount === 0 ? 'check' : 'bake',
      'silent',
    ]);
    expect(fleet.rollout?.abort?.instance?.leaseId).toBe(lease(3));
  });

  it.each([
    ['a renewal', 'renewals', 8_000],
    ['a response', 'responses', 8_000],
    ['two minutes', null, BAKE_MS + 120_000],
  ] as const)('may have exited, so it counts as silent only after %s', async (_name, sign, endMs) => {
    const leader = leading(2);
    const { clock, run, healthy, at } = leader;
    run(...joining(3));
    await at(TIMEOUT_MS, healthy);
    for (const each of [leader.renewals, leader.responses]) each.set(lease(3), clock.nowMs());
    expect(await at(endMs - 1, healthy)).toBe('bake');
    if (sign !== null) leader[sign].set(lease(3), clock.nowMs());
    expect(await at(endMs)).toBe('silent');
  });

  it.each([
    ['renewals', 0, BAKE_MS],
    ['responses', 0, 100 + 3_300],
    ['renewals', 2_000, 2_100],
  ] as const)(
    'holds the bake up until one of its %s shows that it still runs, after it accepted at %i ms',
    async (sign, acceptedAtMs, signAtMs) => {
      const leader = leading(2);
      const { clock, fleet, run, healthy, at } = leader;
      const startMs = clock.nowMs();
      run(...joining(3));
      await at(acceptedAtMs, healthy);
      run(fleet.reporting(3, 'accepted'));
      leader[sign].set(lease(3), startMs + signAtMs - 1);
      expect(await at(4_000, healthy)).toBe('bake');
      leader[sign].set(lease(3), startMs + signAtMs);
      expect(await at(4_100)).toBe('promoted');
    },
  );
});

it('gives an instance the whole timeout for each reader that it opens during a bake', async () => {
  const start = starting(CHANGE, [1]);
  const { fleet, run, driver, healthy, at } = leading(0, { ...start, plan: { ...start.plan, bakeMs: 60_000 } });
  fleet.do(fleet.answering(2, 'accepted'));
  fleet.pass(2);
  driver.applied();
  run(reading(2, {}, 1));
  await at(3_000, healthy);
  run(fleet.answering(2, 'accepted', [0, 1]));
  await at(4_000, healthy);
  run(reading(2, {}, 2));
  expect([await at(4_000 + TIMEOUT_MS, healthy), await at(4_100 + TIMEOUT_MS)]).toEqual(['bake', 'silent']);
});

describe('the leader', () => {
  it('aborts at once for an objection, also for one that comes just before the promotion', async () => {
    const early = leading(2);
    early.objectionTo.mockReturnValue('it hides an edit');
    early.driver.applied();
    await early.at(0);
    expect(early.fleet.rollout?.abort).toMatchObject({ cause: 'operator', detail: 'it hides an edit' });
    const { fleet, run, objectionTo, at } = leading(0, starting(CHANGE));
    run(fleet.reporting(1, 'accepted'), fleet.reporting(2, 'accepted'));
    objectionTo.mockReturnValue('it hides an edit');
    expect([await at(0), fleet.stored]).toEqual(['operator', '']);
  });

  it('proposes again at the next tick after a failure, and hides no bug', async () => {
    const { fleet, driver, run, propose, at } = leading(1);
    propose.mockRejectedValueOnce(NO_LEADER);
    run(fleet.reporting(1, 'applied'));
    expect([await at(99), await at(100)]).toEqual(['stage', 'bake']);
    propose.mockRejectedValueOnce(new Error('a bug'));
    // Its only caller leaves the rejection to the process.
    await expect(driver['propose'](Object(), fleet.advancing())).rejects.toThrow('a bug');
  });

  it('takes over a stage where it is', async () => {
    const { fleet, driver, at } = leading(1);
    fleet.do(fleet.reporting(1, 'applied'));
    driver.start((fleet.term += 1));
    expect(await at(0)).toBe('bake');
  });

  it('keeps nothing of a roll-out that has ended', async () => {
    const { clock, fleet, driver, run, at } = leading(2);
    run(fleet.ending(false));
    await at(100);
    expect([clock.armedTimerCount, driver['phases'].size]).toEqual([0, 0]);
  });
});
