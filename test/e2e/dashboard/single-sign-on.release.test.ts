// @module-tag chromium
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
// @ts-expect-error -- it has no declarations
import { Provider } from 'oidc-provider';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { run } from '../../support/cli.js';
import { writeTrustFile } from '../../support/issuer.js';
import { fileOfPage } from '../../support/page-files.js';
import { SecuredCluster } from '../../support/secured-cluster.js';
import { Dashboard, MARKUP, useChromium } from './dashboard.js';
import { startPrefixProxy } from './prefix-proxy.js';

const SECRET = 'the secret of the client';
const GROUPS: Readonly<Record<string, string[]>> = { ada: ['staff', 'shop'], guest: [MARKUP] };
/** In place of the provider's own pages, which load a font from the internet. */
const LOGIN_FORM =
  '<link rel="icon" href="data:,"><form method="post"><input name="login" aria-label="Account"></form>';

const server = createServer();
let issuer = '';
let cluster: SecuredCluster;
let provider: RequestListener | undefined;
useChromium();
beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const rules = parse(fileOfPage('docs/operate/people.md', 'trust.yaml')).map((rule: object) => ({ ...rule, issuer }));
  const trustFile = writeTrustFile(rules);
  writeFileSync(join(dirname(trustFile), 'client-secret'), `${SECRET}\n`);
  server.on('request', (request, response) =>
    provider === undefined ? response.writeHead(503).end() : provider(request, response),
  );
  cluster = await SecuredCluster.start({ size: 1, settings: { LATCHKEY_TRUST_FILE: trustFile } });
  await cluster.admin('PUT', '/v1/auth/roles/shop-developer', {
    grants: [{ permission: 'write', resource: 'config', name: 'shop.*' }],
  });
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  server.close().closeAllConnections();
});

function providerFor(pageUrl: string): RequestListener {
  const real = new Provider(issuer, {
    clients: [{ client_id: 'latchkey-dashboard', client_secret: SECRET, redirect_uris: [pageUrl] }],
    claims: { email: ['email'], groups: ['groups'] },
    pkce: { required: () => true },
    features: { devInteractions: { enabled: false } },
    findAccount: (_context: unknown, sub: string) => ({
      accountId: sub,
      claims: () => ({ sub, email: `${sub}@example.com`, groups: GROUPS[sub] }),
    }),
  });
  const logIn = async (...[request, response]: Parameters<RequestListener>): Promise<void> => {
    const accountId = new URLSearchParams(await text(request)).get('login');
    const grant = new real.Grant({ accountId, clientId: 'latchkey-dashboard' });
    grant.addOIDCScope('openid email groups');
    await real.interactionFinished(request, response, {
      login: { accountId },
      consent: { grantId: await grant.save() },
    });
  };
  const callback = real.callback();
  return (request, response) => {
    if (request.url?.startsWith('/interaction/') !== true) callback(request, response);
    else if (request.method === 'POST') void logIn(request, response);
    else response.setHeader('content-type', 'text/html').end(LOGIN_FORM);
  };
}

async function signInAs(account: string): Promise<Dashboard> {
  // Another site than the issuer's, and a name that the node does not know.
  const pageUrl = `http://dashboard.test:${await startPrefixProxy('/latchkey', cluster.url)}/latchkey/ui/`;
  provider = providerFor(pageUrl);
  const ui = await Dashboard.open(`${pageUrl}#/locks`, /401.*\/finish$/);
  ui.allowOrigin(issuer);
  await ui.button('Use token').waitFor();
  await ui.expectAccessible();
  await ui.button('Sign in').click();
  await ui.field('Account').fill(account);
  await ui.page.keyboard.press('Enter');
  return ui;
}

it('signs a person in under any host name and prefix, and gives the CLI a token that the audit log names', async () => {
  const ui = await signInAs('ada');
  await ui.shows('Signed in as developer:ada@example.com');
  expect(ui.page.url()).toMatch(/\/ui\/#\/locks$/);
  await ui.button('Token for the CLI').click();
  const token = await ui.field('Token').inputValue();
  await ui.expectAccessible();
  const variables = { LATCHKEY_ENDPOINTS: cluster.url, LATCHKEY_TOKEN: token };
  expect(await run(['config', 'set', 'shop.app/max', '1'], variables)).toMatchObject({ code: 0 });
  expect(await run(['token', 'list'], variables)).toMatchObject({ code: 9 });
  const identity = 'developer:ada@example.com';
  expect((await cluster.audit()).slice(0, 2)).toMatchObject([
    { identity, action: 'config.change' },
    { identity, action: 'login' },
  ]);
});

it('offers "Sign in" only once it leads to the issuer', async () => {
  provider = providerFor(`${cluster.url}/ui/`);
  const ui = await Dashboard.open(`${cluster.url}/ui/`);
  ui.allowOrigin(issuer);
  await ui.page.route('**/v1/auth/login', (route) => delay(1_000).then(() => route.continue()));
  await ui.page.reload();
  await ui.button('Sign in').click();
  await ui.field('Account').waitFor();
  expect(ui.page.url()).toContain(issuer);
});

it('tells a person in no group why the sign-in is refused', async () => {
  const ui = await signInAs('guest');
  await ui.shows(`does not accept the claim groups, which is ["${MARKUP}"]`);
  await ui.expectFitsNarrowWindow();
});

it('refuses a response that this browser has not asked for', async () => {
  const body = { pageUrl: `${cluster.url}/ui/?code=a&state=b&iss=${issuer}` };
  const finish = async (cookie: string) =>
    (await callNode(cluster.url, 'POST', '/v1/auth/login/finish', body, { cookie })).body;
  expect(await finish('other=1')).toMatchObject({ details: { check: 'state' } });
  expect(await finish('latchkey-sign-in=a.other.c')).toMatchObject({
    details: { check: 'code' },
    message: expect.stringContaining('state'),
  });
});
