// A signed-in client never notices its token's lifetime.
import { Test } from '@nestjs/testing';
import { connect, Latchkey, PermissionDeniedError, UnauthenticatedError } from '@latchkey/sdk';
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
  const rules = [
    issuer.rule({ ttl: '1500ms' }),
    issuer.rule({ name: 'ci', claims: { team: 'ci' } }),
    issuer.rule({ name: 'narrow', claims: { team: 'narrow' }, roles: ['narrow'], ttl: '1500ms' }),
  ];
  cluster = await SecuredCluster.start({
    storage: 'embedded',
    settings: { LATCHKEY_TRUST_FILE: writeTrustFile(rules) },
  });
  endpoints = cluster.nodes.ids.map((id) => cluster.nodes.url(id));
  vi.stubEnv('LATCHKEY_TOKEN', cluster.adminToken);
  for (const [role, prefix] of Object.entries({ shop: 'shop.', narrow: 'shop.moved' })) {
    await callCli(endpoints, ['role', 'create', role]);
    await callCli(endpoints, ['role', 'grant', role, 'all', prefix]);
  }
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

const queuedFor = (name: string, count: number): Promise<void> =>
  expect.poll(async () => (await admin.lock(name).inspect()).queue.length).toBe(count);

/** A client that holds a lock, is first in the queue of another, watches a key and follows a setting. */
async function startService(name: string, idToken: () => Promise<string>) {
  const client = await connect({ endpoints, idToken, ...PATIENT_CLIENT });
  onTestFinished(() => client.close());
  const blocker = await admin.lock(`shop.${name}/awaited`).acquire();
  const held = await client.lock(`shop.${name}/held`).acquire();
  const awaited = client.lock(`shop.${name}/awaited`).acquire();
  await queuedFor(`shop.${name}/awaited`, 1);
  const rival = await connect({ endpoints, token: cluster.adminToken, ...PATIENT_CLIENT });
  onTestFinished(() => rival.close());
  const behind = rival.lock(`shop.${name}/awaited`).run(() => 'the waiter behind it');
  await queuedFor(`shop.${name}/awaited`, 2);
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
      expect(await Promise.race([awaited.then(() => 'the service'), behind])).toBe('the service');
      await (await awaited).release();
      await behind;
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

/** A wait of the client for a lock that the administrator holds. */
async function startWait(client: Latchkey, name: string): Promise<{ outcome: Promise<unknown> }> {
  await admin.lock(name).acquire();
  const outcome = client
    .lock(name)
    .acquire()
    .catch((error: unknown) => error);
  await queuedFor(name, 1);
  return { outcome };
}

it('keeps what the new rule allows when a JWT comes to match another rule, and names what it lacks', async () => {
  let team = 'shop';
  const service = await startService('moved', () => issuer.sign({ sub: 'moved', team }));
  const { outcome } = await startWait(service.client, 'shop.forbidden');
  const watch = service.client.kv.watch('shop.forbidden');
  await watch.opened;
  const watched = watch[Symbol.asyncIterator]()
    .next()
    .catch((error: unknown) => error);
  team = 'narrow';
  for (const error of [await outcome, await watched]) {
    expect(String(error)).toMatch(/lacks the \w+ permission on \w+ "shop.forbidden"/);
    expect(error).toBeInstanceOf(PermissionDeniedError);
  }
  await queuedFor('shop.forbidden', 0);
  await expect(service.client.kv.get('shop.forbidden')).rejects.toThrow(PermissionDeniedError);
  await service.expectFollowing();
  await service.expectGranted();
});

it('names the cause if a wait is refused when it is repeated with a new token', async () => {
  vi.spyOn(process, 'emitWarning').mockReturnValue();
  let team = 'ci';
  const client = await connect({ endpoints, idToken: () => issuer.sign({ sub: 'lost', team }), ...PATIENT_CLIENT });
  onTestFinished(() => client.close());
  const { outcome } = await startWait(client, 'shop.lost');
  team = 'narrow';
  for (const token of await loginsOf('ci:lost')) await cluster.revoke(token);
  expect(String(await outcome)).toMatch(/^PermissionDeniedError: identity "narrow:lost"/);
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
  expect(await failure(unreadable)).toHaveProperty(
    'details.endpoints',
    expect.stringContaining('idToken failed: no such file'),
  );
});

it('needs no sign-in at a node without authentication, such as that of a preview', async () => {
  await using open = await ServerCluster.start({ size: 1, storage: 'memory' });
  await using client = await connect({ endpoints: [open.url('n1')], idToken: () => issuer.sign() });
  expect(await client.lock('a').run(() => 'ran')).toBe('ran');
});
