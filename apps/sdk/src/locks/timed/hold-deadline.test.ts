import { describe, expect, it, vi } from 'vitest';
import { leaseDeadlineMs } from '../../session/lease-deadline.js';
import { REQUEST_TIMEOUT_MS, track } from '../../test-support/client-world.js';
import { HOLD_TTL_MS, HoldWorld } from '../../test-support/hold-world.js';
import { refused } from '../../test-support/lease-world.js';

const TRUSTED_MS = leaseDeadlineMs(0, HOLD_TTL_MS);
const because = (reason: string) => ({ code: 'LOCK_NOT_HELD', details: { reason } });
const logged = (ttlMs = HOLD_TTL_MS) => ({ revision: 6, ttlMs, remainingMs: ttlMs });

/** A hold that was granted at the time 0, `ageMs` ago. */
async function held(ageMs = 1_000) {
  const world = new HoldWorld();
  const hold = await world.acquire();
  await world.pass(ageMs);
  const extend = async (ttlMs?: number) => {
    const outcome = track(hold.extend(ttlMs));
    await world.pass();
    return outcome;
  };
  const respond = (response: unknown) => world.requests.respond('leaseRetime', response);
  return {
    world,
    hold,
    extend,
    respond,
    requests: world.requests,
    endMs: () => world.clock.nowMs() + hold.remainingMs,
  };
}

describe('the signal of a timed hold', () => {
  it('aborts a margin before the TTL is over', async () => {
    const { world, hold } = await held(TRUSTED_MS - 1);
    const [{ signal }, ended] = [hold, vi.fn<(loss: Error | null) => void>()];
    hold.whenEnded(ended);
    expect([signal.aborted, hold.remainingMs, ended.mock.calls]).toEqual([false, 1, []]);
    await world.pass(1);
    expect([signal.reason, ended.mock.calls]).toMatchObject([because('expired'), [[signal.reason]]]);
    hold.whenEnded(ended);
    expect([ended.mock.calls.length, world.clock.armedTimerCount]).toEqual([2, 0]);
  });

  it.each(['freeze', 'suspend'] as const)('has aborted after a %s, although no timer has fired', async (pause) => {
    const { world, hold } = await held();
    world.clock.freeze(1);
    world.clock[pause](HOLD_TTL_MS);
    expect(hold.signal.reason).toMatchObject(because('expired'));
    expect(() => hold.assertHeld()).toThrow(hold.signal.reason);
  });

  it('aborts earlier by the length of a suspend', async () => {
    const { world, hold } = await held();
    const { signal } = hold;
    world.clock.suspend(5_000);
    hold.assertHeld();
    await world.pass(TRUSTED_MS - 6_000);
    expect(signal.aborted).toBe(true);
  });
});

describe('the end of a timed hold', () => {
  it('is the limit of a fenced transaction', async () => {
    const { world, hold } = await held();
    expect([hold.limitMs, hold.ended.aborted]).toEqual([TRUSTED_MS - 1_000, false]);
    await world.pass(TRUSTED_MS);
    expect([hold.limitMs, hold.ended.aborted]).toEqual([0, true]);
  });

  it('is found by the check after a function, although no timer has fired', async () => {
    const { world, hold } = await held();
    expect([hold.checkLoss(), hold.isExpired]).toEqual([null, false]);
    world.clock.freeze(HOLD_TTL_MS);
    expect([hold.checkLoss(), hold.isExpired]).toMatchObject([because('expired'), true]);
  });
});

describe('an extension', () => {
  it('counts from its last sending, and names the revision that it knows', async () => {
    const { world, requests, extend, respond, endMs } = await held();
    const [first, second] = [await extend(), await extend(20_000)];
    const { request, options } = requests.last('leaseRetime');
    expect(request).toStrictEqual({ op: 'leaseRetime', id: 'hold 1', unchangedSince: 5 });
    expect([options?.deadlineMs, options?.refresh?.(1_500)]).toEqual([1_000 + REQUEST_TIMEOUT_MS, request]);
    await world.pass(1_000);
    expect([requests.open, endMs()]).toEqual([['leaseRetime'], TRUSTED_MS]);
    await respond(logged());
    expect([first.state, second.state, endMs()]).toEqual(['resolved', 'pending', 1_500 + TRUSTED_MS]);
    expect(requests.last('leaseRetime').request).toMatchObject({ ttlMs: 20_000, unchangedSince: 6 });
  });

  it('that has ended leaves its place to the next, however many there are', async () => {
    const { world, hold } = await held();
    vi.spyOn(world.requests.port, 'call').mockResolvedValue(Object(logged()));
    const extensions = track(Promise.all(Array.from({ length: 1_100 }, () => hold.extend(undefined))));
    await world.pass();
    expect(extensions.state).toBe('resolved');
  });

  it('is repeated after that of another process', async () => {
    const { requests, extend, respond } = await held();
    const outcome = await extend();
    await respond(refused('REVISION_MISMATCH', { currentRevision: 8 }));
    expect(requests.last('leaseRetime').request).toMatchObject({ unchangedSince: 8 });
    await respond(refused('REVISION_MISMATCH'));
    expect(outcome.value).toMatchObject({ code: 'REVISION_MISMATCH' });
  });

  it.each([
    [1_000, leaseDeadlineMs(1_000, 1_000)],
    [20_000, TRUSTED_MS],
  ])('to %i ms that gets no response leaves the deadline at %i ms', async (ttlMs, expectedMs) => {
    const { world, hold, extend, respond } = await held();
    const [{ signal }, outcome] = [hold, await extend(ttlMs)];
    await respond(refused('UNAVAILABLE'));
    await world.pass(expectedMs - 1_001);
    expect([outcome.state, signal.aborted]).toEqual(['rejected', false]);
    await world.pass(1);
    expect(signal.aborted).toBe(true);
  });

  it('finds out that the hold is gone, and the next one asks no more', async () => {
    const { hold, requests, extend, respond } = await held();
    const outcomes = [await extend(), await extend()];
    await respond(refused('LEASE_NOT_FOUND'));
    expect([outcomes, requests.open]).toMatchObject([[{ value: because('ended') }, { value: because('ended') }], []]);
    expect([hold.remainingMs, hold.remainingAtEndMs]).toEqual([0, 0]);
  });

  it.each([
    ['expired', logged(), true],
    ['expired', refused('LEASE_NOT_FOUND'), false],
    ['ended', logged(), false],
  ])('does not revive a hold that has %s meanwhile (%#)', async (reason, response, isStillOnCluster) => {
    const { world, hold, extend, respond } = await held();
    const outcome = await extend();
    if (reason === 'ended') hold.gone();
    await world.pass(TRUSTED_MS - 1_000);
    await respond(response);
    expect([outcome.value, hold.isHeld(), world.clock.armedTimerCount]).toMatchObject([because(reason), false, 0]);
    expect(String(outcome.value).includes('resume(id)')).toBe(isStillOnCluster);
  });

  it('counts as made if its own release overtakes it, but not after that', async () => {
    const { hold, extend, respond } = await held();
    const before = await extend();
    void hold.release();
    const after = await extend();
    await respond(logged());
    expect([before.state, after.value]).toMatchObject(['resolved', because('released')]);
  });
});

describe('an extension during a takeover', () => {
  const unlogged = (kind: string, remainingMs: number, ttlMs = HOLD_TTL_MS) => ({
    ...logged(ttlMs),
    remainingMs,
    unlogged: kind,
  });

  it.each([
    [1_000, 9_500, 10_500, 250],
    [1_000, 8_500, 10_000, 250],
    [1_000, 9_000, 10_000, 250],
    [TRUSTED_MS - 401, 1, 10_000, 101],
  ])(
    'at %i ms, with %i ms left, only moves the deadline forward, and is repeated',
    async (ageMs, leftMs, untilMs, pauseMs) => {
      const { world, requests, extend, respond, endMs } = await held(ageMs);
      const outcome = await extend();
      await respond(unlogged('partial', leftMs));
      expect(endMs()).toBe(untilMs > HOLD_TTL_MS ? leaseDeadlineMs(ageMs, leftMs) : TRUSTED_MS);
      await world.pass(pauseMs - 1);
      expect(requests.open).toEqual([]);
      await world.pass(1);
      await respond(logged());
      expect([outcome.state, endMs()]).toEqual(['resolved', ageMs + pauseMs + TRUSTED_MS]);
    },
  );

  it('keeps the time of the grant if its TTL would be trusted for just as long', async () => {
    const { requests, extend, respond, endMs } = await held(990);
    await extend(9_000);
    requests.last('leaseRetime').options?.refresh?.(995);
    await respond(unlogged('partial', 9_000));
    expect(endMs()).toBe(TRUSTED_MS);
  });

  it('is complete if the node says so, even with less time', async () => {
    const { extend, respond, endMs } = await held();
    const outcome = await extend();
    await respond(unlogged('complete', 2_000, 2_000));
    expect([outcome.state, endMs()]).toEqual(['resolved', leaseDeadlineMs(1_000, 2_000)]);
  });

  it.each([
    [refused('UNAVAILABLE'), 'pending', 2_000],
    [logged(2_000), 'resolved', HOLD_TTL_MS],
  ])('trusts no more than a shorter TTL that may still arrive (%#)', async (shorter, state, trustedMs) => {
    const { world, extend, respond, endMs } = await held();
    await extend(2_000);
    await respond(shorter);
    await world.pass(100);
    const outcome = await extend(HOLD_TTL_MS);
    await respond(unlogged('complete', HOLD_TTL_MS));
    expect([outcome.state, endMs()]).toEqual([state, leaseDeadlineMs(1_100, trustedMs)]);
  });
});

describe('a release', () => {
  it('aborts the signal before it is sent, and is sent once', async () => {
    const { world, hold, requests } = await held();
    const seen: unknown[] = [];
    hold.whenEnded((loss) => seen.push(loss, hold.remainingAtEndMs));
    hold.signal.addEventListener('abort', () => seen.push(requests.open));
    const releases = [hold.release(), hold.release()];
    expect([seen, world.clock.armedTimerCount]).toEqual([[null, TRUSTED_MS - 1_000, []], 0]);
    expect(requests.sent).toMatchObject([{ request: { op: 'holdRelease', id: 'hold 1' } }]);
    await requests.respond('holdRelease');
    await Promise.all(releases);
    hold.end(new Error('later'));
    expect(() => hold.assertHeld()).toThrow(expect.objectContaining(because('released')));
  });

  it.each(['release', 'gone'] as const)('or an end elsewhere (%s) does not hide an expiry', async (method) => {
    const { world, hold, requests } = await held();
    world.clock.freeze(HOLD_TTL_MS);
    void hold[method]();
    expect([hold.signal.reason, requests.open.length]).toMatchObject([
      because('expired'),
      method === 'release' ? 1 : 0,
    ]);
  });

  it('that fails goes on in the background, and may be called again', async () => {
    const { hold, requests } = await held();
    const outcome = track(hold.release());
    await requests.respond('holdRelease', refused('UNAVAILABLE'));
    const background = { request: { id: 'hold 1' }, options: { deadlineMs: Infinity } };
    expect([outcome.state, requests.last('holdRelease')]).toMatchObject(['rejected', background]);
    void hold.release();
    expect(requests.open).toEqual(['holdRelease', 'holdRelease']);
  });
});
