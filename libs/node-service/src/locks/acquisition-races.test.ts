// What a request is told when the world changes between its steps.
import { errorBody, type AcquireRequest } from '@latchkey/contracts';
import { atOnce } from '@latchkey/scheduler';
import { leaseId, MAX_LEASES_FOR_HOLDS, type Need, type Outcome } from '@latchkey/state-machine';
import { describe, expect, it, vi } from 'vitest';
import { grant, put } from '../../../state-machine/src/test-support/commands.js';
import { NO_LEADER, OUTCOME_UNKNOWN } from '../leases/lessor/test-support/local-log.js';
import { TOO_MANY_HOLDS } from '../wire/wire-error.js';
import { codeOf, HOLDER, NAME, WAIT_MS, WAITER, world } from './test-support/lock-world.js';
import { Waiters } from './waiters.js';

const THIRD = leaseId('0000000000000003');
const HOLD = { ttlMs: 5_000, holdId: '00000000000000aa' };
const DENIED = errorBody('PERMISSION_DENIED', 'the role has changed');
const UNKNOWN = errorBody('OUTCOME_UNKNOWN', 'the leader changed');
const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
const isAbout = (name: string, need: Need): boolean => 'range' in need && need.range.start.startsWith(`locks/${name}/`);

/** The lock is held. */
function contended(options: Partial<AcquireRequest> = {}) {
  const there = world();
  there.log.apply([{ type: 'clusterUpdate', version: 9, quotaBytes: 0 }, grant(3)]);
  there.ask(HOLDER, options);
  return { ...there, isQueued: (): boolean => there.log.machine.queueEntry('locks', NAME, WAITER) !== null };
}

describe('a request that gives up', () => {
  it.each([
    ['CANCELLED', false],
    ['UNAVAILABLE', false],
    ['CANCELLED', true],
  ] as const)('as %s before it has a place leaves it, unless it stays queued (%s)', async (reason, stayQueued) => {
    const { clock, begin, isQueued } = contended();
    const { acquisition, answers, enter } = begin(WAITER, WAIT_MS, { stayQueued });
    acquisition.cancel(reason);
    acquisition.cancel('CANCELLED');
    for (const outcome of enter()) acquisition.entered(outcome);
    await clock.settle();
    expect([codeOf(answers), isQueued(), clock.armedTimerCount]).toEqual([[reason], stayQueued, 0]);
  });

  it.each([false, true])('says whether its place stays: %s', async (stayQueued) => {
    const { clock, ask, isQueued } = contended();
    const { answers } = ask(WAITER, { waitMs: WAIT_MS, stayQueued });
    await clock.advance(WAIT_MS);
    const message = expect.stringMatching(stayQueued ? /entry stays/ : /in time$/);
    expect([answers, isQueued()]).toMatchObject([[{ failed: { code: 'LOCK_WAIT_TIMEOUT', message } }], stayQueued]);
  });

  it('leaves once, whatever else happens meanwhile', async () => {
    const { clock, log, ask, rights, waiters } = contended();
    const { acquisition, answers } = ask(WAITER);
    const held = vi.spyOn(log, 'propose').mockReturnValue(new Promise(() => undefined));
    acquisition.cancel();
    acquisition.cancel();
    rights.denial = DENIED;
    atOnce(waiters.recheckAll());
    acquisition.fail(UNKNOWN);
    await clock.settle();
    expect([held.mock.calls.length, codeOf(answers)]).toEqual([1, ['OUTCOME_UNKNOWN']]);
  });

  it('starts only one series of attempts to leave', async () => {
    const { clock, log, begin } = contended();
    const { acquisition, answers, enter } = begin(WAITER);
    acquisition.cancel();
    log.failure = { error: NO_LEADER, isApplied: false };
    for (const outcome of enter()) acquisition.entered(outcome);
    await clock.settle();
    expect([codeOf(answers), log.proposed.length]).toEqual([['OUTCOME_UNKNOWN'], 1]);
  });

  it('times out before it has heard that the queue is gone', async () => {
    const { clock, log, ask, release, waiters } = contended();
    const { answers } = ask(WAITER, { waitMs: WAIT_MS, stayQueued: true, traceparent });
    vi.spyOn(waiters, 'applied').mockReturnValue();
    for (const lease of [WAITER, HOLDER]) release(lease);
    const queue = vi.spyOn(log.machine, 'queue');
    await clock.advance(WAIT_MS);
    expect([codeOf(answers), queue.mock.calls.map(([, name]) => name)]).toEqual([['LOCK_WAIT_TIMEOUT'], [NAME]]);
  });

  it('is told so if another request has removed its place first', async () => {
    const { clock, log, ask, leave } = contended();
    const { acquisition, answers } = ask(WAITER);
    const { propose } = log;
    log.propose = (commands) => (leave(WAITER), propose(commands));
    acquisition.cancel();
    await clock.settle();
    expect(codeOf(answers)).toEqual(['LOCK_NOT_HELD']);
  });

  it('gets one response if the lock is granted while it cannot leave', async () => {
    const { clock, log, ask, release } = contended();
    const { acquisition, answers } = ask(WAITER);
    log.failure = { error: NO_LEADER, isApplied: false };
    acquisition.cancel();
    release(HOLDER);
    await clock.advance(5_000);
    log.failure = null;
    await clock.advance(5_000);
    expect(codeOf(answers)).toEqual(['granted']);
  });

  it.each([
    ['has certainly not entered', errorBody('UNAVAILABLE', 'no leader'), false],
    ['stays queued', UNKNOWN, true],
  ])('leaves alone the place of its lease if it %s', async (_name, error, stayQueued) => {
    const { clock, begin, isQueued } = contended();
    const { acquisition, enter } = begin(WAITER, undefined, { stayQueued });
    enter();
    acquisition.cancel();
    acquisition.fail(error);
    await clock.settle();
    expect(isQueued()).toBe(true);
  });
});

describe('a request that has been answered or abandoned', () => {
  it('ignores what comes later', async () => {
    const { clock, log, begin, release, waiters } = contended();
    const { acquisition, answers, enter } = begin(WAITER);
    acquisition.abandon();
    for (const outcome of enter()) acquisition.entered(outcome);
    acquisition.cancel();
    release(HOLDER);
    acquisition.recheck();
    acquisition.fail(UNKNOWN);
    await clock.settle();
    expect([answers, waiters.size, log.proposed]).toEqual([[], 0, []]);
  });

  it('takes no other request out of the waiters, and leaves nothing to recheck', () => {
    const { ask, release, waiters } = contended();
    ask(WAITER);
    expect([codeOf(ask(THIRD, { waitMs: 0 }).answers), waiters.size]).toEqual([['LOCK_HELD'], 1]);
    release(HOLDER);
    expect([...waiters.recheckAll()]).toEqual([...new Waiters().recheckAll()]);
  });

  it('has no timer left', () => {
    const { clock, ask, release } = contended();
    ask(WAITER, { waitMs: WAIT_MS });
    release(HOLDER);
    expect(clock.armedTimerCount).toBe(0);
  });
});

describe('a caller that loses a permission', () => {
  it.each([false, true])('leaves the queue, also if it would stay queued: %s', async (stayQueued) => {
    const { clock, ask, rights, waiters, isQueued } = contended();
    const { answers } = ask(WAITER, { stayQueued });
    rights.denial = DENIED;
    atOnce(waiters.recheckAll());
    await clock.settle();
    expect([answers, isQueued()]).toEqual([[{ failed: DENIED }], false]);
  });

  it('learns nothing of a holder that it may not read', () => {
    const { ask, rights } = contended();
    rights.may = (need) => !isAbout(NAME, need);
    expect(codeOf(ask(WAITER, { waitMs: 0 }).answers)).toEqual(['PERMISSION_DENIED']);
  });

  it('sees only its own locks in the cycle of a deadlock', () => {
    const { begin, rights, log } = contended();
    rights.may = (need) => !isAbout('secret', need);
    const { acquisition, answers } = begin(WAITER);
    acquisition.entered({ type: 'deadlock', revision: log.machine.revision, cycle: ['a', 'secret', 'b'] });
    const message = expect.stringContaining('cycle "b" -> "a" -> "(hidden)" -> "b";');
    expect(answers).toMatchObject([
      { failed: { code: 'DEADLOCK', message, details: { cycle: ['a', '(hidden)', 'b'] } } },
    ]);
  });
});

describe('a request with an idempotency key', () => {
  /** The first attempt has lost its client. `repeat` gets that attempt's outcome. */
  function attempted(waitMs?: number, options?: Partial<AcquireRequest>) {
    const there = contended();
    const [outcome = expect.fail('no outcome')] = there.begin(WAITER, waitMs, options).enter();
    const repeat = async (before?: (begun: ReturnType<typeof there.begin>) => void) => {
      const begun = there.begin(WAITER, waitMs, options);
      before?.(begun);
      begun.acquisition.enteredWithKey(outcome, begun.command);
      await there.clock.settle();
      return [codeOf(begun.answers).join(), there.log.proposed.length];
    };
    return { ...there, repeat };
  }

  it.each([{}, { caller: 'c' }])('waits on at the place of its first attempt: %j', async (options) => {
    expect(await attempted(undefined, options).repeat()).toEqual(['', 0]);
  });

  it('does not take a bug in its second attempt for a refusal', async () => {
    const { log, begin } = contended();
    const { acquisition, command } = begin(WAITER);
    vi.spyOn(log, 'propose').mockRejectedValue(new Error('a bug'));
    // Its only caller leaves the rejection to the process.
    await expect(acquisition['enterAnew'](command)).rejects.toThrow('a bug');
  });

  it('enters again if that place was given up, unless it is cancelled', async () => {
    const { leave, release, repeat } = attempted();
    leave(WAITER);
    release(HOLDER);
    expect(await repeat(({ acquisition }) => acquisition.cancel())).toEqual(['LOCK_NOT_HELD', 0]);
    expect(await repeat()).toEqual(['granted', 1]);
  });

  it('does not get the lock a second time', async () => {
    const { release, repeat } = attempted();
    release(HOLDER);
    expect(await repeat()).toEqual(['granted', 0]);
    release(WAITER);
    expect(await repeat()).toEqual(['LOCK_NOT_HELD', 0]);
  });

  it('does not get a lock a second time that was free', async () => {
    const { clock, log, begin, release } = world();
    const { acquisition, answers, enter, command } = begin(WAITER);
    const outcomes = enter();
    release(WAITER);
    for (const outcome of outcomes) acquisition.enteredWithKey(outcome, command);
    await clock.settle();
    expect([codeOf(answers), log.proposed]).toEqual([['LOCK_NOT_HELD'], []]);
  });

  it('tries again after a refusal only if something has changed since', async () => {
    const { log, release, repeat } = attempted(0);
    expect(await repeat()).toEqual(['LOCK_HELD', 0]);
    release(HOLDER);
    log.failure = { error: OUTCOME_UNKNOWN, isApplied: false };
    expect(await repeat()).toEqual(['OUTCOME_UNKNOWN', 1]);
    log.failure = null;
    expect(await repeat()).toEqual(['granted', 2]);
  });
});

describe('a grant', () => {
  it('waits for the time that the lease has left, and keeps the token and revision of its moment', async () => {
    const { clock, log, parts, ask, release } = contended();
    parts.remainingMs = () => new Promise((resolve) => void clock.setTimer(10, () => resolve(555)));
    const { answers } = ask(WAITER);
    const fencingToken = log.machine.revision;
    release(HOLDER);
    log.apply([put('later', '1')]);
    await clock.advance(10);
    expect(answers).toEqual([{ granted: { revision: fencingToken + 1, fencingToken, remainingMs: 555 } }]);
  });

  it('of a timed hold names the hold, whose time the client counts', () => {
    const { answers } = contended().ask(WAITER, { ...HOLD, name: 'free' });
    expect(answers).toMatchObject([{ granted: { holdId: HOLD.holdId, remainingMs: 0 } }]);
  });

  it('goes to the caller whose turn it is, among those of one lease', () => {
    const { log, ask, waiters } = contended({ caller: 'a' });
    const [second, third] = ['b', 'c'].map((caller) => ask(HOLDER, { caller }).answers);
    log.apply([{ type: 'lockLeave', name: NAME, leaseId: HOLDER, caller: 'a', onlyIfWaiting: false }]);
    expect([second, third].map((answers = []) => codeOf(answers))).toEqual([['granted'], []]);
    expect(waiters.size).toBe(1);
  });

  it('goes to every request that waits at the place', () => {
    const { ask, release, waiters } = contended();
    const requests = [ask(WAITER), ask(WAITER), ask(WAITER), ask(THIRD)];
    for (let count = 0; count < 2; count += 1) requests[0]?.acquisition.abandon();
    expect(waiters.size).toBe(3);
    release(HOLDER);
    expect([requests.map(({ answers }) => codeOf(answers).join()), waiters.size]).toEqual([
      ['', 'granted', 'granted', ''],
      1,
    ]);
  });

  it('does not come once the key of the place has lost its lease', () => {
    const { log, ask } = contended();
    const { answers } = ask(WAITER);
    log.apply([put(log.machine.queueEntry('locks', NAME, WAITER)?.record.key ?? '', '')]);
    expect(codeOf(answers)).toEqual(['LOCK_NOT_HELD']);
  });
});

describe('a refusal', () => {
  it.each([
    [WAITER, 'lease'],
    [HOLDER, 'caller'],
  ])('tells %s that another %s holds the lock', (lease, other) => {
    const { answers } = contended({ caller: 'a' }).ask(lease, { caller: 'b', waitMs: 0 });
    expect(answers).toMatchObject([{ failed: { message: `the lock is held by another ${other}` } }]);
  });

  it('names the permits of a semaphore in use', () => {
    const { answers } = contended({ mode: 'semaphore', permits: 2 }).ask(WAITER, { mode: 'semaphore', permits: 3 });
    expect(answers).toMatchObject([{ failed: { code: 'PERMITS_MISMATCH', details: { permits: 2, requested: 3 } } }]);
  });

  it.each([
    ['TOO_MANY', HOLD, MAX_LEASES_FOR_HOLDS, true],
    ['TOO_MANY', HOLD, MAX_LEASES_FOR_HOLDS - 1, false],
    ['TOO_MANY', {}, MAX_LEASES_FOR_HOLDS, false],
    ['LEASE_NOT_FOUND', HOLD, MAX_LEASES_FOR_HOLDS, false],
  ] as const)('as %s of %j among %i leases blames the limit of holds: %s', (code, options, leaseCount, isBlamed) => {
    const { log, begin } = world();
    vi.spyOn(log.machine, 'leaseCount', 'get').mockReturnValue(leaseCount);
    const { acquisition, answers } = begin(WAITER, undefined, options);
    acquisition.entered({ type: 'refused', code, revisionDetail: null });
    expect(answers).toMatchObject([{ failed: { code } }]);
    expect(answers.some((answer) => 'failed' in answer && answer.failed === TOO_MANY_HOLDS)).toBe(isBlamed);
  });

  it('is no grant if the session recalls the outcome of another kind of request', () => {
    const { acquisition, answers } = contended().begin(HOLDER);
    acquisition.entered({ type: 'put', revision: 1, previous: null } as Outcome);
    expect(codeOf(answers)).toEqual(['INTERNAL']);
  });
});

describe('whom a request has waited for', () => {
  const waitedFor = [expect.objectContaining({ lease: HOLDER })];
  const holder = expect.objectContaining({ lease: HOLDER });

  it.each([
    ['LOCK_WAIT_TIMEOUT', {}, { holder }],
    ['LOCK_WAIT_TIMEOUT', { name: 'free', otherNames: [NAME] }, { holder }],
    ['LOCK_WAIT_TIMEOUT', { traceparent }, { holder, waitedFor }],
    ['CANCELLED', { traceparent }, { waitedFor }],
    ['UNAVAILABLE', { traceparent }, {}],
  ] as const)('is in the details of %s with %j', async (reason, options, details) => {
    const { clock, ask } = contended();
    const { acquisition, answers } = ask(WAITER, { waitMs: WAIT_MS, ...options });
    if (reason !== 'LOCK_WAIT_TIMEOUT') acquisition.cancel(reason);
    await clock.advance(WAIT_MS);
    expect(answers).toEqual([{ failed: expect.objectContaining({ code: reason, details }) }]);
  });

  it('is a former holder if the lock is kept free for a request in front', async () => {
    const { clock, ask, release } = contended();
    ask(HOLDER, { name: 'other' });
    ask(THIRD, { otherNames: ['other'] });
    const { answers } = ask(WAITER, { waitMs: WAIT_MS, traceparent });
    release(HOLDER);
    await clock.advance(WAIT_MS);
    expect(answers).toEqual([{ failed: expect.objectContaining({ details: { waitedFor } }) }]);
  });

  it('is no reader beside which it holds the lock', () => {
    const { answers } = contended({ mode: 'shared' }).ask(WAITER, { mode: 'shared', traceparent });
    expect(answers).toEqual([{ granted: expect.not.objectContaining({ waitedFor }) }]);
  });

  it.each([{}, { traceparent }])('is in a refusal and a grant only if it is traced: %j', (options) => {
    const { ask, release } = contended();
    const [refused, waiting] = [ask(WAITER, { ...options, waitMs: 0 }), ask(WAITER, options)];
    release(HOLDER);
    const answers = [refused, waiting, ask(WAITER, { ...options, name: 'free', mode: 'shared' })].flatMap(
      (each) => each.answers,
    );
    const expected = 'traceparent' in options ? waitedFor : undefined;
    const shown = answers.map(
      (answer) => Object('failed' in answer ? answer.failed.details : answer.granted).waitedFor,
    );
    expect(shown).toEqual([expected, expected, undefined]);
  });
});

it.each<[string, boolean, Partial<AcquireRequest>]>([
  ['waits for ever', true, {}],
  ['waits long enough', true, { waitMs: 100 }],
  ['waits briefly', false, { waitMs: 99 }],
  ['may share the lock', false, { mode: 'shared' }],
  ['asks for a free lock', false, { name: 'free' }],
  ['holds the lock', false, { lease: HOLDER }],
])('the entry of a request that %s may be held back: %s', (_name, mustQueue, options) => {
  expect(contended().begin(WAITER, undefined, options).acquisition.mustQueue).toBe(mustQueue);
});
