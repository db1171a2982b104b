import { MAX_LABELS, STALLED_LABEL } from '@latchkey/contracts';
import { describe, expect, it, vi } from 'vitest';
import type { StallPolicy } from '../ports/heartbeat.js';
import { StallGuard } from './stall-guard.js';

const INSTANCE = { name: 'api', host: 'host', pid: 1, version: '1', labels: { zone: 'a' } };
const SINCE = '2026-01-01T00:00:00.000Z';
const STALLED = { ...INSTANCE, labels: { zone: 'a', [STALLED_LABEL]: SINCE } };

function start(policy: Partial<StallPolicy> | null = {}) {
  const parts = {
    print: vi.fn<(line: string) => void>(),
    register: vi.fn<(lease: string, instance: typeof INSTANCE | object) => void>(),
    stopRenewals: vi.fn<(reason: string) => void>(),
  };
  const guard = new StallGuard(parts);
  if (policy !== null)
    guard.policy = { maxStallMs: 30_000, sessionTtlMs: 5_000, session: 's', instance: INSTANCE, ...policy };
  const stall = (...timesMs: number[]) => timesMs.forEach((ms) => guard.stalled(ms, Date.parse(SINCE) + ms));
  return { ...parts, guard, stall };
}

describe('a stall of the main thread', () => {
  it.each([
    [500, 1_000],
    [5_000, 5_000],
    [60_000, 10_000],
  ])('with a session of %i ms is reported once, after %i ms', (sessionTtlMs, afterMs) => {
    const { stall, print, register, stopRenewals } = start({ sessionTtlMs });
    stall(afterMs - 1);
    expect([print.mock.calls, register.mock.calls]).toEqual([[], []]);
    stall(afterMs, 29_999);
    expect(print.mock.calls).toEqual([[expect.stringMatching(`for ${afterMs / 1_000}.0 s.*until maxStallMs .30000`)]]);
    expect(register.mock.calls).toEqual([['s', STALLED]]);
    expect(stopRenewals).not.toHaveBeenCalled();
  });

  it.each([2_000, 30_000])('stops the renewals once, at a maxStallMs of %i', (maxStallMs) => {
    const { stall, print, register, stopRenewals } = start({ maxStallMs });
    stall(maxStallMs - 1);
    expect(stopRenewals).not.toHaveBeenCalled();
    stall(maxStallMs);
    expect(stopRenewals).toHaveBeenCalledTimes(1);
    stall(maxStallMs + 1);
    expect(stopRenewals.mock.calls).toEqual([[expect.stringContaining(`maxStallMs (${maxStallMs})`)]]);
    expect(print).toHaveBeenLastCalledWith(expect.stringContaining('no longer renewed'));
    expect(register.mock.calls).toEqual([['s', STALLED]]);
  });

  it('never stops them without a limit, and says how to set one', () => {
    const { stall, print, stopRenewals } = start({ maxStallMs: Infinity });
    stall(3_600_000);
    expect(print.mock.calls).toEqual([[expect.stringContaining('set maxStallMs')]]);
    expect(stopRenewals).not.toHaveBeenCalled();
  });

  it.each([
    [100, []],
    [5_000, [STALLED, INSTANCE]],
    [30_000, [STALLED]],
  ])('of %i ms loses its label if its session lives on, and the next stall counts anew', (stalledMs, instances) => {
    const { guard, stall, register } = start();
    stall(stalledMs);
    guard.resumed();
    guard.resumed();
    stall(5_000);
    expect(register.mock.calls.map(([, instance]) => instance)).toEqual([...instances, STALLED]);
  });

  it.each([null, { session: null }, { instance: null }])('sets no label with the policy %j', (policy) => {
    const { guard, stall, register } = start(policy);
    stall(5_000);
    guard.resumed();
    expect(register).not.toHaveBeenCalled();
  });

  it('takes the place of the last label if the instance has no room for another', () => {
    const labels = Array.from({ length: MAX_LABELS }, (_, index) => [`label${index}`, '']);
    const { stall, register } = start({ instance: { ...INSTANCE, labels: Object.fromEntries(labels) } });
    stall(5_000);
    const expected = Object.fromEntries([...labels.slice(0, -1), [STALLED_LABEL, SINCE]]);
    expect(register.mock.calls).toEqual([['s', { ...INSTANCE, labels: expected }]]);
  });
});
