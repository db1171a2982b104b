import { describe, expect, it } from 'vitest';
import type { SystemName } from '../peers/system.js';
import { FULL_SETTINGS } from './comparison-settings.js';
import { samplesOf } from './quantity.js';
import { runComparison } from './run-comparison.js';
import { warmUp } from './warm-up.js';
import { contendedLock } from './workloads/contended-lock.js';
import { everydayLock } from './workloads/everyday-lock.js';

/** Two workloads of two rounds on two systems; returns what happened, in order. */
async function eventsOf(
  onTurn: (system: SystemName, title: string) => void,
  stop = new AbortController(),
): Promise<string[]> {
  const events: string[] = [];
  let title = '';
  await runComparison(
    {
      contests: ['a', 'b'].map((name) => ({
        workload: { ...contendedLock, title: name },
        systems: ['latchkey', 'etcd'],
      })),
      settings: { ...FULL_SETTINGS, rounds: 2 },
      signal: stop.signal,
      launch: (system) => ({
        run: (step) => {
          if (step.type === 'turn') onTurn(system, title);
          return Promise.resolve(samplesOf(title, { perSecond: 1 }));
        },
        stop: () => Promise.resolve(void events.push(`stop ${system}`)),
      }),
    },
    {
      began: (workload) => (title = workload),
      warmedUp: () => undefined,
      measured: (system) => events.push(`${title} ${system}`),
      failed: ({ system, workload, message }) => events.push(`${workload} ${system}: ${message}`),
    },
  );
  return events;
}

describe('comparison', () => {
  it('alternates the systems, and gives a failed one a new cluster for the next workload', async () => {
    const events = await eventsOf((system, title) => {
      if (system === 'etcd' && title === 'a') throw new Error('broken');
    });
    expect(events.join(', ')).toBe(
      'a etcd: broken, stop etcd, a latchkey, a latchkey, b latchkey, b etcd, b etcd, b latchkey, stop latchkey, stop etcd',
    );
  });

  it('runs the everyday load once, on all systems together but evenly staggered, with no warm-up', async () => {
    const events: string[] = [];
    const endTurns: (() => void)[] = [];
    const starts: number[] = [];
    const comparison = runComparison(
      {
        contests: [{ workload: everydayLock, systems: ['latchkey', 'etcd'] }],
        settings: FULL_SETTINGS,
        signal: new AbortController().signal,
        launch: (system) => ({
          run: async (step) => {
            events.push(`${step.type} ${system}`);
            if (step.type !== 'turn') return [];
            starts.push(step.startAtMs ?? NaN);
            await new Promise<void>((resolve) => endTurns.push(resolve));
            return [];
          },
          stop: () => Promise.resolve(),
        }),
      },
      { began: () => undefined, warmedUp: () => undefined, measured: () => undefined, failed: () => undefined },
    );
    await expect.poll(() => events.join(', ')).toBe('start latchkey, start etcd, turn latchkey, turn etcd');
    expect(Math.max(...starts) - Math.min(...starts)).toBe(50);
    for (const end of endTurns) end();
    await comparison;
    expect(events.slice(4)).toEqual(['close latchkey', 'close etcd']);
  });

  it('stops the clusters and reports what is missing when it is interrupted', async () => {
    const stop = new AbortController();
    const events = await eventsOf(() => stop.abort('late'), stop);
    expect(events.join(', ')).toBe(
      'a latchkey: late, stop latchkey, a etcd: late, stop etcd, b latchkey: late, b etcd: late',
    );
  });
});

describe('warm-up', () => {
  it.each([
    { offered: [100, 200, 300, 310, 900], rates: [100, 200, 300, 310], isSteady: true },
    { offered: [100, 200, 300, 400, 500, 600], rates: [100, 200, 300, 400, 500], isSteady: false },
  ])('ends when the rate stops rising, or at its limit: $rates', async ({ offered, ...expected }) => {
    expect(await warmUp(() => Promise.resolve(offered.shift() ?? 0), 5)).toEqual(expected);
  });
});
