import type { Client } from '../../peers/system.js';
import { samplesOf, type Sample } from '../quantity.js';
import { WORKLOAD_NAMES } from '../workload-names.js';
import { LOAD_TURN_MS, type Workload } from '../workload.js';
import { closeAll } from './crowd.js';
import { connectFleet } from './fleet-workloads.js';
import { LockQueueObserver } from './lock-queue-observer.js';

const WAITERS = 32;
const LOCK_NAME = 'contended/one';

/** 32 clients, each with a session and connections of its own, want the same lock again and again. */
export const contendedLock: Workload = {
  name: 'contended',
  title: WORKLOAD_NAMES.contended,
  stage: 'load',
  needs: ['lock'],
  warmUpWindowMs: 1_500,
  turnMs: LOAD_TURN_MS,
  start: async ({ cluster, client }) => {
    await client.prepareLocks([LOCK_NAME]);
    const clients = await connectFleet(cluster, WAITERS);
    return { turn: (durationMs) => contend(clients, durationMs), close: () => closeAll(clients) };
  },
};

async function contend(clients: readonly Client[], durationMs: number): Promise<readonly Sample[]> {
  const observer = new LockQueueObserver();
  observer.startCounting();
  const endMs = performance.now() + durationMs;
  await Promise.all(clients.map((client) => takeTurns(client, observer, endMs)));
  const { handoffs, toOldest, longestWaitMs, countedMs } = observer.counted();
  return samplesOf(WORKLOAD_NAMES.contended, {
    perSecond: handoffs / (countedMs / 1000),
    oldestPercent: (toOldest / handoffs) * 100,
    longestWaitMs,
  });
}

async function takeTurns(client: Client, observer: LockQueueObserver, endMs: number): Promise<void> {
  while (performance.now() < endMs) {
    const waiting = observer.asks(performance.now());
    const lock = await client.acquire(LOCK_NAME);
    // Also after the end of the turn: the longest wait may be the one that crosses it.
    observer.receives(waiting, performance.now());
    observer.gives(waiting);
    await lock.release();
  }
}
