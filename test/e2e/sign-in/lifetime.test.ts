// A signed-in client never notices its token's lifetime.
import { Test } from '@nestjs/testing';
import { connect, Latchkey, UnauthenticatedError } from '@latchkey/sdk';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import type { TokenInfo } from '@latchkey/contracts';
import { LatchkeyModule } from '../../../apps/sdk/src/nest/index.js';
import { TestIssuer, writeTrustFile } from '../../support/issuer.js';
import { callCli } from '../../support/in-process-cli.js';
import { SecuredCluster } from '../../support/secured-cluster.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { PATIENT_CLIENT } from '../../support/stalls.js';

let issuer: TestIssuer;
let cluster: SecuredCluster;
let endpoints: string[];
let admin: Latchkey;
beforeAll(async () => {
  issuer = await TestIssuer.start();
  const rules = [issuer.rule({ ttl: '1500ms' }), issuer.rule({ name: 'ci', claims: { team: 'ci' } })];
  cluster = await SecuredCluster.start({
    storage: 'embedded',
    settings: { LATCHKEY_TRUST_FILE: writeTrustFile(rules) },
  });
  endpoints = cluster.nodes.ids.map((id) => cluster.nodes.url(id));
  vi.stubEnv('LATCHKEY_TOKEN', cluster.adminToken);
  await callCli(endpoints, ['role', 'create', 'shop']);
  await callCli(endpoints, ['role', 'grant', 'shop', 'all', 'shop.']);
  admin = await connect({ endpoints, token: cluster.adminToken, ...PATIENT_CLIENT });
});
afterAll(async () => {
  await admin.close();
  await cluster[Symbol.asyncDispose]();
  issuer[Symbol.dispose]();
});

async function loginsOf(identity: string): Promise<TokenInfo[]> {
  const { tokens } = JSON.parse((await callCli(endpoints, ['--json', 'token', 'list'])).stdout);
  return tokens.filter((token: TokenInfo) => token.identity === identity);
}

/** A client that holds a lock, waits for another, watches a key and follows a setting. */
async function startService(name: string, idToken: () => Promise<string>) {
  const client = await connect({ endpoints, idToken, ...PATIENT_CLIENT });
  onTestFinished(() => client.close());
  const blocker = await admin.lock(`shop.${name}/awaited`).acquire();
  const held = await client.lock(`shop.${name}/held`).acquire();
  const awaited = client.lock(`shop.${name}/awaited`).acquire();
  await admin.config(`shop.${name}`).set('step', 0);
  const live = await client.config(`shop.${name}`).live('');
  const seen: unknown[] = [];
  const watch = client.kv.watch(`shop.${name}`);
  void (async () => {
    for await (const event of watch) seen.push(event);
  })().catch((error: unknown) => seen.push(String(error)));
  await watch.opened;
  let step = 0;
  return {
    client,
    async expectFollowing(): Promise<void> {
      step += 1;
      await admin.kv.put(`shop.${name}`, String(step));
      await admin.config(`shop.${name}`).set('step', step);
      await expect.poll(() => live.value).toEqual({ step });
      await expect.poll(() => seen).toEqual(Array.from({ length: step }, () => expect.any(Object)));
      expect(held.signal.aborted).toBe(false);
    },
    async expectGranted(): Promise<void> {
      await blocker.release();
      await (await awaited).release();
      await held.release();
    },
  };
}

it('keeps locks, waits, watches and live values through renewals, an outage of the issuer and a failover', async () => {
  const idToken = vi.fn(() => issuer.sign({ sub: 'steady' }));
  const service = await startService('steady', idToken);
  const outlastToken = async (): Promise<void> => {
    const [{ expiresAtMs } = { expiresAtMs: 0 }] = await loginsOf('shop:steady');
    await expect.poll(() => Date.now()).toBeGreaterThan(Number(expiresAtMs));
    await service.expectFollowing();
  };
  await outlastToken();
  issuer.isDown = true;
  onTestFinished(() => void (issuer.isDown = false));
  const { leaderId } = await cluster.admin<{ leaderId: string }>('GET', '/v1/status');
  await cluster.nodes.kill(leaderId);
  await outlastToken();
  // This node has no keys now, so the client must ask another.
  cluster.nodes.startNode(leaderId);
  await cluster.ready();
  await callCli(endpoints, ['transfer-leader', '--to', leaderId]);
  await outlastToken();
  await service.expectGranted();
  expect(idToken.mock.calls.length).toBeGreaterThan(3);
  expect(await loginsOf('shop:steady')).toHaveLength(1);
});

it('resumes all of them if the token expires before the issuer is back', async () => {
  vi.spyOn(process, 'emitWarning').mockReturnValue();
  let hasJwt = true;
  const service = await startService('late', async () =>
    hasJwt ? issuer.sign({ sub: 'late' }) : Promise.reject(new Error('down')),
  );
  hasJwt = false;
  const [{ expiresAtMs } = { expiresAtMs: 0 }] = await loginsOf('shop:late');
  await expect.poll(() => Date.now()).toBeGreaterThan(Number(expiresAtMs) + 1_000);
  const written = service.client.kv.put('shop.written', 'during the outage');
  hasJwt = true;
  await written;
  await service.expectFollowing();
  await service.expectGranted();
});

it('signs in again after a revocation, and fails its calls once no rule admits it', async () => {
  vi.spyOn(process, 'emitWarning').mockReturnValue();
  let team = 'ci';
  const service = await startService('revoked', () => issuer.sign({ sub: 'revoked', team }));
  const revoke = async () => Promise.all((await loginsOf('ci:revoked')).map((token) => cluster.revoke(token)));
  await revoke();
  await service.expectFollowing();
  await service.expectGranted();
  team = 'other';
  await revoke();
  await expect(service.client.kv.get('shop.key')).rejects.toThrow(/does not accept the claim team/);
});

it('signs a Nest application in, and fails its start if no rule admits it', async () => {
  const start = async (team: string) => {
    const root = LatchkeyModule.forRoot({ endpoints, idToken: () => issuer.sign({ team }), ...PATIENT_CLIENT });
    const imports = [root, LatchkeyModule.forFeature([{ namespace: 'shop.nest' }])];
    return (await Test.createTestingModule({ imports }).compile()).init();
  };
  const app = await start('shop');
  onTestFinished(() => app.close());
  expect(
    await app
      .get(Latchkey)
      .lock('shop.nest')
      .run(() => 'ran'),
  ).toBe('ran');
  await expect(start('other')).rejects.toThrow(/does not accept the claim team/);
});

it('says why connect cannot sign in', async () => {
  const failure = (options: object) => connect({ endpoints, ...options }).then(String, (error: Error) => error);
  const refused = await failure({ idToken: () => issuer.sign({ aud: 'other' }) });
  expect(refused).toBeInstanceOf(UnauthenticatedError);
  expect(String(refused)).toContain('audience');
  expect(String(await failure({ idToken: () => Buffer.from('a.b.c') }))).toContain('must return a JWT as a string');
  expect(String(await failure({ idToken: 'a.b.c' }))).toContain('must be a function');
  expect(String(await failure({ idToken: () => 'a.b.c', token: 'lk_a' }))).toContain('exclude each other');
  const unreadable = { idToken: () => Promise.reject(new Error('no such file')), requestTimeoutMs: 2_500 };
  expect(String(await failure(unreadable))).toContain('idToken failed: no such file');
});

it('needs no sign-in at a node without authentication, such as that of a preview', async () => {
  await using open = await ServerCluster.start({ size: 1, storage: 'memory' });
  await using client = await connect({ endpoints: [open.url('n1')], idToken: () => issuer.sign() });
  expect(await client.lock('a').run(() => 'ran')).toBe('ran');
});
