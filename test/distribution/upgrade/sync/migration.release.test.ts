// What 0.5.0 has synced, and what people have changed since, after an upgrade.
import type { Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { NAMESPACES, recordOf, type Folder } from '../../../e2e/sync-laws/company.js';
import { edited, filesOf } from '../../../e2e/sync-laws/folder.js';
import { stepsOf } from '../../../e2e/sync-laws/steps.js';
import { environmentNumber } from '../../../support/environment-number.js';
import type { ServerCluster } from '../../../support/server-cluster.js';
import { clientOf, Pipeline, prepareNode, runAs, viewOf } from './pipeline.js';

const FIRST_SEED = environmentNumber('SYNC_FIRST_SEED', 1);
const SEEDS = Array.from({ length: environmentNumber('SYNC_SEEDS', 12) }, (_, index) => FIRST_SEED + index);
/** Each namespace gets the same edits, and its name says what happens between the upgrade and its first sync. */
const EDITED = ['nothing', 'purge', 'retention', 'imitation', 'old-cli'];
const TEXT = 'checkout: true\nmax: 100\nbanner: hi\nplain: 1\nobsolete: 1';

let cluster: ServerCluster;
let person: Latchkey;
const pasts = new Map<number, { pipeline: Pipeline; views: string[]; code: number | null }>();

const viewsOf = (seed: number): Promise<string[]> =>
  Promise.all(
    NAMESPACES.map((_, at) => viewOf(person, ...NAMESPACES.slice(0, at + 1).map((name) => `${seed}-${name}`))),
  );

/** Plays a sequence of the model test with 0.5.0, faults included. All files are in one folder. */
async function playPast(seed: number): Promise<void> {
  const pipeline = new Pipeline(cluster);
  const sync = async (next: Folder): Promise<number | null> =>
    (await pipeline.commit(filesOf(next, `${seed}-`)).run('old', 'sync')).code;
  let folder: Folder = recordOf(NAMESPACES, (name) => ({ name }));
  expect(await sync(folder)).toBe(0);
  for (const step of stepsOf(seed)) {
    if (step.type === 'commit') {
      const next = step.edits.reduce((each, edit) => edited(each, edit, new Map()), folder);
      if ((await sync(next)) === 0) folder = next;
      continue;
    }
    const config = person.config(`${seed}-${step.namespace}`);
    if (!('key' in step)) await (step.type === 'purge' ? config.purgeHistory() : config.setRetention({ versions: 1 }));
    else if (step.value === undefined) await config.delete(step.key);
    else await config.set(step.key, step.value, { secret: step.type === 'secret' });
  }
  pasts.set(seed, { pipeline, code: await sync(folder), views: await viewsOf(seed) });
}

const oddFiles = (isFinal: boolean): Record<string, string> => ({
  'base.yaml': 'rate: {normal: 10, burst: 30}',
  'orders.yaml': isFinal
    ? 'rate: {normal: 5}\nroutes: {/b: 1, /a: 2}'
    : 'rate: {normal: 5, /login: 1}\nroutes: {/a: 2, /b: 1}',
  'vars.env': `PORT=80\n${isFinal ? 'DB_HOST' : 'db_host'}=db1`,
});

beforeAll(async () => {
  cluster = await prepareNode();
  await runAs(cluster, 'old');
  person = await clientOf(cluster);
  for (const seed of SEEDS) await playPast(seed);
  await person.config('vars').set('port', 80);
  for (const isFinal of [false, true]) await new Pipeline(cluster).commit(oddFiles(isFinal)).syncs('old');
  await person.config('typed').set('DEBUG', false);
  await new Pipeline(cluster).commit({ 'typed.env': 'DEBUG=false' }).syncs('old');
  for (const name of EDITED) {
    await new Pipeline(cluster).commit({ [`${name}.yaml`]: TEXT }).syncs('old');
    await person.config(name).set('checkout', false, { author: 'ada', comment: 'incident 7' });
    await person.config(name).delete('banner');
    await person.config(name).set('extra', 1);
  }
  await person.close();
  await runAs(cluster, 'new');
  person = await clientOf(cluster);
}, 600_000);
afterAll(() => cluster[Symbol.asyncDispose]());
afterAll(() => person.close());

it.each(EDITED)('keeps the hand edits and the bases; before the first sync: %s', async (name) => {
  const [config, pipeline] = [person.config(name), new Pipeline(cluster)];
  const commit = (text: string): Pipeline => pipeline.commit({ [`${name}.yaml`]: text });
  await config.set('max', 5, { comment: name === 'imitation' ? `[sync ${name}.yaml]` : 'incident 8' });
  if (name === 'purge') await config.purgeHistory();
  if (name === 'retention') await config.setRetention({ versions: 1 });
  if (name === 'old-cli') await commit(TEXT).syncs('old');
  const next = TEXT.replace('plain: 1\nobsolete: 1', 'plain: 2');
  expect(await commit(next).syncs('new')).toContain('incident 7');
  expect(await viewOf(person, name)).toBe('{"checkout":false,"extra":1,"max":5,"plain":2}');
  // 0.5.0 made no fingerprint that could stand in for a purged base.
  const [code, text] = name === 'purge' ? [0, 'the last synced value was purged'] : [10, 'max is in conflict'];
  expect(await commit(next.replace('100', '200')).syncs('new', code)).toContain(text);
  expect(await config.get('max')).toMatchObject({ value: 5 });
});

it('keeps the forms that 0.5.0 took from earlier files, also for a source that takes them over', async () => {
  const pipeline = new Pipeline(cluster).commit(oddFiles(true));
  for (const flags of [[], [], ['--source', 'shop', '--take-over'], ['--source', 'shop']]) {
    await pipeline.syncs('new', 0, ...flags);
    expect(await viewOf(person, 'base', 'orders', 'vars')).toBe(
      '{"db_host":"db1","port":80,"rate":{"normal":5},"routes":{"/a":2,"/b":1}}',
    );
  }
});

it('gives a type of 0.5.0 back when the first commit after the upgrade is reverted', async () => {
  for (const text of ['DEBUG=', 'DEBUG=false']) await new Pipeline(cluster).commit({ 'typed.env': text }).syncs('new');
  expect(await viewOf(person, 'typed')).toBe('{"DEBUG":false}');
});

it.each(SEEDS)('changes no value for unchanged files, after the past of seed %i', async (seed) => {
  const past = pasts.get(seed) ?? expect.unreachable();
  for (const cli of ['new', 'old', 'new'] as const) {
    const { code, stdout, stderr } = await past.pipeline.run(cli, 'sync');
    expect([0, past.code], `${cli}: ${stdout}${stderr}`).toContain(code);
    expect(await viewsOf(seed), `${cli}: ${stdout}`).toEqual(past.views);
  }
});
