import { setTimeout as sleep } from 'node:timers/promises';
import { summarize } from '../../../../../test/support/measuring/statistics.js';
import { samplesOf } from '../quantity.js';
import { DURABLE_SYSTEMS, type Workload } from '../workload.js';
import { WORKLOAD_NAMES } from '../workload-names.js';

const LOCK_NAME = 'everyday';
const CALL_INTERVAL_MS = 100;

/** Ten lock pairs per second in the first minute of a cluster and its client process, while their code is still being compiled. */
export const everydayLock: Workload = {
  name: 'everyday',
  title: WORKLOAD_NAMES.everyday,
  stage: 'everyday',
  needs: ['lock'],
  systems: DURABLE_SYSTEMS,
  turnMs: 60_000,
  callIntervalMs: CALL_INTERVAL_MS,
  maxRounds: 1,
  start: async ({ client }) => {
    await client.prepareLocks([LOCK_NAME]);
    return {
      turn: async (durationMs, startAtMs = Date.now()) => {
        const latenciesMs: number[] = [];
        const startMs = performance.now() + startAtMs - Date.now();
        for (let dueMs = startMs; dueMs < startMs + durationMs; dueMs += CALL_INTERVAL_MS) {
          await sleep(Math.max(0, dueMs - performance.now()));
          const sentMs = performance.now();
          await (await client.acquire(LOCK_NAME)).release();
          latenciesMs.push(performance.now() - sentMs);
        }
        const { p50, p99 } = summarize(latenciesMs);
        return samplesOf(WORKLOAD_NAMES.everyday, { p50Ms: p50, p99Ms: p99 });
      },
    };
  },
};
