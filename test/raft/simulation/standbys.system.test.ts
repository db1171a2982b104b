import { describe, expect, it } from 'vitest';
import { reportOf, simulate } from '../../simulator/index.js';
import { HAZARDS } from '../../simulator/standbys/hazards.js';
import { INCIDENTS } from '../../simulator/standbys/incidents.js';
import { SLOW_DATABASE } from '../../simulator/standbys/slow-incidents.js';
import { outsideGate } from '../../support/gate.js';
import { runSimulator } from './run-simulator.js';

/** Together they reach every event. If a change of timing loses one, add a seed that reaches it. */
const RUNS = [
  { seed: 2, seconds: 240 },
  { seed: 4, seconds: 340 },
  { seed: 950, seconds: 200 },
  ...[1, 3, 8].map((seed) => ({ seed, seconds: 40 })),
];
const EVENTS = [
  ...Object.keys({ ...INCIDENTS, ...HAZARDS, ...SLOW_DATABASE }),
  'rescue',
  'network missing',
  'forwards',
  'route refuse',
  'takeover',
];

describe('simulated standbys', () => {
  it('keep every invariant through each kind of incident', async () => {
    const missing = new Set(EVENTS.map((event) => `standby ${event}`));
    for (const run of RUNS) {
      const result = await simulate({ ...run, profile: 'standbys' }, ({ what }) => missing.delete(what));
      if (result.violation !== null) expect.fail(reportOf(result));
    }
    expect([...missing]).toEqual([]);
  });

  it('give the same trace for the same seed', async () => {
    const options = { seed: 1, seconds: 5, profile: 'standbys' } as const;
    expect((await simulate(options)).traceHash).toBe((await simulate(options)).traceHash);
  });

  // Each sweep starts at a seed that has reached its mutant.
  it.for(
    outsideGate([
      ['claim-from-any-owner', 2, 'neededTakeovers'],
      ['takeover-shortens-leases', 2, 'leaseLifetime'],
      ['silent-owner-kept', 2, 'promptTakeover'],
      ['ended-session-awaited', 2, 'promptTakeover'],
      ['load-taken-for-a-hang', 2, 'neededTakeovers'],
      ['outage-held-against-the-owner', 2, 'neededTakeovers'],
      ['replaced-node-not-stopped', 2, 'oneServes'],
      ['unlinked-process-blocks-a-deploy', 8, 'promptTakeover'],
      ['sole-voter-trusts-itself', 1, 'freshReads'],
      ['sole-voter-renews-unconfirmed', 9, 'leaseLifetime'],
      ['unlinked-processes-fight', 14, 'neededTakeovers'],
      ['stranger-claims-without-clients', 14, 'neededTakeovers'],
      ['claim-not-taken-back', 14, 'unnoticedTakeover'],
      ['stranger-displaces-a-pair', 4, 'harmlessTakeover'],
      ['unfit-process-is-ready', 4, 'harmlessTakeover'],
      ['unfit-process-wins-a-takeover', 4, 'harmlessTakeover'],
      ['unfit-owner-kept', 4, 'harmlessTakeover'],
      ['only-copy-replaced', 4, 'harmlessTakeover'],
      ['former-state-discarded', 4, 'harmlessTakeover'],
      ['cut-off-owner-keeps-clients', 700, 'promptTakeover'],
      ['slow-database-taken-for-a-hang', 5600, 'neededTakeovers'],
      ['confirmations-take-turns', 950, 'unnoticedTakeover'],
      ['slow-vote-repeated', 950, 'promptTakeover'],
      ['slow-views-never-count', 950, 'promptTakeover'],
    ] as const),
  )('kill the mutant %s', async ([mutant, first, invariant], { signal }) => {
    const sweep = `--profile standbys --seeds ${first}..${first + 59} --seconds 340 --jobs 1 --stop`;
    const { stdout, stderr } = await runSimulator(sweep, signal, mutant);
    expect(stdout + stderr).toContain(`${invariant} is broken`);
  });
});
