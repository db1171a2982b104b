import { Logger } from '@nestjs/common';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { LatchkeyHealthIndicator } from '../../../apps/sdk/src/nest/index.js';
import { startCluster } from '../../../libs/testing/src/in-process-cluster.js';
import { environmentNumber } from '../../support/environment-number.js';
import { FaultRun } from './fault-run.js';
import { random, seedRandom } from './random.js';

const FIRST_SEED = environmentNumber('NEST_FIRST_SEED', 1);
const SEEDS = Array.from({ length: environmentNumber('NEST_SEEDS', 5) }, (_, index) => FIRST_SEED + index);
const START_MS = Date.parse('2030-01-01T00:00:00Z');
const FAULTS_MS = 25_000;
const SETTLE_MS = 8_000;
const TIME = /\d{4}-[\d\-T:.]+Z/g;

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

/** The fire times that did not start although a replica was up around them, and that no log line accounts for. */
function silentSkips(run: FaultRun, log: readonly string[], untilMs: number) {
  const spans = log
    .filter((line) => /skips|was not started|ran on no replica/.test(line))
    .map((line) => (line.match(TIME) ?? []).map(Date.parse));
  const skips: string[] = [];
  for (let ms = START_MS; ms < untilMs; ms += 1_000) {
    const isDue = run.lives.some(({ fromMs, toMs }) => fromMs < ms && ms + 15_000 < toMs);
    const isLogged = spans.some(([fromMs = NaN, toMs = fromMs]) => fromMs === ms || (fromMs <= ms && ms <= toMs));
    if (isDue && !run.observer.fireTimes.has(ms) && !isLogged) skips.push(new Date(ms).toISOString());
  }
  return skips;
}

describe('three Nest replicas under faults', () => {
  it.each(SEEDS)('keep their guarantees, and resume all work: seed %i', async (seed) => {
    seedRandom(seed);
    vi.useFakeTimers({ now: START_MS, toFake: ['Date', 'setTimeout', 'clearTimeout'] });
    vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    const log: string[] = [];
    for (const level of ['log', 'warn', 'error'] as const)
      vi.spyOn(Logger.prototype, level).mockImplementation((line: unknown) => void log.push(String(line)));
    await using cluster = await startCluster({ auth: true }, { time: 'manual', random });
    const admin = await cluster.connect();
    const run = new FaultRun(cluster, admin);
    await run.finish('the first setting', run.changeSetting());
    await run.repair();

    await run.pass(FAULTS_MS, () => {
      run.load();
      if (random() < 0.1) run.injectFault();
    });
    await run.repair();
    await run.pass(SETTLE_MS);

    const settledMs = Math.ceil(Date.now() / 1_000) * 1_000;
    await run.finish('the last setting', run.changeSetting());
    await run.pass(4_000);
    const replicas = [...run.replicas.values()];
    expect(replicas.filter(({ worker }) => worker.isLeading)).toHaveLength(1);
    expect([0, 1_000, 2_000].filter((ms) => !run.observer.fireTimes.has(settledMs + ms))).toEqual([]);
    for (const { app, worker } of replicas) {
      expect([worker.lastChange, worker.lastLayeredChange, worker.settings.value.count]).toEqual(
        Array(3).fill(run.count),
      );
      await run.finish('a locked call', worker.write(0));
      const health = await run.finish('the health check', app.get(LatchkeyHealthIndicator).pingCheck());
      expect(health).toMatchObject({ latchkey: { status: 'up' } });
    }

    await run.finish('shutdown', Promise.all([...run.replicas.keys()].map((name) => run.stop(name))));
    expect(run.observer.violations).toEqual([]);
    expect(run.observer.entries).toBeGreaterThan(10);
    expect(silentSkips(run, log, settledMs)).toEqual([]);
    expect(log.filter((line) => /has stopped| failed: /.test(line))).toEqual([]);
    expect([(await admin.listLocks()).locks, await admin.election('relay').leader()]).toEqual([[], null]);
  });
});
