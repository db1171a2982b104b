import { describe, expect, it } from 'vitest';
import { reportOf, simulate } from '../../simulator/index.js';
import { LARGE_STORE } from '../../simulator/standbys/incidents.js';
import { outsideGate } from '../../support/gate.js';
import { runSimulator } from './run-simulator.js';

describe('simulated takeovers of a large store', () => {
  it('keep the sessions, and renew only what the log and the claim allow', async () => {
    const missing = new Set([...Object.keys(LARGE_STORE), 'renews early'].map((event) => `standby ${event}`));
    for (const seed of [16, 7, ...outsideGate([76, 17, 27])]) {
      const result = await simulate({ seed, seconds: 100, profile: 'standbys' }, ({ what }) => missing.delete(what));
      if (result.violation !== null) expect.fail(reportOf(result));
    }
    expect([...missing]).toEqual([]);
  });

  // Each sweep starts at a seed that has reached its mutant.
  it.for(
    outsideGate([
      ['early-renewal-unconfirmed', 7, 'earlyRenewal'],
      ['early-renewal-ignores-the-tail', 7, 'earlyRenewal'],
      ['early-renewal-of-an-expired-lease', 7, 'earlyRenewal'],
      ['early-renewal-of-a-revoked-lease', 7, 'earlyRenewal'],
      ['renewals-wait-for-the-load', 16, 'unnoticedTakeover'],
    ] as const),
  )('kill the mutant %s', async ([mutant, first, invariant], { signal }) => {
    const sweep = `--profile standbys --seeds ${first}..${first + 59} --seconds 100 --jobs 1 --stop`;
    const { stdout, stderr } = await runSimulator(sweep, signal, mutant);
    expect(stdout + stderr).toContain(`${invariant} is broken`);
  });
});

it.for(outsideGate(['early-extension-of-a-released-hold', 'early-extension-by-any-ttl']))(
  'simulated takeovers with timed locks kill the mutant %s',
  async (mutant, { signal }) => {
    const sweep = '--profile standbys --seeds 16..75 --seconds 100 --jobs 1 --stop --including timedLocks';
    const { stdout, stderr } = await runSimulator(sweep, signal, mutant);
    expect(stdout + stderr).toContain('earlyRenewal is broken');
  },
);
