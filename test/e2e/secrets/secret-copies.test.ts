import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect, SECRET_MASK, type ConfigClient, type ConfigFileFormat, type Latchkey } from '@latchkey/sdk';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { runCli } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';

const PASSWORD = 'hunter2';
const DB = { host: 'a', password: PASSWORD };
const SECRETS = { 'db/password': 'old', 'dbs/0/password': 'old', apiKey: 'old' };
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

async function namespaceWith(plain: object, secrets: object = SECRETS): Promise<ConfigClient> {
  const config = latchkey.config(`app${(count += 1)}`);
  for (const [key, value] of Object.entries(plain)) await config.set(key, value);
  for (const [key, value] of Object.entries(secrets)) await config.set(key, value, { secret: true });
  return config;
}
const stored = async (config: ConfigClient, reveal = false): Promise<string> =>
  JSON.stringify(await config.getAll('', { reveal }));

/** A command that reads standard input would need a process of its own. */
function fileWith(text: string): string {
  const path = join(scratchDirectory(), 'settings');
  writeFileSync(path, text);
  return path;
}

async function printed(args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runCli(cluster.endpoints, ['config', ...args]);
  expect({ code, stderr }).toMatchObject({ code: 0 });
  return stdout + stderr;
}

/** What a dry run and the import print. Neither they nor a later diff may show the password. */
async function imported(config: ConfigClient, format: ConfigFileFormat, text: string): Promise<readonly string[]> {
  const file = [config.namespace, fileWith(text), '--format', format];
  const { revision } = await config.plan([], { check: false });
  const shown: string[] = [];
  for (const command of [['import', '--dry-run'], ['import', '--dry-run', '--json'], ['import']])
    shown.push(await printed([...command, ...file]));
  expect(await printed(['diff', config.namespace, '--from', String(revision)])).not.toContain(PASSWORD);
  expect(shown.join()).not.toContain(PASSWORD);
  return shown;
}

describe('a new key that spells a secret in another way', () => {
  it.each<[ConfigFileFormat, string]>([
    ['yaml', `db.password: ${PASSWORD}`],
    ['yaml', `DB: {Password: ${PASSWORD}}`],
    ['json', `{"DB__PASSWORD": "${PASSWORD}"}`],
    ['env', `DB__PASSWORD=${PASSWORD}`],
    ['env', `API_KEY=${PASSWORD}`],
    ['properties', `db.password=${PASSWORD}`],
    ['properties', `dbs[0].password=${PASSWORD}`],
    ['toml', `"db-password" = "${PASSWORD}"`],
  ])('is encrypted by an import of %s: %s', async (format, text) => {
    const config = await namespaceWith({});
    for (const shown of await imported(config, format, text)) expect(shown).toContain('kept secret');
    expect(await stored(config)).not.toContain(PASSWORD);
    expect(await stored(config, true)).toContain(PASSWORD);
  });

  it.each(['db.password', 'DB__PASSWORD', 'api-key'])('is encrypted by each set: %s', async (key) => {
    const config = await namespaceWith({});
    for (const flags of [['--dry-run'], []])
      expect(await printed(['set', `${config.namespace}/${key}`, PASSWORD, ...flags])).not.toContain(PASSWORD);
    expect(await config.get(key, { reveal: true })).toMatchObject({ value: PASSWORD, secret: true });
  });

  it('stays plain on request', async () => {
    const config = await namespaceWith({}, { ...SECRETS, smtp: { password: 'old' } });
    await config.set('db.password', PASSWORD, { secret: false });
    expect((await config.get('db.password'))?.value).toBe(PASSWORD);
  });
});

describe('a copy of a secret that its readers need in plain text', () => {
  it.each<[string, object]>([
    [`dbs: [{host: a, password: ${PASSWORD}}]`, {}],
    [`dbs: [{host: a}, {password: ${PASSWORD}}]`, {}],
    [`db:\n  - password: ${PASSWORD}`, {}],
    [`db:\n  password:${PASSWORD}`, {}],
    [`db: '{"password": "${PASSWORD}"}'`, {}],
    [`db: {host: b, Password: ${PASSWORD}}`, { db: { host: 'a' } }],
    [`db: {host: b, password:${PASSWORD}}`, { db: { host: 'a' } }],
    [`db.password: ${PASSWORD}`, { 'db.password': 'plain' }],
  ])('is stored, masked and noted: %j beside %j', async (text, plain) => {
    const config = await namespaceWith(plain);
    for (const shown of await imported(config, 'yaml', text)) expect(shown).toContain('in plain text');
    expect(await stored(config)).toContain(PASSWORD);
  });

  it.each(['DB__PASSWORD__V', 'smtp.password'])('is not printed by set: %s', async (key) => {
    const config = await namespaceWith({}, { ...SECRETS, smtp: { password: 'old' } });
    for (const flags of [['--dry-run'], ['--rollout', '100%', '--if-running'], []]) {
      const shown = await printed(['set', `${config.namespace}/${key}`, PASSWORD, ...flags]);
      expect(shown).toContain(`latchkey config purge ${config.namespace}/${key}`);
      expect(shown).not.toContain(PASSWORD);
    }
    expect((await config.get(key))?.value).toBe(PASSWORD);
  });

  it('is refused on a lease too', async () => {
    const config = await namespaceWith({});
    const url = cluster.url('n1');
    const { body: lease } = await callNode(url, 'POST', '/v1/leases', { ttlMs: 60_000 });
    const path = `/v1/kv/config/${config.namespace}/db?lease=${Object(lease).id}`;
    const { body } = await callNode(url, 'PUT', path, { value: JSON.stringify(DB) });
    expect(body).toMatchObject({ code: 'INVALID_ARGUMENT', details: { field: 'secret' } });
    expect(await config.get('db')).toBeNull();
    expect((await config.get('db/password', { reveal: true }))?.value).toBe('old');
  });

  it('is masked if the secret is in another layer of a running instance', async () => {
    const [base, config] = [await namespaceWith({}), await namespaceWith({}, {})];
    const live = await latchkey.layers([base.namespace, config.namespace]).live('', { reveal: true });
    const plan = () => config.plan([{ key: 'db', value: DB, secret: false }], { check: false });
    await expect.poll(plan).toMatchObject({
      changes: [{ after: { host: 'a', password: SECRET_MASK } }],
      notes: [{ code: 'PLAIN_COPY' }],
    });
    live.close();
  });
});

it.each([[[]], [['--json']], [['--markdown']]])('a plan shows notes in place of the copies: %j', async (flags) => {
  const { namespace } = await namespaceWith({});
  const file = `db.password: ${PASSWORD}\ndbs: [{password: ${PASSWORD}}]`;
  const shown = await printed(['plan', namespace, fileWith(file), '--format', 'yaml', ...flags]);
  expect(shown).toMatch(/db.password: kept secret.*dbs: holds in plain text/s);
  expect(shown).not.toContain(PASSWORD);
});

it('refuses a key that a missing space has made of a secret and its value', async () => {
  const config = await namespaceWith({});
  const refusal = await config
    .import(`db: {host: a, password:${PASSWORD}}`, { format: 'yaml' })
    .then(JSON.stringify, String);
  expect([refusal.includes('db/password is a part of its key'), refusal.includes(PASSWORD)]).toEqual([true, false]);
  expect(await stored(config)).not.toContain(PASSWORD);
});

it('shows the settings that only resemble a secret, without a note', async () => {
  const config = await namespaceWith({}, { ...SECRETS, 'keys/1/23': 'old', smtp: { password: 'old' } });
  const keys = ['db/password_min_length', 'db/passwordFile', 'cache/password', 'keys/12/3', 'smtp/port', 'api'];
  const writes = keys.toSorted().map((key) => ({ key, value: 'shown' }));
  const plan = await config.plan(writes, { check: false });
  expect(plan.changes.map(({ key, after }) => ({ key, value: after }))).toEqual(writes);
  expect(plan.notes).toBeUndefined();
});

it('names the plain copies of a new secret until the commands of its notes have removed them', async () => {
  const config = await namespaceWith({ db: DB }, {});
  const path = `${config.namespace}/db`;
  const made = await config.set('db/password', PASSWORD, { secret: true, strict: true });
  expect(made.notes).toMatchObject([{ code: 'PLAIN_COPY', keys: ['db'] }]);
  for (const purged of [`${path}/password`, config.namespace])
    expect(await printed(['purge', purged])).toContain(`latchkey config set ${path} `);
  expect((await config.set('db', { host: 'a' })).notes).toBeUndefined();
  expect(await printed(['purge', path])).not.toContain('named like a secret');
  expect(JSON.stringify(await config.history('db'))).not.toContain(PASSWORD);
});

it.each([
  [{ DB_PASSWORD: PASSWORD }, 'db/password', 'PLAIN_COPY'],
  [{ dbs: [DB] }, 'dbs/0/password', 'PLAIN_COPY'],
  [{ 'db/password': PASSWORD }, 'db', 'PLAIN_COPY'],
])('notes %j when %s becomes a secret', async (plain, key, code) => {
  const config = await namespaceWith(plain, {});
  expect((await config.set(key, DB, { secret: true })).notes).toMatchObject([{ code, keys: Object.keys(plain) }]);
});

it.each([{ 'db/password': PASSWORD }, { db: DB }, { DB_PASSWORD: PASSWORD }, { dbs: [DB] }])(
  'a comparison of namespaces masks %j, which the other has as a secret',
  async (plain) => {
    const [one, other] = [(await namespaceWith(plain, {})).namespace, (await namespaceWith({})).namespace];
    for (const args of [
      [one, '--with', other],
      [other, '--with', one, '--json'],
    ]) {
      expect(await printed(['diff', ...args])).not.toContain(PASSWORD);
      expect(await printed(['diff', ...args, '--reveal'])).toContain(PASSWORD);
    }
  },
);

describe('a file that repeats the value of a secret', () => {
  it('encrypts the copy in a YAML anchor', async () => {
    const config = await namespaceWith({ db: { host: 'a' } }, { 'db/password': PASSWORD });
    await imported(config, 'yaml', `defaults: &d\n  password: ${PASSWORD}\ndb:\n  <<: *d\n  host: b`);
    expect(await stored(config)).not.toContain(PASSWORD);
    expect((await config.get('defaults/password', { reveal: true }))?.value).toBe(PASSWORD);
  });

  it('masks and names any other copy, which its readers still get', async () => {
    const config = await namespaceWith({}, { 'db/password': 'correct-horse' });
    const url = 'postgres://app:correct-horse@db';
    const { changes, notes } = await config.import(`db: {password: correct-horse}\nurl: ${url}`, { format: 'yaml' });
    expect(JSON.stringify(changes)).not.toContain('horse');
    expect(notes).toContainEqual(expect.objectContaining({ code: 'PLAIN_COPY', keys: ['url'] }));
    expect((await config.get('url'))?.value).toBe(url);
  });

  it.each<[ConfigFileFormat, string]>([
    ['yaml', `db: {host: b, password: Xy,${PASSWORD}}`],
    ['env', `API_KEY=-----BEGIN KEY-----\n${PASSWORD}==`],
  ])('is refused if a missing quote would make a key of it (%s)', async (format, text) => {
    const refusal = await (await namespaceWith({})).import(text, { format }).then(JSON.stringify, String);
    expect([refusal.includes('in quotes'), refusal.includes(PASSWORD)]).toEqual([true, false]);
  });
});

describe('a program of 0.4.0', () => {
  it('imports plain values that only resemble a secret', async () => {
    const config = await namespaceWith({}, { DB_HOST: 'db.internal' });
    const text = 'DB_HOST=db.internal\nMETRICS_HOST=db.internal\nPEM_HEADER=-----BEGIN CERTIFICATE-----\nPORT=80';
    await config.import(text, { format: 'env' });
    await config.import('roles: {admin: all,viewer}', { format: 'yaml' });
    expect((await config.get('METRICS_HOST'))?.value).toBe('db.internal');
  });

  it('copies the plain values of diff --with --json', async () => {
    const from = await namespaceWith({ 'api.key.header': 'X-Api-Key' }, { 'api.key': 'old' });
    const { namespace } = await namespaceWith({}, {});
    expect(await printed(['diff', namespace, '--with', from.namespace, '--json'])).toContain('X-Api-Key');
  });

  it('posts the plan of many deletions as one comment', async () => {
    const config = await namespaceWith({}, {});
    await config.apply(
      Array.from({ length: 1_500 }, (_, index) => ({ key: `tenants/${index}`, value: 'x'.repeat(50) })),
    );
    const file = fileWith('{"a":1}');
    const comment = await printed(['plan', config.namespace, file, '--format', 'json', '--prune', '--markdown']);
    expect([comment.length < 65_536, comment.match(/^- tenants/gm)?.length]).toEqual([true, 1_500]);
  });
});
