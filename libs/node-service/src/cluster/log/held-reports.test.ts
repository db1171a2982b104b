import { leaseId, type Command } from '@latchkey/state-machine';
import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { HeldReports, MAX_HELD_REPORTS, MAX_HOLD_MS, MIN_READERS_TO_HOLD } from './held-reports.js';

const LEASE = leaseId('1000000000000001');
const REPORT = { prefixes: ['config/app/'], path: '', isLayered: false, revision: 2, rejectedRevision: 0, reason: '' };
const UPDATE = { type: 'readerReport', leaseId: LEASE, readerId: 1, report: REPORT } as const;

function fleetOf(size: number) {
  const clock = new VirtualClock();
  const readers = Object({ size, get: (_lease: string, readerId: number) => (readerId === 1 ? REPORT : undefined) });
  const reports = new HeldReports(clock, { readers });
  const proposed: { readonly number: number; readonly atMs: number }[] = [];
  let count = 0;
  const pass = (...commands: Command[]): Promise<number> => {
    const number = (count += 1);
    return reports.pass(commands, () => {
      proposed.push({ number, atMs: clock.nowMs() });
      return Promise.resolve(number);
    });
  };
  return { clock, pass, proposed };
}

describe('the reports of a fleet', () => {
  it.each([
    [100, 20],
    [100_000, MAX_HOLD_MS],
  ])('of %i readers are proposed together, %i ms after the first', async (size, atMs) => {
    const { clock, pass, proposed } = fleetOf(size);
    const first = pass(UPDATE);
    await clock.advance(atMs - 1);
    const second = pass(UPDATE);
    await clock.advance(1);
    expect(await Promise.all([first, second])).toEqual([1, 2]);
    expect(proposed.map((each) => each.atMs)).toEqual([atMs, atMs]);
  });

  it('do not wait while there are few readers', () => {
    const { pass, proposed } = fleetOf(MIN_READERS_TO_HOLD - 1);
    void pass(UPDATE);
    expect(proposed).toHaveLength(1);
  });

  it.each<readonly [string, Command[]]>([
    ['the first report of a reader', [{ ...UPDATE, readerId: 2 }]],
    ['the end of a report', [{ ...UPDATE, report: null }]],
    ['a batch with another write', [UPDATE, { type: 'leaseRevoke', leaseId: LEASE }]],
  ])('neither delay nor follow %s', (_, commands) => {
    const { clock, pass, proposed } = fleetOf(100);
    void pass(UPDATE);
    void pass(...commands);
    expect([proposed.map(({ number }) => number), clock.armedTimerCount]).toEqual([[1, 2], 0]);
  });

  it('are held up to a number', () => {
    const { pass, proposed } = fleetOf(100_000);
    for (let count = 0; count < MAX_HELD_REPORTS; count += 1) void pass(UPDATE);
    expect(proposed).toHaveLength(0);
    void pass(UPDATE);
    expect(proposed).toHaveLength(MAX_HELD_REPORTS + 1);
  });
});
