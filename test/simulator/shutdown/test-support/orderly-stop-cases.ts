import { describe, expect, it } from 'vitest';
import { RollingDeploy } from './rolling-deploy.js';
import { WORKLOADS } from './workloads.js';

const KINDS = Object.keys(WORKLOADS);

export function testOrderlyStop(seeds: readonly number[]): void {
  // Each kind runs alone too, because other work would keep the client open for it.
  describe.each([...KINDS, 'all'])('in an orderly stop, no successor begins during a function: %s', (kind) => {
    it.each(seeds)('seed %i', async (seed) => {
      const deploy = new RollingDeploy(seed, kind === 'all' ? KINDS : [kind]);
      await deploy.run();
      expect(deploy.violations).toEqual([]);
      expect(deploy.busyStops).toBeGreaterThan(0);
    });
  });
}
