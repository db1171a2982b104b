import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { DEFAULT_REST, Rest } from './rest.js';

const { intervalMs, quietIntervals, quietBytes, minBytes } = DEFAULT_REST;

function world(hotHistoryBytes = 0) {
  const clock = new VirtualClock();
  const machine = {
    hotHistoryBytes,
    dataBytes: 0,
    freedVersionCount: 0,
    evictHistory: vi.fn<() => boolean>(() => false),
  };
  const replica = { trimLog: vi.fn<() => void>() };
  const rest = new Rest({ clock, machine, replica });
  const rested = vi.fn<() => void>();
  rest.onRested(rested);
  rest.start();
  const intervals = async (count: number, bytesEach: number) => {
    for (let at = 0; at < count; at += 1) {
      rest.logGrew(bytesEach);
      await clock.advance(intervalMs);
    }
  };
  return { clock, machine, replica, rest, rested, intervals };
}

describe('a node at rest', () => {
  it('gives memory back once after heavy writes, although a few writes go on', async () => {
    const { intervals, replica, rested } = world();
    await intervals(10, minBytes);
    await intervals(quietIntervals - 1, quietBytes);
    expect(rested).not.toHaveBeenCalled();
    await intervals(1, quietBytes);
    expect([replica.trimLog.mock.calls.length, rested.mock.calls.length]).toEqual([1, 1]);
    await intervals(10, 0);
    expect(rested).toHaveBeenCalledOnce();
  });

  it.each([
    ['much data is deleted', { dataBytes: 0 }],
    ['a compaction frees many versions', { freedVersionCount: 100_000 }],
  ])('gives memory back again after %s, which hardly grows the log', async (_, change) => {
    const { intervals, machine, rested } = world();
    machine.dataBytes = minBytes;
    await intervals(1, minBytes);
    await intervals(10, 0);
    expect(rested).toHaveBeenCalledOnce();
    Object.assign(machine, change);
    await intervals(quietIntervals, 100);
    expect(rested).toHaveBeenCalledOnce();
    await intervals(1, 0);
    expect(rested).toHaveBeenCalledTimes(2);
    await intervals(10, 0);
    expect(rested).toHaveBeenCalledTimes(2);
  });

  it('keeps a little history and log in memory', async () => {
    const { intervals, machine } = world(minBytes / 2);
    await intervals(1, minBytes / 2 - 1);
    await intervals(10, 0);
    expect(machine.evictHistory).not.toHaveBeenCalled();
  });

  it('evicts the history that it started with, in steps that end with the node', async () => {
    const { intervals, machine, rest, rested } = world(minBytes);
    machine.evictHistory.mockImplementation(() => {
      if (machine.evictHistory.mock.calls.length === 5) rest.stop();
      return true;
    });
    await intervals(quietIntervals + 2, 0);
    expect([machine.evictHistory.mock.calls.length, rested.mock.calls.length]).toEqual([5, 0]);
  });
});
