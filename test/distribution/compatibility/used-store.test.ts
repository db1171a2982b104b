// `fixtures/0.5.0/used` is the embedded store of one node of 0.5.0, copied after a stop. That release's CLI and SDK made it:
// - For each entry of `pasts.json`, the steps of a seed of test/e2e/sync-laws: syncs, hand edits, secrets and purges. The
//   entry has the last files, the exit code of their sync, and what a reader of each first few layers then got.
// - For each name of EDITED, a sync of TEXT. Then a person set `checkout` to false, deleted `banner` and added `extra`.
// - Syncs of ODD_FILES and of `DEBUG=false`, after files and values with other orders, spellings and types.
// - A yearly job `nightly`, whose run three deploys interrupted, so that the fourth replica gave it up.
import type { CronContext, Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { clientOf, KEYS, Pipeline, prepareNode, restart, viewOf } from '../../e2e/sync/pipeline.js';
import type { ServerCluster } from '../../support/server-cluster.js';
import { Fixtures } from './fixture.js';

type Past = {
  readonly seed: number;
  readonly files: Record<string, string>;
  readonly code: number;
  readonly layers: readonly string[];
  readonly views: readonly string[];
};

/** Each name says what happens between the upgrade and the namespace's first sync. */
const EDITED = ['nothing', 'purge', 'retention', 'imitation'];
const TEXT = 'checkout: true\nmax: 100\nbanner: hi\nplain: 1\nobsolete: 1';
const ODD_FILES = {
  'base.yaml': 'rate: {normal: 10, burst: 30}',
  'orders.yaml': 'rate: {normal: 5}\nroutes: {/b: 1, /a: 2}',
  'vars.env': 'PORT=80\nDB_HOST=db1',
};

const fixtures = new Fixtures('0.5.0/used');
const { clusterId, fireTimeMs } = fixtures.json<{ clusterId: string; fireTimeMs: number }>('store.json');
let cluster: ServerCluster;
let person: Latchkey;

beforeAll(async () => {
  cluster = await prepareNode({ ...KEYS, LATCHKEY_CLUSTER_ID: clusterId });
  fixtures.copyStore('n1', cluster.dataDirectory('n1'));
  await restart(cluster);
  person = await clientOf(cluster);
});
afterAll(() => cluster[Symbol.asyncDispose]());
afterAll(() => person.close());

it.each(fixtures.json<Past[]>('pasts.json'))('changes no value for the unchanged files of seed $seed', async (past) => {
  const views = (): Promise<string[]> =>
    Promise.all(past.layers.map((_, at) => viewOf(person, ...past.layers.slice(0, at + 1))));
  expect(await views()).toEqual(past.views);
  const pipeline = new Pipeline(cluster).commit(past.files);
  for (const round of ['first', 'second']) {
    const { code, stdout, stderr } = await pipeline.run();
    expect([0, past.code], `${round} sync: ${stdout}${stderr}`).toContain(code);
    expect(await views(), `${round} sync: ${stdout}`).toEqual(past.views);
  }
});

it.each(EDITED)('keeps the hand edits and the bases; before the first sync: %s', async (name) => {
  const [config, pipeline] = [person.config(name), new Pipeline(cluster)];
  const commit = (text: string): Pipeline => pipeline.commit({ [`${name}.yaml`]: text });
  await config.set('max', 5, { comment: name === 'imitation' ? `[sync ${name}.yaml]` : 'incident 8' });
  if (name === 'purge') await config.purgeHistory();
  if (name === 'retention') await config.setRetention({ versions: 1 });
  const next = TEXT.replace('plain: 1\nobsolete: 1', 'plain: 2');
  expect(await commit(next).syncs()).toContain('incident 7');
  expect(await viewOf(person, name)).toBe('{"checkout":false,"extra":1,"max":5,"plain":2}');
  // 0.5.0 made no fingerprint that could stand in for a purged base.
  const [code, text] = name === 'purge' ? [0, 'the last synced value was purged'] : [10, 'max is in conflict'];
  expect(await commit(next.replace('100', '200')).syncs(code)).toContain(text);
  expect(await config.get('max')).toMatchObject({ value: 5 });
});

it('keeps the forms that 0.5.0 took from earlier files, also for a source that takes them over', async () => {
  const pipeline = new Pipeline(cluster).commit(ODD_FILES);
  for (const flags of [[], [], ['--source', 'shop', '--take-over'], ['--source', 'shop']]) {
    await pipeline.syncs(0, flags);
    expect(await viewOf(person, 'base', 'orders', 'vars')).toBe(
      '{"db_host":"db1","port":80,"rate":{"normal":5},"routes":{"/a":2,"/b":1}}',
    );
  }
});

it('gives a type of 0.5.0 back when the first commit after the upgrade is reverted', async () => {
  for (const text of ['DEBUG=', 'DEBUG=false']) await new Pipeline(cluster).commit({ 'typed.env': text }).syncs();
  expect(await viewOf(person, 'typed')).toBe('{"DEBUG":false}');
});

it('makes the run that the replicas of 0.5.0 gave up in a deploy, or that of a later year', async () => {
  const work = vi.fn<(context: CronContext) => void>();
  await using _job = await person.cron('nightly', '@yearly', work, { catchUp: true });
  await expect.poll(() => person.job('nightly').status()).toMatchObject({ state: 'ok' });
  expect(work).toHaveBeenCalledOnce();
  expect(work.mock.calls[0]?.[0].fireTime.getTime()).toBeGreaterThanOrEqual(fireTimeMs);
});
