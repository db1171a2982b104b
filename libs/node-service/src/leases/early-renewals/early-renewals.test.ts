import { setImmediate } from 'node:timers/promises';
import { logIndex, term } from '@latchkey/raft';
import { envelopeOfStoppedNode } from '@latchkey/replica';
import { CURRENT_BEHAVIOUR, encodeCommandBatch, leaseId } from '@latchkey/state-machine';
import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { EarlyRenewals } from './early-renewals.js';
import { LoadGate } from './load-gate.js';
import { BURST, MAX_TAIL_BYTES, MAX_TAIL_REVISIONS, ShortTail } from './short-tail.js';

const ID = leaseId('0000000000000001');

async function begun(readMs = 0) {
  const clock = new VirtualClock();
  const commands = [{ type: 'leaseGrant', leaseId: ID, ttlMs: 2_000 }] as const;
  const data = envelopeOfStoppedNode(
    encodeCommandBatch({ origin: { type: 'none' }, commands }, CURRENT_BEHAVIOUR),
    1,
    0,
  );
  const rounds: { resolve(): void; reject(error: Error): void }[] = [];
  const early = new EarlyRenewals(clock, { info: vi.fn<() => void>(), warn: vi.fn<() => void>() });
  await early.begin({
    read: async () => {
      clock.freeze(readMs);
      return { rows: [], tail: [{ type: 'command', index: logIndex(1), term: term(1), data }] };
    },
    readCurrentVersions: async () => [],
    confirmClaim: () => new Promise((resolve, reject) => void rounds.push({ resolve, reject })),
    close: () => undefined,
  });
  return { early, clock, rounds, renew: (isAllowed = true) => early.renew({ id: ID }, () => isAllowed) };
}

describe('a renewal during a load', () => {
  it('relies only on a confirmation that began after it arrived', async () => {
    const { rounds, renew } = await begun();
    const first = renew();
    await setImmediate();
    const later = Promise.allSettled([renew(), renew()]);
    rounds[0]?.resolve();
    expect(await first).toMatchObject({ ttlMs: 2_000 });
    await setImmediate();
    rounds[1]?.reject(new Error('fenced'));
    expect(await later).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }]);
    expect(rounds).toHaveLength(2);
  });

  it('is left to a lessor that has started meanwhile', async () => {
    const { early, rounds, renew } = await begun();
    const renewal = renew();
    await setImmediate();
    early.stopRenewing();
    rounds[0]?.resolve();
    expect([await renewal, await renew()]).toEqual([null, null]);
  });

  it('is not acknowledged to a caller who may not use the lease', async () => {
    expect(await (await begun()).renew(false)).toBeNull();
  });
});

it.for([
  { busyMs: 50, isRenewed: false, waitMs: 0 },
  { busyMs: 900, isRenewed: true, waitMs: 10 },
  { busyMs: 900, isRenewed: false, waitMs: 3_000 },
])('the load gives renewals a head start: %j', async ({ busyMs, isRenewed, waitMs }) => {
  const { early, clock, rounds, renew } = await begun(900);
  const startMs = clock.nowMs();
  const waited = early.headStart(busyMs).then(() => clock.nowMs() - startMs);
  if (isRenewed) void renew();
  await setImmediate();
  rounds[0]?.resolve();
  await setImmediate();
  await clock.advance(5_000);
  expect(await waited).toBe(waitMs);
});

it('after a load, new requests wait for the repeats of refused ones, but not for ever', async () => {
  const { early } = await begun();
  let nowMs = 0;
  const clock = { nowMs: () => nowMs };
  const [repeating, silent] = [new LoadGate(early, clock), new LoadGate(early, clock)];
  for (const gate of [repeating, silent]) expect(gate.refusal(1, 'put')).toMatchObject({ code: 'OVERLOADED' });
  early.end();
  expect([2, 1, 2, 3].map((id) => repeating.refusal(id, 'put') === null)).toEqual([false, true, true, true]);
  nowMs = 1_000;
  expect(silent.refusal(2, 'put')).toBeNull();
});

it('a long tail gets one checkpoint, but not before a burst has ended', async () => {
  const [state, clock] = [{ revision: 1e9 }, new VirtualClock()];
  let count = 0;
  const tail = new ShortTail({ checkpoint: async () => logIndex((count += 1)) }, state, clock);
  const countAfter = async (byteCount: number, revisions = 0): Promise<number> => {
    tail.logGrew(byteCount);
    state.revision += revisions;
    await clock.advance(BURST.withinMs);
    return count;
  };
  expect([await countAfter(MAX_TAIL_BYTES - 1), await countAfter(1)]).toEqual([0, 1]);
  expect([await countAfter(1, MAX_TAIL_REVISIONS), await countAfter(1, BURST.revisions)]).toEqual([1, 1]);
  expect([await countAfter(0), await countAfter(0)]).toEqual([2, 2]);
});
