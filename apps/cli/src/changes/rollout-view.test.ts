import type { RolloutStatus } from '@latchkey/sdk';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { RolloutView } from './rollout-view.js';

const asked = { lease: '1', name: 'app\x1b', host: 'web', pid: 7, version: '', labels: {}, state: 'asked' } as const;
const CHECK: RolloutStatus = {
  id: 1,
  namespace: 'app',
  keys: ['max'],
  keyCount: 1,
  author: '',
  comment: '',
  revision: null,
  abort: null,
  endedBy: null,
  stages: [1, '100%'],
  bakeMs: 70_000,
  timeoutMs: 10_000,
  labels: {},
  startedAtMs: 0,
  phaseSinceMs: 0,
  nowMs: 0,
  phase: 'check',
  stage: 0,
  instanceCount: 4,
  acceptedCount: 2,
  canaryCount: 0,
  appliedCount: 0,
  instances: [asked],
};
const BAKE: RolloutStatus = { ...CHECK, phase: 'bake', stage: 1, acceptedCount: 4, canaryCount: 1, instances: [] };

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it('gives a log a line for each phase, and repeats it every 30 s', () => {
  const lines: string[] = [];
  const view = new RolloutView({ note: (text) => lines.push(text) }, null);
  for (const status of [CHECK, { ...CHECK, acceptedCount: 3 }, BAKE]) view.show(status);
  vi.advanceTimersByTime(90_000);
  view.close();
  expect(lines).toEqual([
    String.raw`check: accepted by 2 of 4 instances; waiting for app\x1b@web[7] and 1 more`,
    ...['1 min 10 s left', '40 s left', '10 s left', 'waiting for health reports'].map(
      (end) => `stage 1 of 2: baking on 1 of 4 instances, ${end}`,
    ),
  ]);
  expect(vi.getTimerCount()).toBe(0);
});

it('keeps on a terminal only the stages that have passed', () => {
  const screen = { kept: new Array<string>(), present: '' };
  const line = { show: (text: string) => void (screen.present = text), erase: () => void (screen.present = '') };
  const view = new RolloutView({ note: (text) => screen.kept.push(screen.present + text) }, line);
  for (const status of [CHECK, BAKE, { ...BAKE, stage: 2, canaryCount: 4 }]) view.show(status);
  vi.advanceTimersByTime(70_000);
  expect(screen).toEqual({
    kept: ['check: accepted by 4 instances', 'stage 1 of 2: healthy on 1 of 4 instances'],
    present: 'stage 2 of 2: baking on 4 of 4 instances, waiting for health reports',
  });
  view.close();
  expect(screen.present).toBe('');
});
