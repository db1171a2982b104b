import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { RevisionMismatchError } from '../../errors/latchkey-error.js';
import type { RequestPort } from '../../requests/request-port.js';
import { leaseDeadlineMs } from '../../session/lease-deadline.js';
import { HoldRequests } from './hold-requests.js';
import { HoldState, type HoldParts } from './hold-state.js';

const TTL_MS = 10_000;
const SHORT_MS = 1_000;

/** A hold at revision 2, whose real requests get their responses from `call`. */
function holdOn(call: () => Promise<object>, clock: VirtualClock): HoldState {
  // `call` is typed by operation, which scripted responses cannot follow.
  const requests = new HoldRequests({ call, requestTimeoutMs: 500 } as unknown as RequestPort, clock);
  return new HoldState(
    { clock, requests, suspends: { since: () => null }, ended: () => undefined },
    { id: 'h', name: 'cart', fencingToken: 2 },
    { revision: 2, sentAtMs: clock.nowMs(), remainingMs: TTL_MS },
  );
}

it('waits for a logged extension while an earlier one with a shorter TTL could still arrive', async () => {
  const clock = new VirtualClock();
  const time = () => ({ id: 'h', revision: 2, sentAtMs: clock.nowMs(), ttlMs: TTL_MS, remainingMs: TTL_MS });
  const extend = vi.fn<HoldParts['requests']['extend']>(async () => ({ ...time(), unlogged: 'complete' }));
  const requests = { extend, read: async () => null, release: async () => undefined };
  const parts = { clock, requests, suspends: { since: () => null }, ended: () => undefined };
  const hold = new HoldState(parts, { id: 'h', name: 'cart', fencingToken: 2 }, time());
  await hold.extend(TTL_MS);
  extend.mockRejectedValueOnce(new Error('no response'));
  await expect(hold.extend(SHORT_MS)).rejects.toThrow('no response');

  const extended = hold.extend(TTL_MS).then(() => hold.remainingMs);
  for (let elapsedMs = 0; elapsedMs < 3 * SHORT_MS; elapsedMs += 100) await clock.advance(100);
  hold.assertHeld();
  expect(hold.remainingMs).toBeLessThan(SHORT_MS);
  extend.mockImplementation(async () => time());
  await clock.advance(SHORT_MS);
  expect(await extended).toBeGreaterThan(TTL_MS - 2 * SHORT_MS);
});

// After a mismatch, an extension is sent again for the newer revision, so news of that revision does not settle it.
it('still expects an unanswered shorter TTL after news of an extension elsewhere', async () => {
  const clock = new VirtualClock();
  const time = () => ({ id: 'h', revision: 2, sentAtMs: clock.nowMs(), ttlMs: TTL_MS, remainingMs: TTL_MS });
  const extend = vi.fn<HoldParts['requests']['extend']>(async () => ({ ...time(), unlogged: 'complete' }));
  const requests = { extend, read: () => Promise.reject(new Error('no leader')), release: async () => undefined };
  const parts = { clock, requests, suspends: { since: () => null }, ended: () => undefined };
  const hold = new HoldState(parts, { id: 'h', name: 'cart', fencingToken: 2 }, time());
  extend.mockRejectedValueOnce(new Error('no response'));
  await expect(hold.extend(SHORT_MS)).rejects.toThrow('no response');
  await hold.extendedAt(3);

  void hold.extend(TTL_MS);
  await clock.advance(100);
  hold.assertHeld();
  expect(hold.remainingMs).toBeLessThan(SHORT_MS);
});

it('counts a suspend since the last response against the hold', () => {
  const clock = new VirtualClock();
  const sentAtMs = clock.nowMs();
  let gapMs = SHORT_MS;
  const suspends = { since: (sinceMs: number) => (sinceMs <= sentAtMs ? { atMs: sentAtMs + 1, gapMs } : null) };
  const requests = {
    extend: vi.fn<HoldParts['requests']['extend']>(),
    read: async () => null,
    release: async () => undefined,
  };
  const time = { id: 'h', revision: 2, sentAtMs, ttlMs: TTL_MS, remainingMs: TTL_MS };
  const hold = new HoldState(
    { clock, requests, suspends, ended: () => undefined },
    { id: 'h', name: 'cart', fencingToken: 2 },
    time,
  );
  hold.assertHeld();
  expect(hold.remainingMs).toBeLessThan(TTL_MS - SHORT_MS);
  gapMs = TTL_MS;
  expect(() => hold.assertHeld()).toThrow('its time is up');
});

it.each([
  [3, SHORT_MS],
  [4, TTL_MS],
])('after a shorter TTL went unanswered for revision 3, counts on a read at %i for %i ms', async (revision, ms) => {
  const clock = new VirtualClock();
  const call = vi.fn<() => Promise<object>>();
  call.mockRejectedValueOnce(new RevisionMismatchError('extended elsewhere', { details: { currentRevision: 3 } }));
  call.mockRejectedValueOnce(new Error('no response'));
  call.mockResolvedValueOnce({ revision, remainingMs: TTL_MS });
  const hold = holdOn(call, clock);
  await expect(hold.extend(SHORT_MS)).rejects.toThrow('no response');
  await hold.extendedAt(revision);
  expect(hold.remainingMs).toBe(leaseDeadlineMs(0, ms));
});

it.each([
  [3, SHORT_MS],
  [4, TTL_MS],
])('after a short and a long TTL went unanswered, the long for revision %i, counts on %i ms', async (revision, ms) => {
  const clock = new VirtualClock();
  const call = vi.fn<() => Promise<object>>();
  for (const currentRevision of [3, revision]) {
    call.mockRejectedValueOnce(new RevisionMismatchError('extended elsewhere', { details: { currentRevision } }));
    call.mockRejectedValueOnce(new Error('no response'));
  }
  call.mockResolvedValueOnce({ revision, remainingMs: TTL_MS });
  const hold = holdOn(call, clock);
  for (const ttlMs of [SHORT_MS, TTL_MS]) await expect(hold.extend(ttlMs)).rejects.toThrow('no response');
  await hold.extendedAt(revision);
  expect(hold.remainingMs).toBe(leaseDeadlineMs(0, ms));
});
