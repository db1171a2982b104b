// @module-tag chromium
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { Dashboard, MARKUP, PATIENT, useChromium } from './dashboard.js';
import { startPrefixProxy } from './prefix-proxy.js';

const KEY = `k1:${Buffer.alloc(32, 'test key').toString('base64')}`;
const keyFile = join(scratchDirectory(), 'keys');
let cluster: ServerCluster;
let adminToken = '';
useChromium();
beforeAll(async () => {
  writeFileSync(keyFile, KEY);
  const settings = { LATCHKEY_ENCRYPTION_KEYS_FILE: keyFile };
  cluster = await ServerCluster.start({ storage: 'memory', settings });
  adminToken = String((await callNode(cluster.url('n1'), 'POST', '/v1/auth/enable')).body['token']);
  const { id: lease } = await admin('POST', '/v1/leases', { ttlMs: 600_000 });
  for (const name of ['jobs/open', 'private']) await admin('POST', `/v1/locks/${name}/acquire`, { lease });
  await admin('PUT', '/v1/config/app/password', { value: 'hunter2', secret: true });
  await admin('PUT', '/v1/config/private/key', { value: 1 });
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function admin(method: string, path: string, body?: object): Promise<Record<string, unknown>> {
  const response = await callNode(cluster.url('n1'), method, path, body, { authorization: `Bearer ${adminToken}` });
  expect(response.status, JSON.stringify(response.body)).toBe(200);
  return response.body;
}

it('takes a token under any host name and prefix, audits its changes, and forgets it at sign-out', async () => {
  const port = await startPrefixProxy('/latchkey', cluster.url('n1'));
  const { token } = await admin('POST', '/v1/auth/tokens', { identity: MARKUP, roles: ['admin'] });
  const ui = await Dashboard.open(`http://any.test:${port}/latchkey/ui/#/locks?name=private`, /401.*\/v1\/auth$/);
  await ui.signIn('not a token');
  await ui.shows('no spaces');
  await ui.signIn('wrong');
  await ui.shows(/unknown/);
  await ui.expectAccessible();
  await ui.signIn(` ${String(token)} `);
  await ui.button('Force release').click();
  await ui.button('Force release', ui.dialog('Force release of private?')).click();
  await ui.shows('This lock is free.');
  await ui.button('Close').click();
  await ui.shows(`Signed in as ${MARKUP}`);

  await ui.goTo('Sessions');
  await ui.expectRows('Sessions', [/ \| admin \| 10 min \| lock jobs\/open \| End…$/]);
  await ui.goTo('Audit log');
  await ui.shows('auth.enable');
  await ui.expectAccessible();
  await ui.page.getByLabel('Identity').fill(MARKUP);
  await ui.expectRows('Audit log', [/ \| <img.* \| lock\.force \| private/]);
  await ui.page.getByLabel('Identity').clear();
  await ui.page.getByRole('searchbox').fill('config.');
  await ui.expectRows('Audit log', [/set key/, /set password/]);
  await Promise.all(Array.from({ length: 49 }, (_, value) => admin('PUT', '/v1/config/private/many', { value })));
  await ui.expectRows('Audit log', [...Array.from({ length: 49 }, () => /set many/), /set key/]);
  await ui.button('Older').click();
  await ui.expectRows('Audit log', [/set password/]);

  // The old page stays until the new one arrives, here for longer than it polls. It must not ask without a token.
  await ui.page.route('**/ui/', (route) => pause(2_500).then(() => route.continue()));
  await ui.button('Sign out').click();
  await ui.page.getByLabel('Token').waitFor();
  expect(await ui.page.evaluate('JSON.stringify([sessionStorage, localStorage, document.cookie])')).not.toContain(
    token,
  );
});

it('works behind a proxy with Basic authentication', async () => {
  const port = await startPrefixProxy('/latchkey', cluster.url('n1'), 'ops:password');
  const ui = await Dashboard.open(`http://ops:password@any.test:${port}/latchkey/ui/`);
  await ui.signIn(adminToken);
  await ui.expectRows('Members', [/^n1 /, /^n2 /, /^n3 /]);
});

it('lets Swagger UI send a token through such a proxy', async () => {
  const port = await startPrefixProxy('/latchkey', cluster.url('n1'), 'ops:password');
  const ui = await Dashboard.open(`http://ops:password@any.test:${port}/latchkey/docs`);
  await ui.button('Authorize').click();
  await ui.page.locator('.modal-ux input').first().fill(adminToken);
  await ui.button('Apply credentials').first().click();
  await ui.button('Close').first().click();
  await ui.page.locator('[data-path="/v1/status"]').click();
  await ui.button('Try it out').click();
  await ui.button('Execute').click();
  await expect.poll(() => ui.page.locator('.live-responses-table').innerText(), PATIENT).toContain('"nodeId": "n1"');
});

it("shows a member's warnings, and no longer calls it healthy", async () => {
  const ui = await Dashboard.open(`${cluster.url('n1')}/ui/`);
  await ui.signIn(adminToken);
  await ui.expectRows('Members', [/^n1 .*healthy/i, /^n2 /, /^n3 /]);
  rmSync(keyFile);
  await ui.expectRows('Members', [/^n1 .*warning.*keys only in memory/i, /^n2 /, /^n3 /]);
  await ui.expectAccessible();
  writeFileSync(keyFile, KEY);
});

it('offers a reader only what its role allows, and signs it out when its token is revoked', async () => {
  const grants = [
    { permission: 'read', resource: 'config', name: 'app' },
    { permission: 'read', resource: 'lock', name: 'jobs' },
  ];
  await admin('POST', '/v1/auth/roles', { name: 'reader', grants });
  const { id, token } = await admin('POST', '/v1/auth/tokens', { identity: 'viewer', roles: ['reader'] });
  const ui = await Dashboard.open(`http://node.test:${cluster.clientPort('n1')}/ui/`);
  await ui.signIn(String(token));
  await ui.expectRows('Members', [/^n1 /, /^n2 /, /^n3 /]);
  await ui.goTo('Audit log');
  await ui.shows('needs the admin permission');
  await ui.goTo('Sessions');
  await ui.shows('No sessions of this identity');
  await ui.goTo('Instances');
  await ui.shows('Those of other identities need the admin permission');
  await ui.goTo('Locks');
  await ui.expectRows('Held locks', [/^jobs\/open/]);
  await ui.link('jobs/open').click();
  await ui.expectRows('Holders', [/ admin /]);
  expect(await ui.button('Force release').count()).toBe(0);

  ui.allowFailedRequests(/403.*name=private/);
  await ui.page.evaluate(`location.hash = '#/locks?name=private'`);
  await ui.shows('Your roles do not allow this');
  await ui.button('Close').click();
  await ui.goTo('Configuration');
  await ui.expectRows('Recent changes', [/app\/password \| \*{8}/]);
  expect(await ui.button(/^Undo/).count()).toBe(0);
  await ui.link('app/password').click();
  await ui.shows('History');
  expect(await ui.field('Value of password').count()).toBe(0);
  expect(await ui.button(/^(Delete.*|Reveal)$/).count()).toBe(0);
  await ui.expectAccessible();
  await ui.button('Back to all values').click();
  await ui.expectRows('Values', [/^password secret \| \*{8}/]);
  expect(await ui.button(/^(Add|Import|Delete.*)$/).count()).toBe(0);
  await ui.tab('Schemas').click();
  await ui.shows('needs the permissions write and reveal');

  ui.allowFailedRequests(/401/);
  await admin('DELETE', `/v1/auth/tokens/${String(id)}`);
  await ui.page.getByLabel('Token').waitFor();
  await ui.shows('revoked');
  expect(await ui.page.content()).not.toContain('app/password');
});

it('lets the permission plan review a draft but not save it, and says when that permission is gone', async () => {
  const roles = ['plan', 'read'];
  for (const permission of roles)
    await admin('POST', '/v1/auth/roles', {
      name: permission,
      grants: [{ permission, resource: 'config', name: 'private' }],
    });
  const { token } = await admin('POST', '/v1/auth/tokens', { identity: 'ci', roles });
  const ui = await Dashboard.open(`${cluster.url('n1')}/ui/#/config?name=private`, /403.*\/-\/plan/);
  await ui.signIn(String(token));
  await ui.shows('plan only');
  await ui.field('Value of key').fill('2');
  await ui.button('Review').click();
  await ui.shows('No running instance reads this namespace');
  expect(await ui.button(/save/i).count()).toBe(0);
  await admin('DELETE', '/v1/auth/roles/plan');
  await ui.button('Ask again').click();
  await ui.page
    .getByRole('alert', { name: 'There is no plan' })
    .getByText(/\bplan\b.*private/)
    .waitFor();
});

it('keeps a draft when its author signs in again, and asks before a sign-out discards it', async () => {
  const grants = ['read', 'write'].map((permission) => ({ permission, resource: 'config', name: 'priv*' }));
  await admin('POST', '/v1/auth/roles', { name: 'editor', grants });
  const issue = (): Promise<Record<string, unknown>> =>
    admin('POST', '/v1/auth/tokens', { identity: 'editor', roles: ['editor'] });
  const [first, second] = [await issue(), await issue()];
  const ui = await Dashboard.open(`${cluster.url('n1')}/ui/#/workbench?name=private`, /401/);
  await ui.signIn(String(first['token']));
  await ui.field('Value of key').fill('2');
  await admin('DELETE', `/v1/auth/tokens/${String(first['id'])}`);
  await ui.signIn(String(second['token']));
  await ui.shows('1 edited');
  await ui.button('Sign out').click();
  await ui.button('Discard and sign out').click();
  await ui.field('Token').waitFor();
  expect(await ui.page.evaluate('sessionStorage.length')).toBe(0);
});

it('signs an operator in and shows who holds a lock while there is no leader', async () => {
  for (const id of ['n2', 'n3']) await cluster.kill(id);
  const ui = await Dashboard.open(`${cluster.url('n1')}/ui/#/locks`);
  await ui.signIn(adminToken);
  await ui.shows('No leader');
  await ui.expectRows('Held locks', [/^jobs\/open .* admin /]);
});
