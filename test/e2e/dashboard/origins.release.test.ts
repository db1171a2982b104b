// @module-tag chromium
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { connect } from '@latchkey/sdk';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { run, runCli } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { Dashboard, MARKUP, useChromium } from './dashboard.js';

useChromium();

it("shows an instance's value and layer, the keys of files, and hand edits", async () => {
  const settings = { LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 'test key').toString('base64')}` };
  await using cluster = await ServerCluster.start({ size: 1, storage: 'memory', settings });
  const folder = mkdtempSync(join(tmpdir(), 'latchkey-origins-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'base.yaml'), 'limits: { max: 100, min: 1 }\nmode: fast\npassword: hunter2\nregion: eu');
  writeFileSync(join(folder, 'prod.yaml'), 'limits: { max: 200 }');
  await runCli(cluster.endpoints, ['config', 'sync', folder]);
  await using orders = await connect({ endpoints: cluster.endpoints, sessionTtlMs: 120_000, clientName: 'orders' });
  await orders.config('base').set('mode', 'off', { author: 'on-call', comment: 'incident' });
  await orders.config('base').set('password', 'hunter3', { secret: true });
  await orders.config('base').delete('region', { author: 'on-call', comment: MARKUP });
  await orders.layers(['base', 'prod']).live('limits');

  const ui = await Dashboard.open(`${cluster.url('n1')}/ui/#/config?name=base`);
  await ui.expectRows('Values', [
    /^region deleted by hand Deleted by on-call at [\d :-]+: <img.* \| base.yaml has "eu" Restore/,
    /^limits\/max base.yaml orders: 1 instance has 200 from prod/,
    /^limits\/min base.yaml orders: 1 instance has 1 from base/,
    /^mode edited by hand Edited by on-call at [\d :-]+: incident base.yaml has "fast"/,
    /^password edited by hand secret Edited .*base.yaml has \*{8}/,
  ]);
  await ui.expectAccessible();
  await ui.expectFitsNarrowWindow();
  expect(await ui.field('Value of region').count()).toBe(0);
  await ui.button('Restore region').click();
  await ui.button('Restore', ui.dialog('Restore base/region?')).click();
  await ui.page.getByText('deleted by hand').waitFor({ state: 'detached' });
  expect((await orders.config('base').get('region'))?.value).toBe('eu');
  const plan = await runCli(cluster.endpoints, ['config', 'plan', folder]);
  expect(plan.stdout.match(/^! \w+/gm)).toEqual(['! mode', '! password']);
  await ui.link('limits/max').click();
  await ui.button('Back to all values').waitFor();
  await ui.field('Value of limits/max').fill('150');
  await ui.shows('This edit stays until base.yaml changes this key.');
  await ui.shows('orders: 1 instance has 200 from prod');
  await ui.goTo('Cluster');
  await ui.shows('over 30 s');
  await ui.page.close();
});

it("restores the whole of a file's value, not a later hand edit, from the setting's own page", async () => {
  await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  const folder = mkdtempSync(join(tmpdir(), 'latchkey-origins-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const banner = 'long '.repeat(400);
  writeFileSync(join(folder, 'shop.json'), JSON.stringify({ banner }));
  await runCli(cluster.endpoints, ['config', 'sync', folder]);
  await using client = await connect({ endpoints: cluster.endpoints, sessionTtlMs: 120_000 });
  await client.config('shop').set('banner', 'short');
  await client.config('shop').delete('banner');
  const ui = await Dashboard.open(`${cluster.url('n1')}/ui/#/config?name=shop/banner`);
  await ui.button('Restore banner').click();
  await ui.button('Restore', ui.dialog('Restore shop/banner?')).click();
  await expect.poll(async () => (await client.config('shop').get('banner'))?.value).toBe(banner);
  await ui.page.close();
});

it("names a roll-out's author for the cluster's promotion and its change", async () => {
  await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  const token = String((await callNode(cluster.url('n1'), 'POST', '/v1/auth/enable')).body['token']);
  await using client = await connect({ endpoints: cluster.endpoints, sessionTtlMs: 120_000, token });
  await client.config('shop').live('limits');
  const variables = { LATCHKEY_ENDPOINTS: cluster.endpoints.join(','), LATCHKEY_TOKEN: token };
  expect(await run(['config', 'set', 'shop/limits/max', '5', '--if-accepted'], variables)).toMatchObject({ code: 0 });
  const { body } = await callNode(cluster.url('n1'), 'GET', '/v1/audit?limit=2', undefined, {
    authorization: `Bearer ${token}`,
  });
  expect(body['entries']).toMatchObject(
    ['config.change', 'rollout.promote'].map((action) => ({ action, identity: '(cluster)', onBehalfOf: 'admin' })),
  );
  const ui = await Dashboard.open(`${cluster.url('n1')}/ui/#/audit`, /401/);
  await ui.signIn(token);
  await client.config('shopping').set('max', 1);
  await ui.field('Identity').fill('admin');
  await ui.field('Namespace').fill('shop');
  await ui.expectRows('Audit log', [
    /admin, by roll-out \| config.change/,
    /admin, by roll-out \| rollout.promote/,
    /admin \| rollout.start/,
  ]);
  await ui.field('Identity').fill('other');
  await ui.shows('No entries');
  await ui.page.close();
});
