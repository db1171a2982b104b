import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '../../peers/system.js';
import { CpuMeter, measureMemory } from '../cpu-meter.js';
import { samplesOf, type Sample } from '../quantity.js';
import { WORKLOAD_NAMES } from '../workload-names.js';
import { LATCHKEY_SYSTEMS, type Workload } from '../workload.js';
import { openMany } from './crowd.js';

/** A new process compiles code and shrinks its heap for about a minute. */
const SETTLE_MS = 60_000;
/** The default of Latchkey's SDK. */
const SESSION_TTL_MS = 10_000;

/** What new servers cost without clients. */
export const idleCost: Workload = {
  name: 'idle',
  title: WORKLOAD_NAMES.idle,
  stage: 'load',
  needs: [],
  systems: [...LATCHKEY_SYSTEMS, 'lease-table', 'etcd', 'zookeeper', 'redlock'],
  // Long turns of all systems together, because the kernel counts CPU time in steps of 10 ms.
  turnMs: 30_000,
  callIntervalMs: 0,
  maxRounds: 3,
  start: async ({ cluster, settings }) => {
    await sleep(SETTLE_MS * settings.timeScale);
    return { turn: (durationMs) => measureIdle(cluster, WORKLOAD_NAMES.idle, durationMs) };
  },
};

/** Sessions that only stay alive, each on its own connection. They end with the stage. */
export const idleSessions: Workload = {
  name: 'sessions',
  title: 'idle sessions',
  stage: 'sessions',
  needs: ['sessions'],
  // One renewal of every session.
  turnMs: SESSION_TTL_MS / 3,
  start: async ({ cluster, settings }) => {
    const members = cluster.members();
    const title = WORKLOAD_NAMES.sessions(settings.sessions);
    const sessions = await openMany(settings.sessions, (position) => {
      const member = members[position % members.length];
      if (member === undefined || cluster.openSession === undefined) throw new Error('no member can hold a session');
      return cluster.openSession(member, SESSION_TTL_MS);
    });
    return {
      turn: async (durationMs) => [
        ...(await measureIdle(cluster, title, durationMs)),
        ...samplesOf(title, { lostSessions: sessions.filter((session) => !session.isAlive()).length }),
      ],
    };
  },
};

async function measureIdle(cluster: Cluster, title: string, durationMs: number): Promise<readonly Sample[]> {
  const meter = await CpuMeter.start(cluster);
  const startMs = performance.now();
  await sleep(durationMs);
  const { serverSeconds } = await meter.stop();
  const cpuPercent = (serverSeconds / ((performance.now() - startMs) / 1000)) * 100;
  return [...samplesOf(title, { cpuPercent }), ...(await measureMemory(cluster, title))];
}
