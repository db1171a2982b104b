import type { RolloutPlan } from '@latchkey/contracts';
import { expect } from 'vitest';
import type { Probe } from './fronts.js';
import { atLeast, DAY_MS, invalid, type LimitCase } from './limit-case.js';
import { times, utf8 } from './probes.js';

const PLAN_ROW = 'Roll-outs: Stages';

/** An import that changes nothing has its plan checked, and needs no instance. */
const planned = (rollout: RolloutPlan): Probe => ({
  http: ['POST /v1/config/plans/-/import', { format: 'json', content: '{}', rollout }],
  wire: { op: 'configImport', namespace: 'plans', format: 'json', content: Buffer.from('{}'), rollout },
  sdk: async (client) =>
    expect(await client.config('plans').import('{}', { format: 'json', rollout })).toMatchObject({ rollout: null }),
});

const plan = (timeoutMs: number): Probe => ({
  http: ['POST /v1/config/plans/-/plan', { changes: [], timeoutMs }],
  sdk: (client) => client.config('plans').plan([], { timeoutMs }),
});

export const ROLLOUT_CASES: readonly LimitCase[] = [
  invalid(PLAN_ROW, 16, (size) => planned({ stages: times(size, (index) => index + 1) })),
  invalid(PLAN_ROW, DAY_MS, (bakeMs) => planned({ stages: [1], bakeMs })),
  invalid(PLAN_ROW, DAY_MS / 24, (timeoutMs) => planned({ stages: [], timeoutMs })),
  atLeast(PLAN_ROW, 2_000, (timeoutMs) => planned({ stages: [], timeoutMs })),
  invalid('Plans: Timeout', 60_000, plan),
  atLeast('Plans: Timeout', 2_000, plan),
  invalid('Plans: Unused', 2_048, (size, { lease }) => {
    const unused = [...times(4, () => 'x'.repeat(500)), 'x'.repeat(size - 4 * 501)];
    return { wire: { op: 'rolloutReport', lease, id: 1, verdict: 'accepted', readers: [], unused } };
  }),
  invalid('Roll-outs: Reason', 512, (size, { lease }) => ({
    wire: { op: 'rolloutReport', lease, id: 1, verdict: 'rejected', reason: utf8(size) },
  })),
];
