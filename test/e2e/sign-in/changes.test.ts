// Signing in outlasts restarts, and changes of the rules and the keys.
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '@latchkey/sdk';
import { generateKeyPair } from 'jose';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { callCli } from '../../support/in-process-cli.js';
import { logIn, TestIssuer, writeTrustFile } from '../../support/issuer.js';
import { SecuredCluster } from '../../support/secured-cluster.js';
import { PATIENT_CLIENT, STEADY_LEADER } from '../../support/stalls.js';

let issuer: TestIssuer;
let other: TestIssuer;
let cluster: SecuredCluster;
let trustFile = '';
beforeAll(async () => {
  [issuer, other] = await Promise.all([TestIssuer.start(), TestIssuer.start()]);
  trustFile = writeTrustFile([]);
  cluster = await SecuredCluster.start({ size: 1, storage: 'embedded', settings: { LATCHKEY_TRUST_FILE: trustFile } });
  for (const name of ['shop', 'weak'])
    await cluster.admin('PUT', `/v1/auth/roles/${name}`, {
      grants: [{ permission: 'lock', resource: 'lock', name: '*' }],
    });
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  for (const each of [issuer, other]) each[Symbol.dispose]();
});

const ask = async (jwt: Promise<string>, token?: unknown) => (await logIn(cluster.url, await jwt, token)).body;
const refused = (check: string): object => ({ details: { check } });

/** Resolves to a token of the rule `name`, once the node has read the rules. */
async function useRules(name: string, fields: object = {}, ...others: unknown[]): Promise<unknown> {
  writeTrustFile([issuer.rule({ name, ...fields }), ...others], trustFile);
  await expect.poll(() => ask(issuer.sign())).toMatchObject({ identity: `${name}:pod` });
  return (await ask(issuer.sign()))['token'];
}

async function restart(): Promise<void> {
  await cluster.nodes.kill('n1');
  cluster.nodes.startNode('n1');
  await cluster.ready();
}

it('takes a new key that has the id of the old one', async () => {
  await useRules('rotated');
  const old = issuer.key;
  issuer.published.length = 0;
  issuer.key = { ...(await issuer.publishKey()), kid: String(old.kid) };
  for (const key of issuer.published) key.kid = String(old.kid);
  expect(await ask(issuer.sign())).toMatchObject({ identity: 'rotated:pod' });
  expect(await ask(issuer.sign({}, old))).toMatchObject(refused('signature'));
});

it('keeps the locks of a client whose rule is renamed', async () => {
  await useRules('before', { ttl: '1500ms' });
  const idToken = vi.fn(() => issuer.sign());
  await using client = await connect({ endpoints: [cluster.url], idToken, ...PATIENT_CLIENT });
  const held = await client.lock('held').acquire();
  await useRules('after', { ttl: '1500ms' });
  const callCount = idToken.mock.calls.length;
  await expect.poll(() => idToken.mock.calls.length).toBeGreaterThan(callCount + 2);
  await client.lock('other').run(() => undefined);
  expect(held.signal.aborted).toBe(false);
  await held.release();
});

it('warns a client whose identity changes', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  await useRules('moved', { ttl: '1500ms' });
  let sub = 'first';
  const client = await connect({ endpoints: [cluster.url], idToken: () => issuer.sign({ sub }), ...PATIENT_CLIENT });
  onTestFinished(() => client.close());
  sub = 'second';
  await expect
    .poll(() => warn.mock.calls.map(([message]) => String(message)).join())
    .toContain('from "moved:first" to "moved:second"');
});

it("passes a token to another rule only for the same caller of the same issuer, with that rule's roles", async () => {
  const beside = issuer.rule({ name: 'beside', claims: { team: 'beside' }, identityClaim: 'job', roles: ['weak'] });
  const foreign = other.rule({ name: 'foreign' });
  const token = await useRules('old', {}, beside, foreign);
  const moved = { token, identity: 'old:pod', roles: ['weak'] };
  expect(await ask(issuer.sign({ team: 'beside', sub: 'other', job: 'pod' }), token)).toMatchObject(refused('token'));
  expect(await ask(other.sign(), token)).toMatchObject(refused('token'));
  expect(await ask(issuer.sign({ team: 'beside', job: 'other' }), token)).toMatchObject(moved);
  expect(await ask(issuer.sign(), token)).toMatchObject({ ...moved, roles: ['shop'] });

  await useRules('new', { roles: ['weak'] }, foreign);
  expect(await ask(other.sign(), token)).toMatchObject(refused('token'));
  expect(await ask(issuer.sign({ sub: 'other' }), token)).toMatchObject(refused('token'));
  expect(await ask(issuer.sign({ team: 'other' }), token)).toMatchObject(refused('claims'));
  expect(await ask(issuer.sign(), token)).toMatchObject(moved);
});

it('does not take an unverified address for the caller of another rule', async () => {
  await useRules('any', {}, issuer.rule({ name: 'mail', claims: { team: 'mail' }, identityClaim: 'email' }));
  const email = 'ada@example.com';
  const { token } = await ask(issuer.sign({ team: 'mail', email }));
  expect(await ask(issuer.sign({ email, email_verified: false }), token)).toMatchObject(refused('token'));
  expect(await ask(issuer.sign({ email }), token)).toMatchObject({ identity: `mail:${email}` });
});

it('gives a token the roles of a rule that is added in front of its own', async () => {
  const token = await useRules('behind');
  await useRules('front', { roles: ['weak'] }, issuer.rule({ name: 'behind' }));
  expect(await ask(issuer.sign(), token)).toMatchObject({ token, identity: 'behind:pod', roles: ['weak'] });
});

it('follows the keys that only another node has fetched before an outage, and writes only changed ones', async () => {
  using own = await TestIssuer.start();
  const LATCHKEY_TRUST_FILE = writeTrustFile([own.rule({ roles: ['admin'] })]);
  await using three = await SecuredCluster.start({ settings: { ...STEADY_LEADER, LATCHKEY_TRUST_FILE } });
  const at = async (id: string, jwt: Promise<string>) => (await logIn(three.nodes.url(id), await jwt)).body;
  const lastIndex = async () => (await three.admin<{ appliedIndex: number }>('GET', '/v1/status')).appliedIndex;
  await at('n2', own.sign());
  await at('n1', own.sign());
  const indexBefore = await lastIndex();
  expect(await at('n1', own.sign({}, issuer.key))).toMatchObject(refused('signature'));
  expect(await lastIndex()).toBe(indexBefore);

  own.published.length = 0;
  const added = await own.publishKey();
  await at('n1', own.sign({}, issuer.key));
  own.isDown = true;
  await expect.poll(() => at('n2', own.sign({}, added))).toMatchObject({ identity: 'shop:pod' });
  expect(await at('n2', own.sign())).toMatchObject({ code: 'UNAVAILABLE' });
});

it('refuses a key that was withdrawn after the last login, after a restart during an outage', async () => {
  const token = await useRules('withdrawn');
  const [withdrawn, unpublished] = [issuer.key, await other.publishKey()];
  issuer.published.length = 0;
  issuer.key = await issuer.publishKey();
  // This makes the node fetch the keys, and is no login.
  expect(await ask(issuer.sign({}, unpublished))).toMatchObject(refused('signature'));
  issuer.isDown = true;
  onTestFinished(() => void (issuer.isDown = false));
  await restart();
  await expect.poll(() => ask(issuer.sign(), token)).toMatchObject({ token });
  expect(await ask(issuer.sign({}, withdrawn), token)).toMatchObject({ code: 'UNAVAILABLE' });
});

it('extends tokens after every node has restarted during an outage of the issuer, and reports the outage', async () => {
  const expired = await useRules('brief', { ttl: '1s' });
  const token = await useRules('steady', {}, other.rule({ name: 'foreign' }));
  issuer.isDown = other.isDown = true;
  await delay(1_000);
  await restart();
  await expect.poll(() => ask(issuer.sign({ jti: 'unseen' }), token)).toMatchObject({ token, identity: 'steady:pod' });

  const forged = { ...issuer.key, privateKey: (await generateKeyPair('RS256')).privateKey };
  const unknown = { code: 'UNAVAILABLE' };
  const attempts = [
    ask(issuer.sign()),
    ask(issuer.sign(), 'lk_chosen'),
    ask(issuer.sign(), expired),
    ask(issuer.sign(), cluster.adminToken),
    ask(issuer.sign({}, forged), token),
    ask(other.sign({}, issuer.key), token),
  ];
  expect(await Promise.all(attempts)).toMatchObject(attempts.map(() => unknown));
  expect(await ask(issuer.sign({ team: 'other' }), token)).toMatchObject(refused('claims'));
  expect(await ask(issuer.sign({ exp: 1 }), token)).toMatchObject(refused('expiry'));
  vi.stubEnv('LATCHKEY_TOKEN', cluster.adminToken);
  expect((await callCli([cluster.url], ['doctor'])).stdout).toContain('cannot fetch the keys of the issuer');

  // What the issuer publishes counts for more than what the cluster has stored.
  issuer.published.length = 0;
  issuer.isDown = false;
  await expect.poll(() => ask(issuer.sign(), token)).toMatchObject(refused('signature'));
});
