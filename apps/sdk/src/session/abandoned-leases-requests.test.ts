import { describe, expect, it } from 'vitest';
import { refused, ScriptedRequests, SuspendableClock } from '../test-support/lease-world.js';
import { AbandonedLeases } from './abandoned-leases.js';
import type { KeptLease } from './kept-lease.js';

const ID = '0123456789abcdef';
const NO_DEADLINE = { deadlineMs: Infinity };
const DELAY_MS = 3_000;

const lost = (facts: Partial<KeptLease> = {}): KeptLease => Object({ id: ID, earliestExpiryMs: -250, ...facts });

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

  it('is left to expire if the cluster refuses to end it', async () => {
    const { clock, requests, abandoned } = start();
    requests.script.leaseAbandon = () => Promise.reject(refused('UNAVAILABLE'));
    abandoned.add(lost());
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
