import { describe, expect, it } from 'vitest';
import { narrowInGate } from '../../support/gate.js';
import { RollingDeploy } from './test-support/rolling-deploy.js';
import { WORKLOADS } from './test-support/workloads.js';

const FIRST_SEED = Number(process.env['SHUTDOWN_FIRST_SEED'] ?? 1);
const SEEDS = Array.from({ length: Number(process.env['SHUTDOWN_SEEDS'] ?? 5) }, (_, index) => FIRST_SEED + index);
const KINDS = Object.keys(WORKLOADS);

// Each kind runs alone too, because other work would keep the client open for it.
describe.each([...KINDS, 'all'])('in an orderly stop, no successor begins during a function: %s', (kind) => {
  it.each(narrowInGate(SEEDS, (seed) => seed === FIRST_SEED))('seed %i', async (seed) => {
    const deploy = new RollingDeploy(seed, kind === 'all' ? KINDS : [kind]);
    await deploy.run();
    expect(deploy.violations).toEqual([]);
    expect(deploy.busyStops).toBeGreaterThan(0);
  });
});
