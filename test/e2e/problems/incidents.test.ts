// Laws: each incident is listed on every node without a gap, so that its alert fires, and goes when it is repaired.
import { atOnce } from '@latchkey/scheduler';
import type { Latchkey } from '@latchkey/sdk';
import { expect, it, vi } from 'vitest';
import { CORES } from '../../../apps/sdk/src/client-internals.js';
import { chances } from '../../support/chances.js';
import { environmentNumber } from '../../support/environment-number.js';
import { ServiceCluster } from '../../support/service-cluster.js';
import { NODES } from './fleet.js';
import { RESTART_STORIES } from './restart-stories.js';
import { STORIES as OTHER_STORIES, type Stage } from './stories.js';

const STORIES = [...OTHER_STORIES, ...RESTART_STORIES];
const SEEDS = Array.from({ length: environmentNumber('PROBLEM_SEEDS', 2) }, (_, index) => 1 + index);
const NOTICED_MS = 100_000;
const LOOK_MS = 5_000;
/** Longer than the pause of the rarest caller. */
const BROKEN_MS = 330_000;
const RECOVERED_MS = 45_000;
const INSTANCE = { name: 'billing', host: 'host', pid: 1, version: '2.0.0' };

it.each(SEEDS)(
  'lists each incident until it is repaired, and nothing else, seed %i',
  { timeout: 120_000 },
  async (seed) => {
    vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    const cluster = await new ServiceCluster({}, 'manual').start();
    const { clock } = cluster;
    for (const service of cluster.all) service.problems.start();
    const chance = chances(seed);
    const sleep = (ms: number): Promise<void> => new Promise((resolve) => void clock.setTimer(ms, resolve));
    let [isBroken, repair] = [true, (): void => undefined];
    const label = async (client: Latchkey, labels: Record<string, string>): Promise<unknown> => {
      const core = CORES.get(client);
      return core?.requests.call({
        op: 'instanceRegister',
        lease: core.session?.id ?? '',
        instance: { ...INSTANCE, labels },
      });
    };
    const connect = (): Promise<Latchkey> => cluster.connect([NODES[chance(3)] as string], (opened) => opened);
    const every = async (pauseMs: number, call: () => Promise<unknown>): Promise<void> => {
      for (; ; await sleep(pauseMs)) await call().catch(() => undefined);
    };
    const hang = new Promise<void>((resolve) => (repair = resolve));
    const stage: Stage = {
      chance,
      sleep,
      connect,
      kill: (client) => cluster.kill(client),
      hang,
      label,
      isBroken: () => isBroken,
      every: (...args) => void every(...args),
      wallTimeMs: () => clock.wallTimeMs(),
    };
    const [a, b] = await cluster.settle(Promise.all([connect(), connect()]));
    for (const { play } of STORIES) void sleep(chance(10_000)).then(() => play(stage, a, b));
    const listAt = (id: string): Map<string, string> =>
      new Map(
        atOnce(cluster.at(id).problems.find()).findings.map(({ kind, name, describe }) => {
          const { cause, details, remedy = [], command } = describe(() => true);
          return [`${kind} ${name}`, [cause, details, remedy, command].flat().join('\n')];
        }),
      );

    const entries = STORIES.flatMap(({ entry }) => entry ?? []).sort();
    for (let passedMs = LOOK_MS; passedMs <= NOTICED_MS + BROKEN_MS; passedMs += LOOK_MS) {
      await clock.advance(LOOK_MS);
      for (const id of NODES) {
        const listed = [...listAt(id).keys()].sort();
        expect(listed, `${id} at ${passedMs} ms`).toEqual(
          passedMs < NOTICED_MS ? entries.filter((each) => listed.includes(each)) : entries,
        );
      }
    }
    for (const { entry, says } of STORIES) if (says) expect(listAt('n3').get(entry ?? '')).toMatch(says);
    const history = await cluster.settle(b.lock('overrun').history());
    expect(new Set(history.flatMap(({ endReason }) => endReason ?? []))).toEqual(new Set(['maxHoldMs']));

    const thrown = await cluster.settle(b.lock('once/throwing').history());
    expect(new Set(thrown.flatMap(({ endReason }) => endReason ?? []))).toEqual(new Set(['released']));

    isBroken = false;
    repair();
    await clock.advance(RECOVERED_MS);
    const slow = STORIES.flatMap(({ entry, isSlowToEnd }) => (isSlowToEnd ? [entry] : []));
    for (const id of NODES) expect(slow).toEqual(expect.arrayContaining([...listAt(id).keys()]));
    await clock.advance(RECOVERED_MS);
    for (const id of NODES) expect(listAt(id)).toEqual(new Map());
  },
);

it('gives a runOnce ten minutes if nobody waits, and with a waiter three times its previous run', async () => {
  const cluster = await new ServiceCluster({}, 'manual').start();
  const { clock } = cluster;
  const { problems } = cluster.at('n1');
  problems.start();
  const [a, b] = [await cluster.connect(NODES), await cluster.connect(NODES)];
  const listedAfter = (ms: number): Promise<string[]> =>
    clock.advance(ms).then(() => atOnce(problems.find()).findings.map(({ name }) => name));
  const hang = (): Promise<void> => new Promise(() => undefined);
  void a.runOnce('lone', hang);
  void a.runOnce('report', () => new Promise<void>((end) => void clock.setTimer(100_000, end)), { forMs: 1 });
  await clock.advance(110_000);
  for (const client of [a, b]) void client.runOnce('report', hang, { forMs: 1 });
  expect(await listedAfter(290_000)).toEqual([]);
  expect(await listedAfter(25_000)).toEqual(['report']);
  expect(await listedAfter(190_000)).toEqual(['lone', 'report']);
});

it.each([
  [10, 'maxHoldMs'],
  [9, 'released'],
])('releases at maxHoldMs at cluster version %i, and the history says %s after a restart', async (version, reason) => {
  const cluster = await new ServiceCluster({ maxClusterVersion: version }, 'manual').start();
  const client = await cluster.connect(NODES);
  await cluster.settle(client.lock('plain').acquire({ maxHoldMs: 100 }));
  await cluster.settle(client.lockAll(['one', 'two']).acquire({ maxHoldMs: 100 }));
  await cluster.clock.advance(1_000);
  await cluster.restart('n2');
  const other = await cluster.connect(['n2']);
  for (const name of ['plain', 'one', 'two'])
    expect(await cluster.settle(other.lock(name).history())).toMatchObject([{ endReason: reason }]);
});

it('gives the locks of a deadlock one command, and spares the worker that it frees', async () => {
  const cluster = await new ServiceCluster({}, 'manual').start();
  const { problems } = cluster.at('n1');
  problems.start();
  const connect = (): Promise<Latchkey> => cluster.connect(NODES, (opened) => opened);
  const [a, b] = await cluster.settle(Promise.all([connect(), connect()]));
  const first = await cluster.settle(a.lock('ab/1').acquire());
  const second = await cluster.settle(b.lock('ab/2').acquire());
  for (const waiting of [a.lock('ab/2').acquire(), b.lock('ab/1').acquire()]) waiting.catch(() => undefined);
  const commands = (mayRead = true): string[] =>
    atOnce(problems.find()).findings.map(({ describe }) => describe(() => mayRead).command);
  const unlockFirst = `latchkey unlock ab/1 --fencing-token ${first.fencingToken}`;
  const unlockSecond = `latchkey unlock ab/2 --fencing-token ${second.fencingToken}`;

  await cluster.clock.advance(65_000);
  expect(commands()).toEqual([unlockFirst, unlockFirst]);
  expect(commands(false)).toEqual([unlockFirst, unlockSecond]);

  await cluster.settle(first.release());
  await cluster.clock.advance(1_000);
  expect(commands()).toEqual(['latchkey locks ab/2']);
  await cluster.clock.advance(60_000);
  expect(commands()).toEqual([unlockSecond]);
});

it('lists a lock that changes hands, once a caller has waited for five minutes', async () => {
  const cluster = await new ServiceCluster({}, 'manual').start();
  const { clock } = cluster;
  const { problems } = cluster.at('n1');
  problems.start();
  const work = (): Promise<void> => new Promise((end) => void clock.setTimer(55_000, end));
  for (let count = 0; count < 7; count += 1) void (await cluster.connect(NODES)).lock('ledger').run(work);
  const causesAfter = (ms: number): Promise<string[]> =>
    clock.advance(ms).then(() => atOnce(problems.find()).findings.map(({ describe }) => describe(() => true).cause));
  expect(await causesAfter(290_000)).toEqual([]);
  expect(await causesAfter(20_000)).toEqual([expect.stringMatching(/changes hands, but .* has waited for 5 min/)]);
  expect(await causesAfter(30_000)).toEqual([]);
});
