import { setTimeout as sleep } from 'node:timers/promises';
import { measureMemory } from '../cpu-meter.js';
import { DURABLE_SYSTEMS, type Workload } from '../workload.js';
import { WORKLOAD_NAMES } from '../workload-names.js';
import { callerOf, fill } from './load-trial.js';

const PUTS_PER_KEY = 15;
const IN_FLIGHT = 512;
const REST_MS = 75_000;

/** What new servers hold right after, and a while after, a fixed number of puts. The systems do this at the same time, each by its own clock. */
export const restedMemory: Workload = {
  name: 'rest',
  title: WORKLOAD_NAMES.rested,
  stage: 'rest',
  needs: ['kv'],
  systems: DURABLE_SYSTEMS,
  maxRounds: 1,
  start: async ({ cluster, client, keys, settings }) => {
    await fill({ client, keys });
    const put = callerOf(client, keys, 'put');
    let count = keys.count;
    const putRest = async (): Promise<void> => {
      while (count < PUTS_PER_KEY * keys.count) await put(count++);
    };
    await Promise.all(Array.from({ length: IN_FLIGHT }, putRest));
    const loaded = await measureMemory(cluster, WORKLOAD_NAMES.loaded);
    await sleep(REST_MS * settings.timeScale);
    const samples = [...loaded, ...(await measureMemory(cluster, WORKLOAD_NAMES.rested))];
    return { turn: async () => samples };
  },
};
