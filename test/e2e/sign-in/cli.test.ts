// @module-tag posix
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { connect } from '@latchkey/sdk';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { run } from '../../support/cli.js';
import { logIn, TestIssuer, writeTrustFile } from '../../support/issuer.js';
import { fileOfPage } from '../../support/page-files.js';
import { scratchDirectory } from '../../support/scratch.js';
import { SecuredCluster } from '../../support/secured-cluster.js';
import { ServerCluster } from '../../support/server-cluster.js';

const PAGE = 'docs/operate/settings-workflow.md';
const ON_MAIN = {
  repository: 'example/shop',
  repository_id: '456789',
  workflow_ref: 'example/shop/.github/workflows/settings.yml@refs/heads/main',
};
const EVENTS = { plan: 'pull_request_target', sync: 'push', drift: 'schedule' } as const;

const folder = scratchDirectory();
let issuer: TestIssuer;
let cluster: SecuredCluster;
beforeAll(async () => {
  issuer = await TestIssuer.start();
  const { caFile } = issuer.rule();
  const rules = parse(fileOfPage(PAGE, 'trust.yaml')).map((rule: object) => ({ ...rule, issuer: issuer.url, caFile }));
  cluster = await SecuredCluster.start({ size: 1, settings: { LATCHKEY_TRUST_FILE: writeTrustFile(rules) } });
  for (const [role, permissions] of Object.entries({ review: ['plan'], deploy: ['read', 'write'] })) {
    const grants = permissions.map((permission) => ({ permission, resource: 'config', name: 'orders' }));
    await cluster.admin('PUT', `/v1/auth/roles/${role}`, { grants });
  }
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  issuer[Symbol.dispose]();
});

/** Stands in for GitHub's token endpoint, and returns the variables of a job with these claims. */
async function startJob(claims: object): Promise<Record<string, string>> {
  const server = createServer(({ url = '', headers }, response) => {
    const query = new URLSearchParams(url.split('?')[1]);
    if (headers.authorization !== 'Bearer of-the-job' || !query.has('api-version'))
      return void response.writeHead(401).end();
    void issuer
      .sign({ ...claims, aud: query.get('audience') })
      .then((value) => response.end(JSON.stringify({ value })));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return {
    LATCHKEY_ENDPOINTS: cluster.url,
    ACTIONS_ID_TOKEN_REQUEST_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}/token?api-version=2.0`,
    ACTIONS_ID_TOKEN_REQUEST_TOKEN: 'of-the-job',
  };
}

it("gives each job of the manual's workflow what it needs, and a review no write", async () => {
  const text = fileOfPage(PAGE, '.github/workflows/settings.yml');
  expect(text).not.toContain('secrets.');
  const tokenOf = async (name: keyof typeof EVENTS): Promise<Record<string, string>> => {
    const { environment, permissions, steps } = parse(text).jobs[name];
    expect(permissions['id-token']).toBe('write');
    const [, words = ''] = /latchkey (login[^)]*)\)/.exec(JSON.stringify(steps)) ?? [];
    const variables = await startJob({ ...ON_MAIN, environment, event_name: EVENTS[name] });
    const { code, stdout, stderr } = await run(words.split(' '), variables);
    expect({ code, stderr }).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/^Signed in as \w+:example\/shop until/),
    });
    return { ...variables, LATCHKEY_TOKEN: stdout.trim() };
  };
  const settings = join(folder, 'settings');
  mkdirSync(settings);
  writeFileSync(join(settings, 'orders.yaml'), 'max: 50');
  const codeOf = async (verb: string, job: keyof typeof EVENTS) =>
    (await run(['config', verb, settings, '--source', 'shop'], await tokenOf(job))).code;
  expect([
    await codeOf('plan', 'plan'),
    await codeOf('sync', 'plan'),
    await codeOf('sync', 'sync'),
    await codeOf('plan', 'drift'),
  ]).toEqual([0, 9, 0, 0]);
});

it.each([
  ['repository_id', '1'],
  ['workflow_ref', ON_MAIN.workflow_ref.replace('main', 'proposed')],
  ['event_name', 'pull_request_target'],
])('refuses the deploy role to a job with another %s', async (claim, value) => {
  const variables = await startJob({ ...ON_MAIN, environment: 'settings-deploy', event_name: 'push', [claim]: value });
  expect(await run(['login'], variables)).toMatchObject({
    code: 8,
    stdout: '',
    stderr: expect.stringContaining(`claim ${claim}`),
  });
});

it('reads a JWT from a file, and never prints one', async () => {
  const jwt = await issuer.sign({ ...ON_MAIN, aud: 'latchkey-production', environment: 'settings-review' });
  const variables = { LATCHKEY_ENDPOINTS: cluster.url, ACTIONS_ID_TOKEN_REQUEST_URL: '' };
  writeFileSync(join(folder, 'jwt'), `\ufeff${jwt}\r\n`);
  expect((await run(['login', '--id-token-file', join(folder, 'jwt')], variables)).stdout).toMatch(/^lk_\S+\n$/);
  const misplaced = await run(['login', '--id-token-file', jwt], variables);
  expect(misplaced).toMatchObject({ code: 2, stderr: expect.not.stringContaining('eyJ') });
  expect(await run(['login'], variables)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('id-token: write'),
  });
});

it('says what a login needs below cluster version 10', async () => {
  const settings = { LATCHKEY_MAX_CLUSTER_VERSION: '9', LATCHKEY_TRUST_FILE: writeTrustFile([issuer.rule()]) };
  await using held = await ServerCluster.start({ size: 1, storage: 'memory', settings });
  const message = expect.stringContaining('signing in needs cluster version 10, but the cluster is at 9');
  expect((await logIn(held.url('n1'), await issuer.sign())).body).toMatchObject({ code: 'UPGRADE_REQUIRED', message });
  await expect(connect({ endpoints: [held.url('n1')], idToken: () => issuer.sign() })).rejects.toMatchObject({
    message,
  });
});
