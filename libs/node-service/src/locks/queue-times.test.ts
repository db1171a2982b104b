import { atOnce } from '@latchkey/scheduler';
import { describe, expect, it } from 'vitest';
import { key, leaseId, type Command, type LeaseId } from '@latchkey/state-machine';
import { LocalLog } from '../leases/lessor/test-support/local-log.js';
import { entryKey } from './queue-entry-key.js';
import { QueueTimes } from './queue-times.js';

const FIRST = leaseId('0000000000000001');
const SECOND = leaseId('0000000000000002');
const ELECTION = { space: 'elections', name: 'scheduler' } as const;

/** `entry` applies commands and answers when they were proposed. */
function world() {
  const log = new LocalLog();
  const times = new QueueTimes();
  let lastMs = 0;
  let isAway = false;
  log.onApply((result, proposedAtMs) => {
    lastMs = proposedAtMs;
    if (!isAway) times.applied(result, proposedAtMs);
  });
  const entry = (...commands: readonly Command[]): number => {
    log.apply(commands);
    return lastMs;
  };
  const sinceMs = (lease: LeaseId): number | null => {
    const entryId = log.machine.queue(ELECTION.space, ELECTION.name).find(({ leaseId: id }) => id === lease);
    return entryId === undefined ? null : times.sinceMs({ ...ELECTION, leaseId: lease }, entryId.record);
  };
  /** The state jumps to what `happening` makes of it. */
  const jump = (happening: () => void): void => {
    isAway = true;
    happening();
    isAway = false;
    atOnce(times.replaced(log.machine));
  };
  for (const id of [FIRST, SECOND]) entry({ type: 'leaseGrant', leaseId: id, ttlMs: 60_000 });
  return { entry, sinceMs, jump };
}

const enter = (lease: LeaseId): Command => ({
  type: 'queueEnter',
  ...ELECTION,
  leaseId: lease,
  wait: true,
  value: Buffer.from('first'),
});
const leave = (lease: LeaseId): Command => ({
  type: 'queueLeave',
  ...ELECTION,
  leaseId: lease,
  onlyIfWaiting: false,
});
const proclaim = (lease: LeaseId, value: string): Command => ({
  type: 'put',
  key: key(entryKey({ ...ELECTION, leaseId: lease })),
  value: Buffer.from(value),
  leaseId: lease,
  expectedModRevision: null,
  wantPrevious: false,
  keepValue: false,
  keepLease: false,
});

describe('since when a lease holds or waits', () => {
  it('is when it came; for one that waited, since it holds', () => {
    const { entry, sinceMs } = world();
    const firstMs = entry(enter(FIRST));
    const secondMs = entry(enter(SECOND));
    expect([sinceMs(FIRST), sinceMs(SECOND)]).toEqual([firstMs, secondMs]);
    const grantedMs = entry(leave(FIRST));
    expect(sinceMs(SECOND)).toBe(grantedMs);
  });

  it('does not change when a leader proclaims a new value, however often', () => {
    const { entry, sinceMs } = world();
    const electedMs = entry(enter(FIRST));
    for (const value of ['second', 'third']) entry(proclaim(FIRST, value));
    expect(sinceMs(FIRST)).toBe(electedMs);
    entry(enter(SECOND));
    const grantedMs = entry(leave(FIRST));
    entry(proclaim(SECOND, 'fourth'));
    expect(sinceMs(SECOND)).toBe(grantedMs);
  });

  it('starts anew for who leaves and comes again, also within one entry', () => {
    const { entry, sinceMs } = world();
    entry(enter(FIRST));
    entry(enter(SECOND));
    const againMs = entry(leave(FIRST), leave(SECOND), enter(SECOND));
    expect(sinceMs(SECOND)).toBe(againMs);
    entry(leave(SECOND));
    const laterMs = entry(enter(SECOND));
    expect(sinceMs(SECOND)).toBe(laterMs);
  });

  it('is still known after the state has jumped, but not from a place to the next one of the same lease', () => {
    const { entry, sinceMs, jump } = world();
    entry(enter(FIRST));
    entry(enter(SECOND));
    const grantedMs = entry(leave(FIRST));
    jump(() => entry(enter(FIRST)));
    expect(sinceMs(SECOND)).toBe(grantedMs);
    let againMs = 0;
    jump(() => {
      entry(leave(FIRST), leave(SECOND));
      againMs = entry(enter(SECOND));
    });
    expect(sinceMs(SECOND)).toBe(againMs);
  });
});
