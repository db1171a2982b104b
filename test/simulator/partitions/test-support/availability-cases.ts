import { describe, expect, it, onTestFinished } from 'vitest';
import { checkRest, INCIDENTS } from './incidents.js';
import { Service } from './service.js';

export function testAvailability(seeds: readonly number[]): void {
  describe.each(Object.entries(INCIDENTS))(
    'a partition that some member can run does run, through %s',
    (_, incident) => {
      it.each(seeds)('seed %i', async (seed) => {
        const service = new Service(seed);
        onTestFinished(() => service.stop());
        await service.start();
        expect(service.idle).toEqual([]);
        await incident(service);
        await checkRest(service);
      });
    },
  );
}
