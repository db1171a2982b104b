import { nodeId, type NodeId } from '@latchkey/raft';
import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { CLAIM_CHECK_INTERVAL_MS as INTERVAL_MS } from '../limits.js';
import type { LogStore } from '../ports/log-store.js';
import { ClaimChecks } from './claim-checks.js';
import { PersistPipeline } from './persist-pipeline.js';

/** A store whose calls end when the test says so. */
function setUp(overlapsConfirmations = false) {
  const clock = new VirtualClock();
  const calls: { readonly resolve: () => void; readonly reject: (error: unknown) => void }[] = [];
  const call = (): Promise<void> => new Promise((resolve, reject) => void calls.push({ resolve, reject }));
  const store: Partial<LogStore> = { persist: call, confirmClaim: call, overlapsConfirmations };
  const told: unknown[] = [];
  const tell = (what: unknown): void => void told.push(what);
  const common = { logStore: store as LogStore, clock, onFailed: tell };
  const persists = new PersistPipeline({ ...common, maxBatchBytes: 1_000, onDurable: tell });
  const status = { leaderId: nodeId('n1') as NodeId | null, writeDelayMs: INTERVAL_MS };
  const checks = new ClaimChecks({
    ...common,
    persists,
    halvesIdleChecks: false,
    status: () => status,
    onIdleCheck: tell,
  });
  const confirm = (...names: string[]): Promise<void> => {
    for (const name of names) checks.confirm(() => tell(name));
    return clock.settle();
  };
  const end = (at: number, error?: string): Promise<void> => {
    if (error === undefined) calls[at]?.resolve();
    else calls[at]?.reject(error);
    return clock.settle();
  };
  return { clock, calls, told, persists, status, checks, confirm, end };
}

describe.each([false, true])('confirmations on a store with overlapsConfirmations %s', (overlaps) => {
  it('each wait for their own call, and report its failure', async () => {
    const { calls, told, checks, confirm, end } = setUp(overlaps);
    await confirm('first', 'second');
    expect([calls.length, checks.mayOverlap, told]).toEqual([overlaps ? 2 : 1, overlaps, []]);
    await end(0);
    expect([calls.length, checks.mayOverlap, told]).toEqual([2, overlaps, ['first']]);
    await end(1, 'fenced');
    expect([calls.length, checks.mayOverlap, told]).toEqual([2, false, ['first', 'fenced']]);
  });

  it('delay the end of the run, and then neither start nor fail', async () => {
    const { clock, calls, told, checks, confirm, end } = setUp(overlaps);
    await confirm('first');
    void confirm('second');
    void checks.close().then(() => told.push('closed'));
    await clock.settle();
    expect(told).toEqual([]);
    await end(0, 'lost');
    expect([calls.length, told, clock.armedTimerCount]).toEqual([1, ['closed'], 0]);
  });
});

describe('the check of an idle run', () => {
  it('is left out only in an interval with a write', async () => {
    const { clock, calls, told, checks, end } = setUp();
    checks.written();
    await clock.advance(INTERVAL_MS);
    expect(calls).toHaveLength(0);
    await clock.advance(2 * INTERVAL_MS + 7);
    await end(0);
    expect([calls.length, told]).toEqual([1, [INTERVAL_MS + 7]]);
  });

  it('does not queue behind a slow write', async () => {
    const { clock, calls, persists, end } = setUp();
    const run = (): Promise<void> => new Promise((resolve, reject) => void calls.push({ resolve, reject }));
    persists.addBarrier({ run, onDurable: () => persists.startNext() });
    persists.startNext();
    await clock.advance(INTERVAL_MS);
    await end(0);
    expect(calls).toHaveLength(1);
  });

  it('is queued only once behind a write that has yet to start', async () => {
    const { clock, calls, persists, end } = setUp();
    persists.addBarrier({ run: async () => undefined, onDurable: () => undefined });
    await clock.advance(2 * INTERVAL_MS);
    persists.startNext();
    await end(0);
    expect(calls).toHaveLength(1);
  });

  it('leaves the time of three writes to an election, and no more', async () => {
    const { clock, calls, status, checks } = setUp();
    status.leaderId = null;
    checks.written();
    await clock.advance(2 * INTERVAL_MS);
    expect(calls).toHaveLength(0);
    await clock.advance(INTERVAL_MS);
    expect(calls).toHaveLength(1);
  });
});
