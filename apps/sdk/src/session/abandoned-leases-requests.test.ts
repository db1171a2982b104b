import { describe, expect, it } from 'vitest';
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { compare } from '../kv/comparison.js';
import { operation } from '../kv/operation.js';
import { refused, ScriptedRequests, SuspendableClock } from '../test-support/lease-world.js';
import { AbandonedLeases } from './abandoned-leases.js';
import type { KeptLease } from './kept-lease.js';

const ID = '0123456789abcdef';
const NO_DEADLINE = { deadlineMs: Infinity };
const DELAY_MS = 3_000;
const DELAYED_KEY = `locks/delayed/${ID}.c1`;
const DELAYED = { lease: ID, caller: 'c1', lockDelayMs: DELAY_MS };

const lost = (facts: Partial<KeptLease> = {}): KeptLease =>
  Object({ id: ID, earliestExpiryMs: -250, mayHaveLockDelay: true, ...facts });

function start() {
  const [clock, requests] = [new SuspendableClock(), new ScriptedRequests()];
  return { clock, requests, abandoned: new AbandonedLeases(requests.port, clock) };
}

describe('a lost lease', () => {
  it('is ended 250 ms after it could have expired, however long the request takes', async () => {
    const { clock, requests, abandoned } = start();
    abandoned.add(lost({ earliestExpiryMs: 1_000 }));
    await clock.advance(1_249);
    expect(requests.calls).toEqual([]);
    await clock.advance(1);
    expect(requests.calls).toEqual([[{ op: 'leaseAbandon', id: ID }, NO_DEADLINE]]);
  });

  it('is ended at once if that time has come', () => {
    const { requests, abandoned } = start();
    abandoned.add(lost());
    expect(requests.ops).toEqual(['leaseAbandon']);
  });

  it('is left to expire when the client closes first', async () => {
    const { clock, requests, abandoned } = start();
    abandoned.add(lost({ earliestExpiryMs: 1_000 }));
    abandoned.close();
    await clock.advance(2_000);
    expect(requests.calls).toEqual([]);
  });

  it.each([
    refused('UNAVAILABLE'),
    refused('INVALID_ARGUMENT', { field: 'id' }),
    Object.assign(new Error('other'), { field: 'op' }),
  ])('is not revoked after %s', async (failure) => {
    const { clock, requests, abandoned } = start();
    requests.script.leaseAbandon = () => Promise.reject(failure);
    abandoned.add(lost({ mayHaveLockDelay: false }));
    await clock.advance(DELAY_MS);
    expect(requests.ops).toEqual(['leaseAbandon']);
  });

  it('is remembered until 16 others were lost', () => {
    const { abandoned } = start();
    const ids = Array.from({ length: 17 }, (_, index) => `lease ${index}`);
    for (const id of ids) abandoned.add(lost({ id }));
    expect(ids.filter((id) => abandoned.has(id))).toEqual(ids.slice(1));
  });

  it.each([true, false])('sends a release under its own id only if it was lost early (%s)', (wasLostEarly) => {
    const { requests, abandoned } = start();
    const release = { op: 'release', space: 'locks', name: 'job', lease: ID } as const;
    abandoned.release(lost({ wasLostEarly }), release);
    expect(requests.calls).toEqual(wasLostEarly ? [[release, { session: ID }]] : []);
  });
});

describe('a lost lease on a node that can only revoke', () => {
  async function lose(keys: string[], delayed: object = { holders: [DELAYED] }, lease = lost()) {
    const world = start();
    const { script } = world.requests;
    script.leaseAbandon = () => Promise.reject(new InvalidArgumentError('unknown', { details: { field: 'op' } }));
    script.leaseInfo = () => ({ keys });
    script.lockInspect = (request) => (Object(request).name === 'delayed' ? delayed : { holders: [] });
    world.abandoned.add(lease);
    await world.clock.advance(0);
    return world;
  }

  it('is revoked without a question if it never had a lock delay', async () => {
    const { requests } = await lose([], {}, lost({ mayHaveLockDelay: false }));
    expect(requests.calls.slice(1)).toEqual([[{ op: 'leaseRevoke', id: ID }, NO_DEADLINE]]);
  });

  it('is revoked in one step if none of its keys is a lock with a delay', async () => {
    const { requests } = await lose(['plain', `elections/delayed/${ID}.c1`, `locks/delayed/${ID}`]);
    expect(requests.ops).toEqual(['leaseAbandon', 'leaseInfo', 'leaseRevoke']);
  });

  it.each([{ holders: [] }, { holders: [], more: false }])('is revoked at once if it only waits: %j', async (lock) => {
    expect((await lose([DELAYED_KEY], lock)).requests.ops.at(-1)).toBe('leaseRevoke');
  });

  it.each([false, true])('is revoked after the delay of its own hold, among other holders (%s)', async (more) => {
    const holders = [{ lease: ID, caller: 'c2' }, { lease: 'other', caller: 'c1' }, DELAYED];
    const { clock, requests } = await lose([DELAYED_KEY], { holders, more });
    await clock.advance(DELAY_MS - 1);
    expect(requests.ops).toEqual(['leaseAbandon', 'leaseInfo', 'lockInspect']);
    await clock.advance(1);
    expect(requests.ops.at(-1)).toBe('leaseRevoke');
  });

  it('is left to expire if its hold may be among those that are not listed', async () => {
    const { clock, requests } = await lose([DELAYED_KEY], { holders: [], more: true });
    await clock.advance(DELAY_MS);
    expect(requests.ops).not.toContain('leaseRevoke');
  });

  const release = (space: string, name: string, caller = {}) => ({ op: 'release', space, name, lease: ID, ...caller });
  const deletion = (key: string) => ({
    op: 'txn',
    compare: [compare(key).lease.equals(ID)],
    success: [operation.delete(key)],
    failure: [],
  });

  it.each<readonly [string, object]>([
    [`locks/a/b/${ID}.c22`, release('locks', 'a/b', { caller: 'c22' })],
    [`elections/boss/${ID}`, release('elections', 'boss')],
    ...['plain', `my/locks/a/${ID}`, `locks/a/${ID}/note`].map((key) => [key, deletion(key)] as const),
  ])('frees %s during a delay, if that is still its own', async (key, request) => {
    const { requests } = await lose([DELAYED_KEY, key]);
    expect(requests.calls.at(-1)).toStrictEqual([request, { session: ID }]);
  });
});
