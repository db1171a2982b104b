// The law: a secret never becomes a plain setting without a word.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { connect, type ConfigClient, type ConfigNote, type Latchkey } from '@latchkey/sdk';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { runCli } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';

const PASSWORD = 'hunter2';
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

type Noted = { readonly notes?: readonly ConfigNote[] };
const newConfig = (): ConfigClient => latchkey.config(`app${(count += 1)}`);
const codesOf = ({ notes = [] }: Noted): string[] => notes.map(({ code }) => code);
const cli = (...args: string[]) => runCli(cluster.endpoints, ['config', ...args]);

it('tells of every write that stores the value of a secret plainly under its key', async () => {
  const writers: Record<string, (config: ConfigClient, section: string) => Promise<Noted>> = {
    set: (config, section) => config.set(`${section}/password`, PASSWORD),
    setWithAuthor: (config, section) => config.set(`${section}/password`, PASSWORD, { author: 'deploy' }),
    apply: (config, section) => config.apply([{ key: `${section}/password`, value: PASSWORD }]),
    import: (config, section) => config.import(`${section}:\n  password: ${PASSWORD}`, { format: 'yaml' }),
  };
  const story = fc.record({
    isObject: fc.boolean(),
    end: fc.constantFrom('delete', 'prune', 'rollback', 'other namespace'),
    writer: fc.constantFrom(...Object.entries(writers)),
  });
  const check = fc.asyncProperty(story, async ({ isObject, end, writer: [, write] }) => {
    const source = newConfig();
    const section = `db${count}`;
    const key = isObject ? section : `${section}/password`;
    const { revision } = await source.set('other', 1);
    await source.set(key, isObject ? { password: PASSWORD } : PASSWORD, { secret: true });
    if (end === 'delete') await source.delete(key);
    if (end === 'prune') await source.import('other: 1', { format: 'yaml', prune: true });
    if (end === 'rollback') await source.rollbackAll({ toRevision: revision });
    const target = end === 'other namespace' ? newConfig() : source;
    const codes = codesOf(await write(target, section));
    const isPlain = JSON.stringify(await target.getAll()).includes(PASSWORD);
    expect(codes.includes('PLAIN_SECRET')).toBe(isPlain);
  });
  await fc.assert(check, { numRuns: 60 });
});

it('tells of every import of a revealed export into another namespace', async () => {
  const story = fc.record({
    secret: fc.constantFrom<[string, unknown]>(
      ['db/password', PASSWORD],
      ['apiKey', PASSWORD],
      ['pin', 123_456],
      ['smtp', { auth: { password: PASSWORD } }],
    ),
    format: fc.constantFrom('json', 'yaml', 'toml', 'env', 'properties'),
    depth: fc.constantFrom({}, { depth: 1 }),
  });
  const check = fc.asyncProperty(story, async ({ secret: [key, value], format, depth }) => {
    const source = newConfig();
    await source.set(key, value, { secret: true });
    const text = await source.export({ format, reveal: true });
    const { notes } = await newConfig().import(text, {
      format,
      ...(format !== 'env' && format !== 'properties' && depth),
    });
    await source.delete(key);
    expect(codesOf({ notes: notes ?? [] })).toContain('PLAIN_SECRET');
  });
  await fc.assert(check, { numRuns: 80 });
});

it('tells of a copy through the key-value command', async () => {
  await newConfig().set('raw/token', PASSWORD, { secret: true });
  const put = await runCli(cluster.endpoints, ['kv', 'put', 'config/copy/raw/token', JSON.stringify(PASSWORD)]);
  expect(put).toMatchObject({ code: 0, stderr: expect.stringContaining('raw/token: plain text here') });
});

it('tells of a secret that moves into an object', async () => {
  const config = newConfig();
  await config.set('moved/password', PASSWORD, { secret: true });
  const writes = [
    { key: 'moved/password', delete: true },
    { key: 'moved', value: { password: PASSWORD } },
  ] as const;
  expect(codesOf(await config.apply(writes))).toEqual(['PLAIN_SECRET']);
  expect(codesOf(await config.set('moved', { host: 'a' }))).toEqual([]);
});

it('says nothing of secrets, of other keys or values, or of a plain key again', async () => {
  const [source, target] = [newConfig(), newConfig()];
  await source.set('quiet/token', PASSWORD, { secret: true });
  expect(codesOf(await newConfig().set('quiet/token', PASSWORD, { secret: true }))).toEqual([]);
  expect(codesOf(await target.set('quiet/host', 'a'))).toEqual([]);
  expect(codesOf(await newConfig().set('quiet/token', 'another value'))).toEqual([]);
  expect(codesOf(await target.set('quiet/token', PASSWORD))).toEqual(['PLAIN_SECRET']);
  expect(codesOf(await target.set('quiet/token', PASSWORD))).toEqual([]);
});

it('warns at both ends of a revealed export that is imported or synced', async () => {
  const source = newConfig();
  await source.set('piped/host', 'a');
  expect(await cli('export', source.namespace, '--reveal')).toMatchObject({ code: 0, stderr: '' });
  await source.set('piped/password', PASSWORD, { secret: true });
  expect(await cli('export', source.namespace)).toMatchObject({ code: 0, stderr: '' });
  const { code, stdout, stderr } = await cli('export', source.namespace, '--reveal');
  expect([code, JSON.parse(stdout)]).toEqual([0, { piped: { host: 'a', password: PASSWORD } }]);
  expect(stderr).toMatch(/^warning: the export has secrets in plain text \(piped\/password\)/);

  const folder = scratchDirectory();
  writeFileSync(join(folder, 'synced.json'), stdout);
  const note = `piped/password: plain text here, but a secret in ${source.namespace}`;
  expect((await cli('import', 'imported', join(folder, 'synced.json'))).stderr).toContain(note);
  const synced = await cli('sync', folder);
  expect(synced.stdout + synced.stderr).toContain(note);
});

// Last, because it turns authentication on.
it('confirms no value to a writer who may not reveal it', async () => {
  await latchkey.config('hidden').set('private/token', PASSWORD, { secret: true });
  const admin = (await runCli(cluster.endpoints, ['auth', 'enable'])).stdout.trim();
  const tokenFile = join(scratchDirectory(), 'token');
  const as = (token: string, line: string) => {
    writeFileSync(tokenFile, token, { mode: 0o600 });
    return runCli(cluster.endpoints, [...line.split(' '), '--token-file', tokenFile]);
  };
  await as(admin, 'role create own');
  await as(admin, 'role grant own read,write config own');
  await as(admin, 'role grant own read config hidden');
  const token = (await as(admin, 'token create own --role own')).stdout.trim();
  expect(await as(token, `config set own/private/token ${PASSWORD}`)).toMatchObject({ code: 0, stderr: '' });
  expect((await as(admin, `config set any/private/token ${PASSWORD}`)).stderr).toContain('a secret in hidden');
});
