// @module-tag chromium
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { connect } from '@latchkey/sdk';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { run, runCli } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { Dashboard, useChromium } from './dashboard.js';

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
  await orders.config('base').set('mode', 'off');
  await orders.config('base').set('password', 'hunter3', { secret: true });
  await orders.config('base').delete('region');
  await orders.layers(['base', 'prod']).live('limits');

  const ui = await Dashboard.open(`${cluster.url('n1')}/ui/#/config?name=base`);
  await ui.expectRows('Values', [
    /^region deleted by hand base.yaml has "eu"/,
    /^limits\/max base.yaml orders: 1 instance has 200 from prod/,
    /^limits\/min base.yaml orders: 1 instance has 1 from base/,
    /^mode edited by hand base.yaml has "fast"/,
    /^password edited by hand secret base.yaml has \*{8}/,
  ]);
  await ui.expectAccessible();
  await ui.link('limits/max').click();
  await ui.button('Back to all values').waitFor();
  await ui.field('Value of limits/max').fill('150');
  await ui.shows('This edit stays until base.yaml changes this key.');
  await ui.shows('orders: 1 instance has 200 from prod');
  await ui.goTo('Cluster');
  await ui.shows('over 30 s');
  await ui.page.close();
});

it("names a roll-out's author for the cluster's promotion and its change", async () => {
  await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  const token = String((await callNode(cluster.url('n1'), 'POST', '/v1/auth/enable')).body['token']);
  await using client = await connect({ endpoints: cluster.endpoints, sessionTtlMs: 120_000, token });
  await client.config('shop').live('limits');
  const variables = { LATCHKEY_ENDPOINTS: cluster.endpoints.join(','), LATCHKEY_TOKEN: token };
  expect(await run(['config', 'set', 'shop/limits/max', '5', '--check'], variables)).toMatchObject({ code: 0 });
  const { body } = await callNode(cluster.url('n1'), 'GET', '/v1/audit?limit=2', undefined, {
    authorization: `Bearer ${token}`,
  });
  expect(body['entries']).toMatchObject(
    ['config.change', 'rollout.promote'].map((action) => ({ action, identity: '(cluster)', onBehalfOf: 'admin' })),
  );
  const ui = await Dashboard.open(`${cluster.url('n1')}/ui/#/audit`, /401/);
  await ui.signIn(token);
  await ui.shows('admin, by roll-out');
  await ui.page.close();
});
