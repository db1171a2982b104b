// @module-tag chromium
import { afterAll, beforeAll, expect, it } from 'vitest';
import { VERSION } from '@latchkey/node-service';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { Dashboard, PATIENT, useChromium } from './dashboard.js';
import { startPrefixProxy } from './prefix-proxy.js';

const QUOTA_BYTES = 64 * 1024;

let cluster: ServerCluster;
useChromium();
beforeAll(async () => {
  const settings = { LATCHKEY_QUOTA_BYTES: String(QUOTA_BYTES), LATCHKEY_ALLOWED_ORIGINS: 'http://listed.test' };
  cluster = await ServerCluster.start({ storage: 'embedded', settings });
});
afterAll(() => cluster[Symbol.asyncDispose]());

it('shows members, traffic and the quota, and remembers the theme', async () => {
  const url = cluster.url(await cluster.follower());
  const ui = await Dashboard.open(`${url}/ui`);
  const leader = await cluster.leader();
  const row = (id: string): RegExp =>
    new RegExp(`^${id} \\| ${id === leader ? 'leader' : 'follower'} \\| healthy \\| 0 entries .* ${VERSION} `);
  await ui.expectRows('Members', cluster.ids.map(row));
  expect(await ui.group('Leader').innerText()).toContain(leader);
  await ui.shows('Quota 64 KiB');

  const legendsDuringWrites = async (): Promise<string> => {
    await callNode(url, 'PUT', '/v1/kv/key', { value: 'small' });
    return ui.page.locator('.charts').innerText();
  };
  await expect.poll(legendsDuringWrites, PATIENT).toMatch(/Writes\s*[1-9][\d.]*\/s.*Commit\s*[\d.]+ ms/s);
  await callNode(url, 'PUT', '/v1/kv/key', { value: 'x'.repeat(QUOTA_BYTES) });
  await ui.shows('The quota is exceeded');
  await ui.expectAccessible();
  await callNode(url, 'DELETE', '/v1/kv/key');

  await ui.activateByKeyboard(ui.button('Switch to the dark theme'));
  await ui.page.reload();
  await ui.page.locator('html[data-mantine-color-scheme=dark]').waitFor();
});

it('folds the navigation into a menu on a phone', async () => {
  const ui = await Dashboard.open(`${cluster.url('n1')}/ui/`);
  await ui.page.setViewportSize({ width: 375, height: 667 });
  expect((await ui.page.getByRole('region', { name: 'Problems' }).boundingBox())?.y).toBeLessThan(667 / 5);
  await ui.activateByKeyboard(ui.button('Menu'));
  await ui.expectAccessible();
  await ui.goTo('Locks');
  await ui.page.getByRole('navigation').waitFor({ state: 'hidden' });
});

it('works by a known host name behind a path prefix, and names the setting for an unknown one', async () => {
  const port = await startPrefixProxy('/tools/latchkey', cluster.url('n1'));
  const ui = await Dashboard.open(`http://listed.test:${port}/tools/latchkey/ui#/config?name=proxy/key`);
  await ui.field('Value of key').fill('1');
  await ui.button('Review').click();
  await ui.send('Save');
  await ui.shows('Saved as revision');
  await ui.goTo('Cluster');
  await ui.shows('3 of 3');

  const unknown = await Dashboard.open(`http://unknown.test:${cluster.clientPort('n1')}/ui/`, /401/);
  await unknown.shows('LATCHKEY_ALLOWED_ORIGINS');
});

it('says when a member is down, when there is no leader and when its data is stale, and recovers', async () => {
  const own = await cluster.follower();
  const others = cluster.ids.filter((id) => id !== own);
  await callNode(cluster.url(own), 'PUT', '/v1/config/night/limit', { value: 4711 });
  const ui = await Dashboard.open(`${cluster.url(own)}/ui/`);
  await ui.shows('Live');
  await cluster.kill(await cluster.leader());
  await ui.shows('2 of 3');
  await ui.page
    .getByRole('alert', { name: 'Degraded' })
    .getByText(/n\d is unreachable/)
    .waitFor();
  expect(await ui.page.getByText('Live', { exact: true }).count()).toBe(0);
  await ui.group('Members').getByText('unreachable').waitFor();

  for (const id of others) await cluster.kill(id);
  await ui.shows(`${own} reaches 1 of 3 members`);
  await ui.shows('No leader');
  await ui.expectAccessible();
  ui.allowFailedRequests(/503.*\/v1\/(config|rollouts)/);
  await ui.goTo('Configuration');
  await ui.link('night/limit').click();
  await ui.page.getByRole('region', { name: 'limit' }).getByText('4711').waitFor();
  await ui.shows('This needs a leader');

  ui.allowFailedRequests(/ERR_(CONNECTION|EMPTY)_|503/);
  await cluster.kill(own);
  await ui.shows('Stale data');
  await ui.shows(/Last updated at \d\d:/);
  await ui.shows('4711');
  await ui.expectAccessible();

  for (const id of cluster.ids) cluster.startNode(id);
  await cluster.leader();
  await ui.shows('Live');
  expect(await ui.field('Value of limit').inputValue()).toBe('4711');
});
