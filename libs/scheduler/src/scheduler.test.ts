import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Scheduler, SHARE_MS, TURN_MS } from './scheduler.js';
import { atOnce, eachInSteps, oneStep, sortInSteps, WORK_PER_STEP, type Steps } from './steps/index.js';

const LANES = ['apply', 'clients', 'background'] as const;

function world() {
  let nowMs = 0;
  const deferred: (() => void)[] = [];
  const done: string[] = [];
  const scheduler = new Scheduler({ nowMs: () => nowMs, defer: (callback) => void deferred.push(callback) });
  function* job(name: string, stepCount: number, stepMs = SHARE_MS): Steps<string> {
    for (let step = 0; step < stepCount; step += 1) {
      if (step > 0) yield;
      nowMs += stepMs;
      done.push(name);
    }
    return name;
  }
  /** Ends the turn. Returns the names of the steps since the last call. */
  const turn = () => {
    for (const callback of deferred.splice(0)) callback();
    return done.splice(0).join('');
  };
  const turns = (count: number) => Array.from({ length: count }, turn);
  return { scheduler, job, turn, turns, done, now: () => nowMs, isIdle: () => deferred.length === 0 };
}

describe('the scheduler', () => {
  it('returns the result of a small job at once, and schedules nothing', () => {
    const { scheduler, job, isIdle } = world();
    expect([scheduler.run(job('a', 3, 1)), scheduler.share(job('b', 3, 1)), isIdle()]).toEqual(['a', 'b', true]);
  });

  it.for([
    ['run', ['aa', 'a', 'b', 'b']],
    ['share', ['aa', 'b', 'a', 'b']],
  ] as const)('resumes the jobs of `%s` as %j', async ([method, order]) => {
    const { scheduler, job, turns } = world();
    const [first, second] = [scheduler[method](job('a', 3)), scheduler[method](job('b', 2))];
    expect(turns(4)).toEqual(order);
    expect([await first, await second]).toEqual(['a', 'b']);
  });

  it('gives each lane one share, however many jobs it has', () => {
    const { scheduler, job, turns, done } = world();
    for (let client = 0; client < 50; client += 1) void scheduler.later(job('c', 9, SHARE_MS / 2), 'clients');
    void scheduler.later(job('a', 9, SHARE_MS / 2), 'apply');
    void scheduler.later(job('b', 9, SHARE_MS / 2), 'background');
    expect(done).toEqual([]);
    expect(turns(2)).toEqual(['aaccbb', 'aaccbb']);
  });

  it('runs one overlong step per turn, starts nothing after it, and starves no queue', () => {
    const { scheduler, job, turn, turns } = world();
    for (const lane of LANES) void scheduler.later(job(lane.charAt(0), 99, TURN_MS), lane);
    expect(turn()).toBe('a');
    void scheduler.run(job('r', 99, TURN_MS));
    scheduler.admit(0, () => atOnce(job('x', 1, TURN_MS)));
    expect(new Set(turns(9))).toEqual(new Set('abcrx'));
  });

  it('admits brief actions in order, ahead of a long job, and counts their estimates', () => {
    const { scheduler, job, turn, done } = world();
    void scheduler.run(job('r', 99));
    for (const name of 'xyz') scheduler.admit(0.5, () => done.push(name));
    expect(turn()).toBe('rxyzr');
    scheduler.admit(SHARE_MS, () => done.push('now'));
    scheduler.admit(0, () => done.push('later'));
    expect(done).toEqual(['now']);
  });

  it('counts nested work once', () => {
    const { scheduler, job } = world();
    expect(scheduler.timed(() => scheduler.run(job('a', SHARE_MS - 1, 1)))).toBe('a');
    expect(scheduler.isSpent).toBe(false);
    scheduler.charge(1);
    expect(scheduler.isSpent).toBe(true);
  });

  it('interrupts a long loop although the clock stands still', () => {
    const { scheduler, done } = world();
    void scheduler.run(eachInSteps('x'.repeat(100_000), (name) => done.push(name)));
    expect(done).toHaveLength(SHARE_MS * WORK_PER_STEP);
  });

  it('passes an error to the caller of its job only', async () => {
    const { scheduler, job, turn } = world();
    const failing = () => oneStep(() => JSON.parse('{'));
    expect(() => scheduler.run(failing())).toThrow(SyntaxError);
    const failed = scheduler.later(failing());
    void scheduler.later(job('a', 1));
    expect(turn()).toBe('a');
    await expect(failed).rejects.toThrow(SyntaxError);
  });

  it('calls `afterQueued` after the jobs of its turn, and before later ones', () => {
    const { scheduler, job, turn, turns, done } = world();
    scheduler.afterQueued(() => done.push('!'));
    void scheduler.run(job('a', 4));
    turn();
    void scheduler.run(job('b', 2));
    expect(turns(4).join('')).toBe('baa!b');
  });

  it('ends every job, and keeps each turn within the budget plus one step', async () => {
    const arrival = fc.tuple(fc.constantFrom('run', ...LANES), fc.integer({ min: 1, max: 9 }), fc.nat(TURN_MS + 9));
    await fc.assert(
      fc.property(fc.array(fc.array(arrival)), (arrivals) => {
        const { scheduler, job, turn, now, isIdle } = world();
        const longestMs = Math.max(0, ...arrivals.flat().map(([, , stepMs]) => stepMs));
        let stepsLeft = 0;
        for (let index = 0; index < arrivals.length || !isIdle(); index += 1) {
          const startMs = now();
          for (const [lane, stepCount, stepMs] of arrivals[index] ?? []) {
            const steps = job('s', stepCount, stepMs);
            stepsLeft += stepCount;
            void (lane === 'run' ? scheduler.run(steps) : scheduler.share(steps, lane));
          }
          stepsLeft -= turn().length;
          expect(now() - startMs).toBeLessThan(TURN_MS + longestMs);
        }
        expect(stepsLeft).toBe(0);
      }),
    );
  });
});

it('sorts a long list in steps, keeping the order of equal items', () => {
  const items = Array.from({ length: 20_000 }, (_, index) => ({ index, rank: (index * 7_919) % 101 }));
  const byRank = (one: { rank: number }, other: { rank: number }) => one.rank - other.rank;
  expect([...sortInSteps(items, byRank)].length).toBeGreaterThan(items.length / WORK_PER_STEP);
  expect(atOnce(sortInSteps(items, byRank))).toEqual(items.toSorted(byRank));
});

describe('an action that throws', () => {
  const fail = (): never => {
    throw new Error('a bug');
  };

  it.for([0, 5])('is reported once, and the work behind it goes on (cost %d ms)', (costMs) => {
    const { scheduler, job, turn, turns, done, isIdle } = world();
    scheduler.charge(SHARE_MS);
    scheduler.admit(costMs, fail);
    scheduler.admit(costMs, () => done.push('a'));
    void scheduler.later(job('b', 1));
    expect(turn).toThrow('a bug');
    expect([turns(3).join(''), isIdle()]).toEqual(['ab', true]);
    expect(scheduler.run(job('c', 1, 1))).toBe('c');
  });

  it('does not drop the other actions of `afterQueued`', () => {
    const { scheduler, turn, done } = world();
    scheduler.afterQueued(fail);
    scheduler.afterQueued(() => done.push('a'));
    expect(turn()).toBe('a');
    expect(turn).toThrow('a bug');
  });
});
