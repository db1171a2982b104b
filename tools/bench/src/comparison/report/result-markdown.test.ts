import { expect, it } from 'vitest';
import { FULL_SETTINGS } from '../comparison-settings.js';
import { spreadOf } from '../spread.js';
import { WORKLOAD_NAMES } from '../workload-names.js';
import { resultMarkdown } from './result-markdown.js';

it('shows the median latency of the everyday load, which has no throughput', () => {
  const bySystem = new Map([['latchkey', spreadOf([7, 8, 12])]] as const);
  const markdown = resultMarkdown({
    startedAt: '2026-01-01T00:00:00Z',
    mode: 'full',
    settings: FULL_SETTINGS,
    machine: { cpu: 'CPU', cores: 2, memoryGiB: 8, kernel: '6', node: '24', loadBefore: 0 },
    systems: [{ name: 'latchkey', title: 'Latchkey', version: '1' }],
    skipped: [],
    failures: [],
    warmUps: [],
    rows: [{ workload: WORKLOAD_NAMES.everyday, quantity: 'p50Ms', bySystem }],
  });
  expect(markdown).toContain(`| ${WORKLOAD_NAMES.everyday}: p50 (ms) | 8.00 |`);
});
