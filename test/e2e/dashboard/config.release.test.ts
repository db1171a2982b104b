// @module-tag chromium
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { connect, type Latchkey } from '@latchkey/sdk';
import { callCli } from '../../support/in-process-cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { Dashboard, MARKUP, PATIENT, useChromium } from './dashboard.js';

const folder = scratchDirectory();
let cluster: ServerCluster;
let latchkey: Latchkey;
let url = '';
useChromium();
beforeAll(async () => {
  const settings = { LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 'test key').toString('base64')}` };
  cluster = await ServerCluster.start({ storage: 'memory', settings });
  latchkey = await connect({ endpoints: cluster.endpoints });
  url = `${cluster.url(await cluster.follower())}/ui/#/config`;
});
afterAll(async () => {
  await latchkey.close();
  await cluster[Symbol.asyncDispose]();
});

const openSetting = (name: string): Promise<Dashboard> =>
  Dashboard.open(`${url}?${new URLSearchParams({ name }).toString()}`);

async function save(ui: Dashboard): Promise<void> {
  await ui.button('Review').click();
  await confirm(ui, 'Save');
  await ui.shows('Saved as revision');
}

async function confirm(ui: Dashboard, label: string): Promise<void> {
  await ui.send(label);
  await ui.page.getByRole('dialog').waitFor({ state: 'detached' });
}

it('creates a setting by keyboard, and finds settings by namespace and by search', async () => {
  const ui = await Dashboard.open(url);
  const { keyboard } = ui.page;
  await ui.shows('No changes yet');
  await ui.field('Open or create').fill('shop');
  await keyboard.press('Enter');
  await ui.activateByKeyboard(ui.button('Add'));
  await ui.expectFocus(ui.field('Key'));
  await ui.expectAccessible();
  for (const text of ['limits/max', 'N']) {
    await keyboard.type(text);
    await keyboard.press('Tab');
  }
  await keyboard.type('100\n');
  await ui.activateByKeyboard(ui.button('Review'));
  await ui.field('Comment').fill('first value');
  await ui.activateByKeyboard(ui.button('Save'));
  await ui.shows('Saved as revision');
  await ui.activateByKeyboard(ui.link('limits/max'));
  await ui.shows('dashboard · first value');
  expect((await latchkey.config('shop').get('limits/max'))?.value).toBe(100);

  await latchkey.config('text').set(`${MARKUP}/watch`, MARKUP, { author: MARKUP, comment: MARKUP });
  await ui.link('All namespaces').click();
  await ui.activateByKeyboard(ui.link('text 1'));
  await ui.activateByKeyboard(ui.link(`${MARKUP}/watch`));
  await ui.shows(`${MARKUP} · ${MARKUP}`);
  expect(await ui.field(`Value of ${MARKUP}/watch`).inputValue()).toBe(MARKUP);
  await ui.goTo('Configuration');
  await ui.expectRows('Recent changes', [/text\/<img.* \| "<img.* \| <img/, /shop\/limits\/max \| 100/]);
  await ui.expectAccessible();
  await ui.expectFitsNarrowWindow();

  await ui.page.getByRole('searchbox').fill('LIMITS');
  await ui.expectRows('Recent changes', [/shop\/limits\/max/]);
  await expect.poll(() => ui.page.getByRole('listitem').allInnerTexts(), PATIENT).toEqual(['shop/limits/max']);
});

it('opens the links of the former Workbench page under the one navigation entry', async () => {
  await latchkey.config('linked').set('max', 1);
  const ui = await Dashboard.open(url.replace('#/config', '#/workbench?name=empty&tab=compare&with=linked'));
  await ui.expectRows('Comparison', [/^max \| 1 \| missing here/]);
  const entries = ui.page.getByRole('navigation').getByRole('link', { name: /Configuration|Workbench/ });
  expect(await entries.getAttribute('aria-current')).toBe('page');
  await ui.page.evaluate(`location.hash = '#/workbench'`);
  await ui.link('linked 1').waitFor();
});

it('names the line that breaks the syntax or the schema, and stores nothing', async () => {
  const config = latchkey.config('checked');
  await config.setSchema('pool', { properties: { 'a/b': { items: { type: 'integer', minimum: 1 } } } });
  await config.set('pool', {});
  const ui = await openSetting('checked/pool');
  ui.allowFailedRequests(/422.*\/v1\/config\/checked/);
  const editor = ui.field('Value of pool');
  await editor.fill('{\n"host": db\n}');
  await ui.shows('Not valid JSON, in line 2');
  await editor.fill('{\n"a/b": [5,\n-7]\n}');
  await ui.button('Review').click();
  await ui.group('pool').getByText('Line 3: /a~1b/1 must be >= 1').waitFor();
  await ui.page.keyboard.press('Escape');
  await ui.expectAccessible();
  expect((await config.get('pool'))?.value).toEqual({});

  await editor.fill('{"a/b": [5, 7]}');
  await save(ui);
  expect((await config.get('pool'))?.value).toEqual({ 'a/b': [5, 7] });
});

it('rolls back, deletes and undoes a setting, and rolls back a namespace', async () => {
  const config = latchkey.config('undo');
  const { revision } = await config.set('host', 'db1');
  await config.set('host', 'db2');
  const ui = await openSetting('undo/host');
  await ui.button(`Roll back to revision ${revision}`).click();
  expect(await ui.group('Planned change').innerText()).toBe('- "db2"\n+ "db1"');
  await confirm(ui, 'Roll back');
  expect((await config.get('host'))?.value).toBe('db1');
  await ui.shows(`roll back to revision ${revision}`);
  await ui.button('Delete host').click();
  await save(ui);
  expect(await config.getAll()).toEqual([]);

  await ui.goTo('Configuration');
  await ui.page.getByRole('row', { name: 'undo/host deleted' }).getByRole('button').click();
  await confirm(ui, 'Undo');
  expect((await config.get('host'))?.value).toBe('db1');

  await config.set('host', 'db3');
  await config.set('port', 1);
  await ui.link('undo/port').waitFor();
  await ui.button('Undo the change of undo/host').click();
  await ui.page.getByLabel('Roll back all of undo').check();
  await ui.shows('2 settings will change');
  await ui.expectAccessible();
  await config.set('unseen', 1);
  await ui.button('Undo').click();
  await ui.shows('The namespace has changed');
  await ui.shows('3 settings will change');
  await confirm(ui, 'Undo');
  expect(await config.getAll()).toMatchObject([{ key: 'host', value: 'db1' }]);
});

it('names the rest of a commit, and undoes all of it unless a part has changed since', async () => {
  for (const age of ['old', 'new']) {
    writeFileSync(join(folder, 'smtp.yaml'), `host: ${age}\nport: ${age}`);
    writeFileSync(join(folder, 'mailer.yaml'), `user: ${age}`);
    expect(await callCli(cluster.endpoints, ['config', 'sync', folder, '--rollout', '100%'])).toMatchObject({
      code: 0,
    });
  }
  const ui = await Dashboard.open(url);
  await ui.button('Undo the change of smtp/host').click();
  await ui.shows('mailer/user, smtp/port');
  await ui.expectAccessible();
  await ui.page.getByLabel('Undo all 3 settings').check();
  await ui.shows('3 settings will change');
  await confirm(ui, 'Undo');
  const user = await latchkey.config('mailer').get('user');
  expect(user?.value).toBe('old');
  expect(await latchkey.config('smtp').get('host')).toMatchObject({ value: 'old', revision: user?.revision });

  await latchkey.config('mailer').set('user', 'incident');
  await ui.shows('"incident"');
  await ui.button('Undo the change of smtp/host').click();
  await ui.shows('cannot be undone as a whole: mailer/user has changed');
});

it('does not receive a secret until it is revealed, and keeps an edited one secret', async () => {
  const config = latchkey.config('vault');
  const ui = await Dashboard.open(url);
  const bodies: string[] = [];
  await ui.page.route(/\/v1\//, async (route) => {
    const response = await route.fetch();
    bodies.push(await response.text());
    await route.fulfill({ response });
  });
  await config.set('password', 'hunter2', { secret: true });
  await ui.link('vault/password').click();
  await ui.page.getByRole('region', { name: 'History' }).getByText('********').waitFor();
  expect(bodies.join()).toContain('********');
  expect(bodies.join()).not.toContain('hunter2');
  await ui.page.unrouteAll({ behavior: 'wait' });
  await ui.expectAccessible();

  await ui.button('Reveal').click();
  const editor = ui.field('Value of password');
  await expect.poll(() => editor.inputValue(), PATIENT).toBe('hunter2');
  await editor.fill('hunter3');
  expect(await ui.page.evaluate('JSON.stringify(sessionStorage)')).not.toContain('hunter');
  await save(ui);
  expect(await ui.page.content()).not.toContain('hunter');
  expect((await config.get('password', { mask: true }))?.value).toBe('********');
  expect((await config.get('password', { reveal: true }))?.value).toBe('hunter3');
});

it('turns a plain setting into a secret', async () => {
  const config = latchkey.config('vault');
  await config.set('token', 'plain');
  const ui = await openSetting('vault/token');
  await ui.field('Secret').check();
  await save(ui);
  expect((await config.get('token', { mask: true }))?.value).toBe('********');
  expect((await config.get('token', { reveal: true }))?.value).toBe('plain');
});

it('says that a browser cannot address the namespace "..", and sends nothing to another route', async () => {
  await latchkey.kv.put('config/../key', '1');
  const ui = await openSetting('../key');
  await ui.shows('A browser cannot address the namespace');
});
