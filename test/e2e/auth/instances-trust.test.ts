import type { Grant } from '@latchkey/contracts';
import { connect, type ConfigClient, type Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { Program } from '../../support/launcher/program.js';
import { SecuredCluster } from '../../support/secured-cluster.js';

const MAX_REPORTS = 8;
const PATIENT = { timeoutMs: 60_000 };

let cluster: SecuredCluster;
let admin: Latchkey;
beforeAll(async () => {
  const settings = {
    LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 1).toString('base64')}`,
    LATCHKEY_IDENTITY_MAX_REPORTS: String(MAX_REPORTS),
  };
  cluster = await SecuredCluster.start({ size: 1, settings });
  admin = await connect({ endpoints: [cluster.url], token: cluster.adminToken });
});
afterAll(async () => {
  await admin.close();
  await cluster[Symbol.asyncDispose]();
});

/** @param grants such as `read base` */
async function clientOf(identity: string, ...grants: string[]) {
  const parsed = grants.map((each) => ({
    permission: each.split(' ')[0],
    resource: each.includes('/') ? 'key' : 'config',
    name: each.split(' ')[1],
  }));
  const issued = await cluster.issue(identity, parsed as Grant[]);
  const client = await connect({
    endpoints: [cluster.url],
    token: issued.token,
    clientName: identity,
    sessionTtlMs: 60_000,
  });
  onTestFinished(() => client.close().catch(() => undefined));
  return Object.assign(client, { issued });
}

const max = (value: number) => [{ key: 'limits/max', value }];
/** Refuses a `max` above 1, with this text. */
const quoting = (text: (value: object) => string) =>
  z.looseObject({ max: z.int().default(1) }).superRefine((value, context) => {
    if (value.max > 1) context.addIssue({ code: 'custom', message: text(value) });
  });

/** Every path on which an instance's text travels. */
async function textsFor(config: ConfigClient): Promise<string> {
  const plan = await config.plan(max(2), PATIENT);
  const check = await config.rollout(max(2), { stages: [], ...PATIENT });
  const abort = await check.done().catch(String);
  const { revision } = await config.set('limits/max', 2, { force: true });
  const wait = await config.waitForInstances(revision, PATIENT).catch(String);
  const texts = [plan, abort, wait, await config.status(), await config.rollouts()].map((each) => JSON.stringify(each));
  await config.waitForInstances((await config.set('limits/max', 1)).revision, PATIENT);
  return texts.join('\n');
}

it("an instance's text reaches only callers who may read all that it can", async () => {
  await admin.config('payments').set('limits/rate', 'MARKER', { force: true });
  const service = await clientOf('layered', 'read base', 'read payments');
  (await service.layers(['base', 'payments']).live('limits', { validate: quoting(JSON.stringify) })).on(
    'error',
    String,
  );
  const narrow = await textsFor((await clientOf('narrow', 'read base', 'write base')).config('base'));
  expect(narrow).not.toContain('MARKER');
  expect(narrow.match(/^.*hidden.*$/gm)).toHaveLength(5);
  const wide = await textsFor((await clientOf('wide', 'read base', 'write base', 'read payments')).config('base'));
  expect(wide.match(/^.*MARKER.*$/gm)).toHaveLength(5);
});

it('hidden text names the grants on checkpoints and results that the caller lacks', async () => {
  const jobKeys = ['read partitions/feeds/', 'read once/migrate'];
  const service = await clientOf('worker', 'read work', 'read cron/report', 'read latchkey-jobs/report/', ...jobKeys);
  (await service.config('work').live('limits', { validate: quoting(() => 'MARKER') })).on('error', String);
  const narrow = await textsFor((await clientOf('deploy', 'read work', 'write work')).config('work'));
  expect(narrow).not.toContain('MARKER');
  for (const key of ['partitions/feeds/', 'once/migrate'])
    expect(narrow.split('\n').filter((line) => line.includes(`read key ${key}`))).toHaveLength(5);
  const wide = await textsFor((await clientOf('owner', 'read work', 'write work', ...jobKeys)).config('work'));
  expect(wide.match(/^.*MARKER.*$/gm)).toHaveLength(5);
});

it.each(['live', 'get'])('a validator does not pass on a secret that its client has revealed by %s', async (way) => {
  await admin.config(way).set('db/password', 'MARKER', { secret: true, force: true });
  const config = (await clientOf(`revealing-${way}`, `reveal ${way}`)).config(way);
  const secret = await (way === 'live'
    ? config.live('db', { reveal: true })
    : config.get('db/password', { reveal: true }));
  (await config.live('limits', { validate: quoting(() => JSON.stringify(secret?.value)) })).on('error', String);
  const texts = await textsFor((await clientOf(`plain-${way}`, `read ${way}`, `write ${way}`)).config(way));
  expect(texts).toContain('withheld');
  expect(texts).not.toContain('MARKER');
});

it('a plan needs no right to write, is audited, and confirms no guess of a secret', async () => {
  const validate = z.object({ password: z.record(z.string(), z.object({ key: z.int(), weight: z.int().default(1) })) });
  await admin.config('guess').set('db/password', { right: { key: 1, weight: 2 } }, { secret: true });
  await (await clientOf('db', 'reveal guess')).config('guess').live('db', { reveal: true, validate });
  const config = (await clientOf('reviewer', 'plan guess')).config('guess');
  for (const value of [{ right: { key: 1, weight: 2 } }, { right: { key: 1 } }, { wrong: { key: 1 } }])
    expect(await config.plan([{ key: 'db/password', value, secret: true }], PATIENT)).toMatchObject({
      warnings: [],
      instances: [{ verdict: 'accepted' }],
    });
  expect((await cluster.audit())[0]).toMatchObject({ identity: 'reviewer', action: 'config.plan', target: 'guess' });
});

it('a check rejects a secret that a service uses without revealing it', async () => {
  const config = admin.config('masked');
  const writes = [{ key: 'db/password', value: 'secret', secret: true }];
  await config.set('db/password', 'plain');
  await (
    await clientOf('masked', 'read masked')
  )
    .config('masked')
    .live('db', { validate: z.object({ password: z.string() }) });
  await (await clientOf('unmasked', 'reveal masked')).config('masked').live('db', { reveal: true });
  const check = await config.rollout(writes, { stages: [], strict: true, ...PATIENT });
  await expect(check.done()).rejects.toThrow('db/password is a secret; read it with reveal: true');
});

it.each(['token', 'role'])(
  'a roll-out survives the rotation of its token, but not the loss of its %s',
  async (lost) => {
    await admin.config(lost).live('limits');
    const author = await clientOf(`author-${lost}`, `read ${lost}`, `write ${lost}`);
    const { id } = await author.config(lost).rollout(max(2), { stages: [1], bakeMs: 3_600_000, ...PATIENT });
    const rotated = await cluster.issue(`author-${lost}`, [{ permission: 'write', resource: 'config', name: lost }]);
    await cluster.revoke(author.issued);
    expect(await admin.config(lost).rollouts()).toMatchObject([{ id, abort: null }]);
    await (lost === 'token' ? cluster.revoke(rotated) : cluster.admin('DELETE', `/v1/auth/roles/author-${lost}`));
    expect(await admin.config(lost).rollouts()).toMatchObject([{ id, abort: { cause: 'authorRevoked' } }]);
  },
);

it.each(['token', 'grant'])('a reader that has lost its %s takes no part', async (lost) => {
  const config = admin.config(`lost-${lost}`);
  const reader = await clientOf(`reader-${lost}`, `read lost-${lost}`);
  (await reader.config(`lost-${lost}`).live('limits')).on('error', String);
  await config.live('limits');
  const running = await config.rollout(max(2), { stages: ['100%'], bakeMs: 3_600_000, ...PATIENT });
  await expect.poll(() => running.status()).toMatchObject({ phase: 'bake', canaryCount: 2 });
  await (lost === 'token'
    ? cluster.revoke(reader.issued)
    : cluster.admin('PUT', `/v1/auth/roles/reader-${lost}`, { grants: [] }));
  expect(await running.status()).toMatchObject({ abort: null, instanceCount: 1 });
  await running.abort();
  const check = await config.rollout(max(3), { stages: [], ...PATIENT });
  expect(await check.done({ applied: true })).toMatchObject({ instanceCount: 1 });
});

it('a script with a token that exits during a bake leaves the roll-out', async () => {
  const config = admin.config('script');
  await config.live('limits');
  const running = await config.rollout(max(2), { stages: [1], bakeMs: 3_600_000, ...PATIENT });
  const sdk = new URL('../../../dist/sdk/apps/sdk/src/index.js', import.meta.url).href;
  const options = { endpoints: [cluster.url], token: cluster.adminToken, sessionTtlMs: 2_000 };
  const script = `const client = await (await import('${sdk}')).connect(${JSON.stringify(options)});
    await client.config('script').live('limits');
    process.exit(0);`;
  expect(await Program.node(['--input-type=module', '--eval', script]).ended).toMatchObject({ code: 0 });
  await expect.poll(async () => (await config.status()).instances).toHaveLength(1);
  expect(await running.status()).toMatchObject({ phase: 'bake', instanceCount: 1 });
  await running.abort();
});

it('a read-only token can neither supply all canaries nor report without limit', async () => {
  const apply = (value: { max?: number }): void => {
    if (value.max === 2) throw new Error('too many');
  };
  await (
    await clientOf('real', 'read crowd')
  )
    .config('crowd')
    .live('limits', { apply })
    .then((live) => live.on('error', String));
  const issued = await cluster.issue('crowd', [{ permission: 'read', resource: 'config', name: 'crowd' }]);
  const crowd = await connect({ endpoints: [cluster.url], token: issued.token, labels: { zone: 'a' } });
  onTestFinished(() => crowd.close());
  await Promise.all(Array.from({ length: 2 * MAX_REPORTS }, () => crowd.config('crowd').live('limits')));
  expect((await admin.config('crowd').status()).instances).toHaveLength(MAX_REPORTS + 1);
  const rollout = await admin
    .config('crowd')
    .rollout(max(2), { stages: [1], labels: { zone: 'a' }, bakeMs: 0, ...PATIENT });
  await expect(rollout.done()).rejects.toMatchObject({ details: { cause: 'applyFailed', instance: { name: 'real' } } });
});
