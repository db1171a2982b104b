// How the names and sections of files and variables map to keys.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { connect, type ConfigClient, type Latchkey } from '@latchkey/sdk';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { runCli } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';

const PATIENT = { sessionTtlMs: 60_000, requestTimeoutMs: 60_000 };

const valuesOf = async (config: ConfigClient): Promise<object> =>
  Object.fromEntries((await config.getAll('')).map(({ key, value }) => [key, value]));

let cluster: ServerCluster;
let client: Latchkey;
beforeAll(async () => {
  const settings = { LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey() };
  cluster = await ServerCluster.start({ size: 1, storage: 'memory', settings });
  client = await connect({ endpoints: cluster.endpoints, ...PATIENT });
});
afterAll(async () => {
  await client?.close();
  await cluster[Symbol.asyncDispose]();
});

async function outputOf(line: string): Promise<string> {
  const { code, stdout, stderr } = await runCli(cluster.endpoints, line.split(' '));
  expect(code, stderr).toBe(0);
  return stdout;
}

async function namespaceWith(name: string, values: object): Promise<ConfigClient> {
  await client.config(name).apply(Object.entries(values).map(([key, value]) => ({ key, value })));
  return client.config(name);
}

it('imports and exports names that differ only in case or punctuation', async () => {
  const config = await namespaceWith('proxy', { HTTP_PROXY: 'old' });
  const text = 'HTTP_PROXY=a\nhttp_proxy=b\nlog-level=c\nlog.level=d\n';
  await config.import(text, { format: 'env' });
  expect(await valuesOf(config)).toEqual({
    HTTP_PROXY: 'a',
    http_proxy: 'b',
    'log-level': 'c',
    'log.level': 'd',
  });
  expect(await outputOf('config export proxy --format env')).toBe(text);
});

it('runs a command with names that differ only in case', async () => {
  await namespaceWith('exec', { HTTP_PROXY: 'a', http_proxy: 'b' });
  for (const flag of [' --keep-case', ''])
    expect(await outputOf(`config exec exec${flag} -- printenv HTTP_PROXY http_proxy`)).toBe('a\nb\n');
});

it('runs no command with the settings below a secret, unless it reveals that', async () => {
  await (await namespaceWith('below', { 'db/host': 'h' })).set('db', 'password', { secret: true });
  expect(await outputOf('config exec below/db/ --reveal -- printenv DB_HOST')).toBe('h\n');
  const refused = await runCli(cluster.endpoints, 'config exec below/db/ -- printenv DB_HOST'.split(' '));
  expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining('pass --reveal') });
});

it("runs a command with a setting whose variable name an object's field also has", async () => {
  await namespaceWith('clash', { db: { 'max-size': 1 }, 'db/max_size': 2 });
  expect(await outputOf('config exec clash/db/ -- printenv DB_MAX_SIZE')).toBe('2\n');
});

it('exports the stored names, which import to the same keys', async () => {
  const values = { apiKey: 'a', 'limits/max': 1, 'log-level': 'c' };
  const config = await namespaceWith('names', values);
  const text = await outputOf('config export names --format env --names stored');
  expect(text).toBe('LIMITS_MAX=1\napiKey=a\nlog-level=c\n');
  const url = `${cluster.url('n1')}/v1/config/names/-/export?format=env&names=stored`;
  expect(await (await fetch(url)).json()).toMatchObject({ text });
  await config.import(text, { format: 'env', prune: true });
  expect(await valuesOf(config)).toEqual(values);
});

it('imports a name as a key of its own once that key exists', async () => {
  const config = await namespaceWith('own', { 'log-level': 'a', LOG_LEVEL: '' });
  await config.import('LOG_LEVEL=b', { format: 'env' });
  expect(await valuesOf(config)).toEqual({ 'log-level': 'a', LOG_LEVEL: 'b' });
});

it('hides a section of an earlier layer behind null', async () => {
  await namespaceWith('base', { 'db/host': 'h' });
  await namespaceWith('hide', { db: {} });
  await namespaceWith('top', { db: null });
  using live = await client.layers(['base', 'hide', 'top']).live('');
  expect(live.value).toEqual({ db: null });
});

it('removes a section in a later YAML document', async () => {
  const text = 'db: {host: h}\n---\ndb: null\n';
  await client.config('documents').import(text, { format: 'yaml', documents: [1, 2] });
  expect(await valuesOf(client.config('documents'))).toEqual({ db: null });
});
