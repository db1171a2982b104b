import { randomUUID } from 'node:crypto';
import { summarize } from '../../../../../test/support/measuring/statistics.js';
import { valueOf, writeOf } from '../bench-data.js';
import { samplesOf } from '../quantity.js';
import { WORKLOAD_NAMES, type WatchConnections } from '../workload-names.js';
import type { Trial, Workload, WorkloadContext } from '../workload.js';
import { closeAll, openMany } from './crowd.js';
import { DeliveryLog } from './delivery-log.js';
import { sendSteadily } from './steady-sender.js';

/** So that every number of watchers gets as many events per second, 20,000: 200 changes with 100 watchers. */
const EVENTS_PER_SECOND = 20_000;
const CEILING_WATCHERS = 100;
/** How far the writer may be ahead of the slowest watcher: far enough never to wait for a round trip. */
const CEILING_AHEAD = 32;
/** At a fixed rate, the warm-up has a fixed length. */
const WARM_UP_MS = 10_000;
/** Without a further event for so long, no more will come. */
const QUIET_MS = 2_000;
const MILLISECONDS = 1_000;

type Watched = {
  readonly key: string;
  /** What arrives from now on goes there. */
  readonly record: () => DeliveryLog;
  readonly close: () => Promise<unknown>;
};

const WATCH = { name: 'watch', stage: 'load', needs: ['watch'], isOptional: true, turnMs: 2_000 } as const;

/** Delay from the sending of a write to its arrival at each watcher. */
const fanOut = (watchers: number, connections: WatchConnections): Workload => ({
  ...WATCH,
  title: WORKLOAD_NAMES.watch(watchers, connections),
  start: async (context) => {
    const perSecond = EVENTS_PER_SECOND / watchers;
    const { key, record, close } = await openWatchers(context, watchers, connections);
    const turn: Trial['turn'] = async (durationMs) => {
      const count = Math.ceil((durationMs / MILLISECONDS) * perSecond);
      const log = record();
      await sendSteadily({ perSecond, count }, (write) => {
        log.sent(write, performance.now());
        return context.client.put(key, valueOf(write));
      });
      await log.untilQuiet(QUIET_MS);
      const { p50, p99 } = summarize(log.delaysMs);
      const deliveredPercent = (log.deliveries / (count * watchers)) * 100;
      return samplesOf(WORKLOAD_NAMES.watch(watchers, connections), { p50Ms: p50, p99Ms: p99, deliveredPercent });
    };
    await turn(WARM_UP_MS * context.settings.timeScale);
    return { turn, close };
  },
});

/** As many events as get through: the writer goes on as soon as the slowest watcher is near enough. */
const ceiling: Workload = {
  ...WATCH,
  title: WORKLOAD_NAMES.watchCeiling,
  warmUpWindowMs: 2_000,
  start: async (context) => {
    const { key, record, close } = await openWatchers(context, CEILING_WATCHERS, 'own');
    const turn: Trial['turn'] = async (durationMs) => {
      const log = record();
      const startMs = performance.now();
      let write = 0;
      const sender = async (): Promise<void> => {
        while (performance.now() < startMs + durationMs) {
          const own = write++;
          await log.untilAllReach(own - CEILING_AHEAD);
          log.sent(own, performance.now());
          await context.client.put(key, valueOf(own));
        }
      };
      await Promise.race([
        Promise.all(Array.from({ length: CEILING_AHEAD }, sender)),
        new Promise((resolve) => setTimeout(resolve, durationMs + QUIET_MS)),
      ]);
      await log.untilQuiet(QUIET_MS);
      const seconds = (log.lastDeliveryMs - startMs) / MILLISECONDS;
      return samplesOf(WORKLOAD_NAMES.watchCeiling, { perSecond: log.deliveries / seconds });
    };
    return { turn, close };
  },
};

export const WATCH_WORKLOADS: readonly Workload[] = [
  fanOut(100, 'shared'),
  fanOut(100, 'own'),
  ceiling,
  fanOut(1_000, 'shared'),
  fanOut(1_000, 'own'),
];

async function openWatchers(
  { cluster, client }: WorkloadContext,
  watchers: number,
  connections: WatchConnections,
): Promise<Watched> {
  const key = `watched/${randomUUID()}`;
  await client.insert(key, valueOf(0));
  await client.put(key, valueOf(0));
  // Events before the first record belong to the setting up.
  let log: DeliveryLog | null = null;
  const shared = connections === 'shared' ? await cluster.connect('crowd') : null;
  const clients = await openMany(watchers, async (watcher) => {
    const own = shared ?? (await cluster.connect('crowd'));
    await own.watch(key, (value) => log?.delivered(watcher, writeOf(value), performance.now()));
    return own;
  });
  return { key, record: () => (log = new DeliveryLog(watchers)), close: () => closeAll([...new Set(clients)]) };
}
