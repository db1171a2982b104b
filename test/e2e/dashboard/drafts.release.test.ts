// @module-tag chromium
import type { Locator } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { connect, type Latchkey } from '@latchkey/sdk';
import { ServerCluster } from '../../support/server-cluster.js';
import { Dashboard, MARKUP, PATIENT, useChromium } from './dashboard.js';

let cluster: ServerCluster;
let latchkey: Latchkey;
useChromium();
beforeAll(async () => {
  const settings = { LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 'test key').toString('base64')}` };
  cluster = await ServerCluster.start({ size: 1, storage: 'memory', settings });
  latchkey = await connect({ endpoints: cluster.endpoints });
});
afterAll(async () => {
  await latchkey.close();
  await cluster[Symbol.asyncDispose]();
});

async function open(namespace: string, values: Record<string, unknown>): Promise<Dashboard> {
  await latchkey.config(namespace).apply(Object.entries(values).map(([key, value]) => ({ key, value })));
  return Dashboard.open(`${cluster.url('n1')}/ui/#/config?name=${namespace}`);
}

async function stored(namespace: string): Promise<Record<string, unknown>> {
  const entries = await latchkey.config(namespace).getAll('', { reveal: true });
  return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
}

const rowOf = (ui: Dashboard, key: string): Locator => ui.page.getByRole('row').filter({ has: ui.link(key) });

async function save(ui: Dashboard): Promise<void> {
  await ui.send('Save');
  await ui.shows('Saved as revision');
}

it('saves a draft of typed fields in one revision, and changes a type only with consent', async () => {
  const config = latchkey.config('shop');
  await config.setSchema('log', { enum: ['info', 'debug'], description: 'How much the service logs' });
  const pool = { size: 5, tls: true };
  const ui = await open('shop', { enabled: true, id: 1, log: 'info', old: MARKUP, pool, title: 'a\r\nb' });
  await ui.field('Value of enabled').press('Space');
  await ui.field('Value of log').selectOption('debug');
  await ui.field('Value of pool').fill('{"size": 5, "tls": "require"}');
  await ui.shows('/tls changes from boolean to text.');
  expect(await ui.field('Value of title').inputValue()).toBe('"a\\r\\nb"');
  await ui.field('Value of id').fill('12345678901234567890');
  await ui.shows('cannot be stored exactly');
  await ui.button('Delete old').click();
  await ui.expectAccessible();
  await ui.field('Type of id').selectOption('Text');
  await ui.button('Add').click();
  await ui.expectFocus(ui.field('Key'));
  for (const text of ['limits/max', 'N']) {
    await ui.page.keyboard.type(text);
    await ui.page.keyboard.press('Tab');
  }
  await ui.page.keyboard.type('100\n');
  await ui.shows('4 edited, 1 new, 1 deleted');
  await ui.expectFitsNarrowWindow();

  await ui.button('Review').click();
  expect(await ui.group('Change of id').innerText()).toBe('- 1\n+ "12345678901234567890"');
  expect(await ui.button('Save').isDisabled()).toBe(true);
  await ui.expectAccessible();
  await ui.shows('No running instance');
  await ui.page.getByLabel('Change the type of 2 settings').check();
  await ui.field('Comment').fill('sale');
  await save(ui);
  await ui.expectFocus(ui.page.getByRole('region', { name: 'Draft' }));
  expect(await stored('shop')).toEqual({
    enabled: false,
    id: '12345678901234567890',
    'limits/max': 100,
    log: 'debug',
    pool: { size: 5, tls: 'require' },
    title: 'a\r\nb',
  });
  const [last, other] = [(await config.history('id')).at(-1), (await config.history('old')).at(-1)];
  expect(last).toMatchObject({ revision: other?.revision, comment: 'sale' });

  await ui.link('enabled').click();
  await ui.shows('dashboard · sale');
  await ui.field('Type of enabled').selectOption('Text');
  await ui.shows('The type changes from boolean to text.');
});

it('keeps a draft over a reload, without its secrets, and resolves concurrent changes key by key', async () => {
  const config = latchkey.config('race');
  await config.set('password', 'hunter2', { secret: true });
  const ui = await open('race', { a: 1, b: 1 });
  for (const key of ['a', 'b']) await ui.field(`Value of ${key}`).fill('2');
  await ui.field('Value of password').fill('hunter3');
  expect(await ui.page.evaluate('JSON.stringify([sessionStorage, localStorage])')).not.toContain('hunter');
  await config.set('a', 3);
  await ui.reloadDespiteWarning();
  await ui.shows('Type the secret');
  await ui.field('Value of password').fill('hunter3');
  await rowOf(ui, 'a').getByText('changed meanwhile').waitFor();

  await ui.button('Review').click();
  expect(await ui.group('Their change of a').innerText()).toBe('- 1\n+ 3');
  expect(await ui.page.getByRole('dialog').innerText()).not.toContain('hunter');
  expect(await ui.button('Save').isDisabled()).toBe(true);
  await ui.button('Keep my edit').click();

  // A change that the page has not seen yet.
  await ui.page.route(/\/-\/changes/, (route) => config.delete('b').then(() => route.continue()), { times: 1 });
  ui.allowFailedRequests(/(409|412).*\/-\/changes/);
  await ui.send('Save');
  await ui.shows('Another client deleted this setting');
  expect(await stored('race')).toEqual({ a: 3, password: 'hunter2' });
  await ui.button('Keep theirs').click();
  await save(ui);
  expect(await stored('race')).toEqual({ a: 2, password: 'hunter3' });
  expect((await config.get('password', { mask: true }))?.value).toBe('********');
});

it('edits schemas, and shows their violations and other refusals at the keys', async () => {
  const config = latchkey.config('checked');
  const ui = await open('checked', { 'limits/max': 5, 'limits/min': 0, ratio: 1 });
  ui.allowFailedRequests(/(400|422).*\/v1\/config\/checked/);
  await ui.tab('Schemas').click();
  await ui.button('Add a schema').click();
  await ui.page.getByLabel('Key prefix').fill('limits/');
  await ui.field('JSON Schema').fill('{"minimum": 1}');
  await ui.page.keyboard.press('Escape');
  await ui.send('Save');
  await ui.expectRows('Violations', [/^limits\/min \| The value must be >= 1/]);
  await config.setSchema('limits/', { maximum: 99 });
  await ui.field('JSON Schema').fill('{"maximum": 9}');
  await ui.send('Save');
  await ui.button('Overwrite').click();
  await ui.button('Edit the schema of limits/*').waitFor();
  await ui.page.getByRole('dialog').waitFor({ state: 'detached' });
  expect(await config.schemas()).toMatchObject([{ prefix: 'limits/', schema: { maximum: 9 } }]);

  await ui.tab('Values').click();
  await ui.field('Value of limits/max').fill('10');
  await ui.field('Value of ratio').fill('1e-400');
  await ui.button('Review').click();
  await ui.group('ratio').getByText('1e-400 cannot be stored exactly').waitFor();
  await ui.page.keyboard.press('Escape');
  await ui.button('Revert ratio').click();
  await ui.button('Review').click();
  await ui.group('limits/max').getByText('must be <= 9').waitFor();
  await ui.page.keyboard.press('Escape');
  await rowOf(ui, 'limits/max').getByText('must be <= 9').waitFor();

  await ui.tab('Schemas').click();
  await ui.button('Remove the schema of limits/*').click();
  await ui.button('Remove').click();
  await ui.shows('No schemas');
  await ui.button('Review').click();
  await save(ui);
  expect(await stored('checked')).toEqual({ 'limits/max': 10, 'limits/min': 0, ratio: 1 });
});

it('imports a file into the draft, and one with secrets directly', async () => {
  const ui = await open('files', { 'db/host': 'db1', 'db/port': 5432, unused: 1 });
  ui.allowFailedRequests(/400.*\/-\/import/);
  await ui.button('Import').click();
  await ui.chooseFile('app.yml', 'db:\n  host: [');
  await ui.shows(/app\.yml:2/);
  await ui.page.getByLabel('Delete the settings that the file lacks').check();
  await ui.chooseFile('app.yml', 'db:\n  host: dé2\n  port: 5432\nversion: 1.10\n');
  await ui.shows('1 edited, 1 new, 1 deleted');
  await ui.shows('1 warning');
  await ui.expectAccessible();
  await ui.button('Add to draft').click();
  await ui.button('Review').click();
  await save(ui);
  expect(await stored('files')).toEqual({ 'db/host': 'dé2', 'db/port': 5432, version: 1.1 });

  await ui.button('Import').click();
  await ui.page.getByLabel('Store all values as secrets').check();
  await ui.chooseFile('.env', 'TOKEN=hunter2');
  await ui.button('Save').waitFor();
  await latchkey.config('files').set('TOKEN', 'theirs');
  await ui.send('Save');
  await ui.shows('The namespace has changed');
  await ui.shows('1 edited');
  // Their value is about to become a secret.
  expect(await ui.group('Change of TOKEN').innerText()).not.toContain('theirs');
  await ui.send('Save');
  await rowOf(ui, 'TOKEN').getByText('secret').waitFor();
  expect(await stored('files')).toMatchObject({ TOKEN: 'hunter2' });
});

it('imports flags whole, switches one, and keeps its targeting', async () => {
  const targeting = { if: [{ var: 'beta' }, 'on', null] };
  const flag = { state: 'ENABLED', variants: { on: true, off: false, [MARKUP]: false }, defaultVariant: 'off' };
  const ui = await open('flags', { plain: flag });
  const importFile = async (content: object): Promise<void> => {
    await ui.chooseFile('flags.json', JSON.stringify(content));
    await ui.shows(/^1 new/);
    await ui.button('Add to draft').click();
  };
  await ui.button('Import').click();
  await ui.field('Format').selectOption('flagd');
  await importFile({ flags: { checkout: { ...flag, targeting } } });
  await ui.button('Import').click();
  await ui.field('Depth of keys').fill('1');
  await importFile({ banner: flag });

  const checkout = ui.group('Value of checkout');
  await checkout.getByText('Targeting can override the default').waitFor();
  await checkout.getByLabel('Default variant').selectOption('Default: on (true)');
  await ui.group('Value of banner').getByLabel('Default variant').selectOption('No default variant');
  await ui.group('Value of plain').getByRole('switch').press('Space');
  await ui.shows('Every caller gets its own default value');
  await ui.expectAccessible();
  await ui.expectFitsNarrowWindow();
  await ui.button('Edit as JSON', checkout).click();
  const json = ui.field('Value of checkout');
  await json.fill((await json.inputValue()).replace('beta', 'staff'));
  await ui.button('Review').click();
  await save(ui);
  expect(await stored('flags')).toEqual({
    banner: { state: 'ENABLED', variants: flag.variants },
    checkout: { ...flag, defaultVariant: 'on', targeting: { if: [{ var: 'staff' }, 'on', null] } },
    plain: { ...flag, state: 'DISABLED' },
  });
});

it('compares two namespaces, and copies what differs but no secret', async () => {
  const theirs = { extra: 'x', max: 200, pool: { b: 2, a: 1 }, port: '80' };
  await latchkey
    .config('staging')
    .apply([
      ...Object.entries(theirs).map(([key, value]) => ({ key, value })),
      { key: 'token', value: 's', secret: true },
    ]);
  const ui = await open('production', { local: true, max: 100, pool: { a: 1, b: 2 }, port: 80 });
  await ui.tab('Values').press('ArrowRight');
  await ui.field('Other namespace').fill('staging');
  await ui.page.keyboard.press('Enter');
  await ui.expectRows('Comparison', [
    /^extra .*missing here/,
    /^local .*only here/,
    /^max \| 100 \| 200 \| differs/,
    /^port \| 80 \| "80" \| type differs/,
    /^token \| \*{8} \| missing here$/,
  ]);
  await ui.button('Copy all to draft').click();
  await ui.button('Revert port').click();
  await ui.expectFitsNarrowWindow();
  await ui.link('All namespaces').click();
  await ui.page.getByRole('region', { name: 'Your drafts' }).getByRole('link', { name: 'production' }).click();
  await ui.button('Review').click();
  await save(ui);
  expect(await stored('production')).toEqual({ extra: 'x', local: true, max: 200, pool: { a: 1, b: 2 }, port: 80 });
});

it('reaches the settings beyond one response by their prefix, and notices a conflict there', async () => {
  const config = latchkey.config('large');
  for (let index = 0; index < 8; index += 1) await config.set(`blob/${index}`, '-'.repeat(380_000), { secret: true });
  const ui = await open('large', { last: 1 });
  await ui.field('Key prefix').fill('la');
  await ui.field('Value of last').fill('2');
  await ui.field('Key prefix').fill('none');
  await expect.poll(() => rowOf(ui, 'last').innerText(), PATIENT).not.toMatch(/\d\d:\d\d/);
  await config.set('last', 3);
  await ui.button('Review').click();
  await ui.button('Keep my edit').click();
  await save(ui);
  expect((await config.get('last'))?.value).toBe(2);
});
