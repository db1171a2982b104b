import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect, SECRET_MASK, type ConfigClient, type ConfigImportOptions, type Latchkey } from '@latchkey/sdk';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { runCli } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';

const SECRET = { secret: true };
const PASSWORD = 'hunter2';
const DB = { host: 'b', password: PASSWORD };
const FILE = JSON.stringify({ db: DB });
const IF_RUNNING = { stages: [], ifRunning: true };
let cluster: ServerCluster;
let latchkey: Latchkey;
let count = 0;

beforeAll(async () => {
  const settings = { LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey() };
  cluster = await ServerCluster.start({ size: 1, storage: 'memory', settings });
  latchkey = await connect({ endpoints: cluster.endpoints, sessionTtlMs: 60_000 });
});
afterAll(async () => {
  await latchkey.close();
  await cluster[Symbol.asyncDispose]();
});

type Write = (config: ConfigClient) => Promise<unknown>;

async function namespaceWith(plain: object, secrets: object = { 'db/password': 'old' }): Promise<ConfigClient> {
  const config = latchkey.config(`app${(count += 1)}`);
  for (const [key, value] of Object.entries(plain)) await config.set(key, value);
  for (const [key, value] of Object.entries(secrets)) await config.set(key, value, SECRET);
  return config;
}
const valuesOf = async (config: ConfigClient, reveal = true): Promise<object> =>
  Object.fromEntries((await config.getAll('', { reveal, mask: true })).map(({ key, value }) => [key, value]));
const importing =
  (text: string, options: ConfigImportOptions = {}): Write =>
  (config) =>
    config.import(text, { format: 'json', ...options });
const cli = (args: readonly string[], input?: string) =>
  runCli(cluster.endpoints, ['config', ...args], undefined, input);
const putTwice =
  (headers: Record<string, string>): Write =>
  async ({ namespace }) => {
    const put = () =>
      callNode(
        cluster.url('n1'),
        'PUT',
        `/v1/config/${namespace}/db`,
        { value: DB },
        { ...headers, 'idempotency-key': namespace },
      );
    await put();
    return (await put()).body;
  };

describe('an object with a field that is stored as a secret', () => {
  it.each<[string, Write]>([
    ['set', (config) => config.set('db', DB)],
    ['set with an author', (config) => config.set('db', DB, { author: 'ci' })],
    ['replace', (config) => config.set('db', DB, { replace: true })],
    ['a roll-out', (config) => config.rollout([{ key: 'db', value: DB }], IF_RUNNING)],
    ['json', importing(FILE)],
    ['prune', importing(FILE, { prune: true })],
    ['a depth', importing(FILE, { depth: 1 })],
    ['yaml', importing(`db: {host: b, password: ${PASSWORD}}`, { format: 'yaml' })],
    ['toml', importing(`[db]\nhost="b"\npassword="${PASSWORD}"`, { format: 'toml' })],
    ['env', importing(`DB='${JSON.stringify(DB)}'`, { format: 'env' })],
    ['properties', importing(`db=${JSON.stringify(DB)}`, { format: 'properties' })],
    ['a repeated PUT', putTwice({})],
    ['a repeated conditional PUT', putTwice({ 'if-match': '*' })],
    ['the CLI', ({ namespace }) => cli(['set', `${namespace}/db`, JSON.stringify(DB)])],
    [
      'a check by the CLI',
      ({ namespace }) => cli(['set', `${namespace}/db`, JSON.stringify(DB), '--if-accepted', '--if-running']),
    ],
  ])('is refused, and stores nothing: %s', async (_name, write) => {
    const config = await namespaceWith({ db: { host: 'a' } });
    const told = await write(config).then(JSON.stringify, String);
    expect(told).toMatch(/db\/password is a secret.*--secret/);
    expect(told).not.toContain(PASSWORD);
    expect(await valuesOf(config)).toEqual({ db: { host: 'a' }, 'db/password': 'old' });
  });

  it('is imported without the field once the secret has that value', async () => {
    const config = await namespaceWith({ db: { host: 'a' } }, { 'db/password': PASSWORD });
    await importing(FILE, { prune: true, strict: true })(config);
    expect(await valuesOf(config)).toEqual({ db: { host: 'b' }, 'db/password': PASSWORD });
  });

  it.each(['stale', SECRET_MASK, '<latchkey:secret>', '', null])(
    'leaves the secret alone if the field is %j',
    async (password) => {
      const config = await namespaceWith({ db: { host: 'a', password: 'stale' } });
      await config.set('db', { host: 'b', password });
      expect(await valuesOf(config)).toMatchObject({ db: { host: 'b' }, 'db/password': 'old' });
    },
  );

  it('writes neither key if the condition fails', async () => {
    const config = await namespaceWith({ db: { host: 'a' } });
    await expect(config.set('db', DB, { ifRevision: 0 })).rejects.toMatchObject({ code: 'REVISION_MISMATCH' });
    expect(await valuesOf(config)).toEqual({ db: { host: 'a' }, 'db/password': 'old' });
  });

  it('still passes a schema that requires the field', async () => {
    const config = await namespaceWith({ db: { host: 'a', password: 'unset' } });
    await config.setSchema('db', { required: ['password'] });
    await config.set('db', { host: 'b', password: SECRET_MASK });
    expect(await valuesOf(config)).toEqual({ db: { host: 'b', password: 'unset' }, 'db/password': 'old' });
  });

  it.each([{}, { 'db/password': 'old' }])('stores no mask for a required field, beside %j', async (secrets) => {
    const config = await namespaceWith({}, secrets);
    await config.setSchema('db', { required: ['password'] });
    await config.apply([
      { key: 'db', value: DB },
      { key: 'db/password', value: PASSWORD, ...SECRET },
    ]);
    expect(await valuesOf(config)).toEqual({ db: { host: 'b' }, 'db/password': PASSWORD });
    await config.set('db', { host: 'c', password: SECRET_MASK });
    await config.delete('db/password');
    expect(await valuesOf(config)).toEqual({ db: { host: 'c' } });
    await expect(config.set('db', { host: 'd' })).rejects.toMatchObject({ code: 'SCHEMA_VIOLATION' });
  });

  it('neither replaces nor shows the secret when it is rolled back', async () => {
    const config = await namespaceWith({}, {});
    const { revision } = await config.set('db', DB);
    await config.apply([
      { key: 'db', value: {} },
      { key: 'db/password', value: 'new', ...SECRET },
    ]);
    const answer = await callNode(cluster.url('n1'), 'POST', `/v1/config/${config.namespace}/db/rollback`, {
      revision,
    });
    expect(answer.status).toBe(200);
    expect(await valuesOf(config)).toEqual({ db: { host: 'b' }, 'db/password': 'new' });
  });

  it('is rolled back with a note on a secret that has changed below it', async () => {
    const config = await namespaceWith({}, {});
    const { revision } = await config.set('db', { host: 'a' });
    await config.set('db', { host: 'b' });
    await config.set('db/password', 'new', SECRET);
    const { notes } = await config.rollback('db', { toRevision: revision });
    expect(notes).toMatchObject([{ code: 'SECRET_KEPT', keys: ['db/password'] }]);
    expect(await valuesOf(config)).toEqual({ db: { host: 'a' }, 'db/password': 'new' });
  });
});

it.each<[string, Write]>([
  ['set', (config) => config.set('db/password', PASSWORD).catch(String)],
  ['apply', (config) => config.apply([{ key: 'db/password', value: PASSWORD }]).catch(String)],
  ['env', importing(`DB_PASSWORD=${PASSWORD}`, { format: 'env' })],
  ['properties', importing(`db.password=${PASSWORD}`, { format: 'properties' })],
])('a key for a field of a secret object is refused or encrypted, and another is not: %s', async (_name, write) => {
  const config = await namespaceWith({}, { db: { password: 'old' } });
  await config.set('db/port', 1);
  expect(JSON.stringify([await write(config), await write(config), await valuesOf(config, false)])).not.toContain(
    PASSWORD,
  );
  expect(await config.get('db', { reveal: true })).toMatchObject({ value: { password: 'old' } });
  expect(await config.get('db/password')).toBeNull();
  expect(await valuesOf(config, false)).toMatchObject({ 'db/port': 1 });
});

it.each([
  [{ 'db/password': PASSWORD }, [{ key: 'db/password', value: PASSWORD, ...SECRET }]],
  [{ 'db/password': PASSWORD }, [{ key: 'db', value: DB, replace: true, ...SECRET }]],
  [
    { db: DB },
    [
      { key: 'db', value: {} },
      { key: 'db/password', value: PASSWORD, ...SECRET },
    ],
  ],
])('no diff shows a plain value that becomes a secret, unless it reveals: %#', async (stored, writes) => {
  const config = await namespaceWith(stored, {});
  const plan = await config.plan(writes);
  const fromRevision = plan.revision;
  await config.apply(writes);
  const { body } = await callNode(
    cluster.url('n1'),
    'GET',
    `/v1/config/${config.namespace}/-/diff?from=${fromRevision}`,
  );
  for (const diff of [plan, body, await config.diff({ fromRevision }), await config.diff({ fromRevision: 1 })]) {
    expect(JSON.stringify(diff)).toContain(SECRET_MASK);
    expect(JSON.stringify(diff)).not.toContain(PASSWORD);
  }
  expect(JSON.stringify(await config.diff({ fromRevision, reveal: true }))).not.toContain(SECRET_MASK);
});

it.each([SECRET_MASK, '<latchkey:secret>'])('%s replaces no secret, not even from a later layer', async (mask) => {
  const [base, layer] = [await namespaceWith({}), await namespaceWith({}, {})];
  for (const write of [
    () => base.set('db/password', mask, SECRET),
    () => layer.set('db/password', mask, { force: true }),
    () => layer.set('db', { host: 'b', password: mask }),
  ])
    await expect(write()).rejects.toThrow('is the mask of a secret');
  await layer.set('filler', mask);
  expect([await valuesOf(base), await valuesOf(layer)]).toEqual([{ 'db/password': 'old' }, { filler: mask }]);
});

it('a key below a secret without fields is written only on request', async () => {
  const config = await namespaceWith({}, { stripe: 'old' });
  for (const options of [{}, { force: true }, { author: 'ci' }])
    await expect(config.set('stripe/timeout', 5, options)).rejects.toThrow(/would hide the secret \S+\/stripe,/);
  expect(await valuesOf(config)).toEqual({ stripe: 'old' });
  await config.set('stripe/timeout', 5, { secret: false });
  await config.set('stripe/timeout', 6);
  expect(await valuesOf(config)).toEqual({ stripe: 'old', 'stripe/timeout': 6 });
});

it.each(['', '${DB_PASSWORD}'])(
  '%j in a later layer hides a secret from a reader only on request',
  async (password) => {
    const [base, layer, unread] = [await namespaceWith({}), await namespaceWith({}, {}), await namespaceWith({}, {})];
    using live = await latchkey.layers([base.namespace, layer.namespace]).live('db', { reveal: true });
    await expect.poll(async () => (await layer.status()).instances, { timeout: 60_000 }).toHaveLength(1);
    for (const write of [
      () => importing(JSON.stringify({ db: { password } }))(layer),
      () => layer.set('db/password', password, { force: true }),
      () => layer.set('db', { host: 'b', password }),
    ])
      await expect(write()).rejects.toThrow('would hide a secret');
    expect([live.value, await valuesOf(layer)]).toEqual([{ password: 'old' }, {}]);
    await unread.set('db/password', password);
    await layer.set('db/user', password);
    await layer.set('db/password', password, { secret: false });
    expect(await valuesOf(layer)).toEqual({ 'db/password': password, 'db/user': password });
  },
);
