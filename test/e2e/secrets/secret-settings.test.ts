import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { connect, SECRET_MASK, type Latchkey } from '@latchkey/sdk';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { EventStreamReader } from '../../../apps/server/src/test-support/event-stream-reader.js';
import { callNode, type HttpCall } from '../../../apps/server/src/test-support/http-call.js';
import { CLI_ENTRY, runCli } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';

const SECRET = { secret: true };
const REVEAL = { reveal: true };
const MASKED = { value: SECRET_MASK, secret: true };
const folder = scratchDirectory();
let cluster: ServerCluster;
let latchkey: Latchkey;

beforeAll(async () => {
  cluster = await ServerCluster.start({
    size: 1,
    storage: 'memory',
    settings: { LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey() },
  });
  latchkey = await connect({ endpoints: cluster.endpoints, sessionTtlMs: 60_000 });
});
afterAll(async () => {
  await latchkey.close();
  await cluster[Symbol.asyncDispose]();
});

const http: HttpCall = (...call) => callNode(cluster.url('n1'), ...call);

async function stream(path: string, headers: Record<string, string> = {}): Promise<EventStreamReader> {
  const reader = await EventStreamReader.open(cluster.url('n1') + path, headers);
  onTestFinished(() => reader.close());
  return reader;
}

describe('reading a secret', () => {
  it('gives the mask, or the value on request', async () => {
    const config = latchkey.config('read');
    const layers = latchkey.layers(['read', 'other']);
    const { revision } = await config.set('db/é', 'one', SECRET);
    await http('PUT', '/v1/config/read/db/é', { value: { pin: 2 }, secret: true });
    for (const reveal of [false, true]) {
      const [first, entry] = ['one', { pin: 2 }].map((value) => (reveal ? { value, secret: true } : MASKED));
      const changes = [{ before: first?.value, after: entry?.value, secret: true }];
      const get = async (path: string): Promise<unknown> => (await http('GET', `/v1/${path}reveal=${reveal}`)).body;
      for (const view of [config, layers])
        expect([
          await view.get('db/é', { reveal, mask: true }),
          ...(await view.getAll('', { reveal, mask: true })),
        ]).toMatchObject([entry, entry]);
      expect(await config.history('db/é', { reveal })).toMatchObject([first, entry]);
      expect(await config.diff({ fromRevision: revision, reveal })).toMatchObject({ changes });
      expect([await get('config/read/db/é?')]).toMatchObject([reveal ? entry : { code: 'SECRET_UNAVAILABLE' }]);
      expect(await get('config/read?')).toMatchObject({ entries: [entry] });
      expect(await get('layers?namespaces=read,other&')).toMatchObject({ entries: [entry] });
      expect(await get('config/read/db%2Fé/history?')).toMatchObject({ versions: [first, entry] });
      expect(await get(`config/read/-/diff?from=${revision}&`)).toMatchObject({ changes });
      expect(JSON.stringify(await get('config/read/-/export?')).includes('pin')).toBe(reveal);
    }
  });

  it('reveals changes only to the watchers that ask', async () => {
    const config = latchkey.config('watched');
    await config.set('key', 'old', SECRET);
    const views = [config, latchkey.layers(['watched', 'other'])];
    const watches = views.flatMap((view) => [view.watch('', REVEAL), view.watch('', { mask: true })]);
    await Promise.all(watches.map(({ opened }) => opened));
    const streams = [await stream('/v1/config/watched/watch?reveal=true'), await stream('/v1/config/watched/watch')];
    const layers = await stream('/v1/layers/watch?namespaces=watched&reveal=true');
    const reset = await stream('/v1/config/watched/watch?reveal=true&historyId=0');
    expect((await reset.until(1))[0]?.data).toMatchObject({ type: 'reset', entries: [{ value: 'old' }] });
    await config.set('key', 'new', SECRET);
    const pair = [
      { value: 'new', previous: 'old', secret: true },
      { ...MASKED, previous: SECRET_MASK },
    ];
    expect(await Promise.all(watches.map(async (watch) => (await watch.next()).value))).toMatchObject([
      ...pair,
      ...pair,
    ]);
    expect(await Promise.all(streams.map(async (each) => (await each.until(1))[0]?.data))).toMatchObject(pair);
    expect((await layers.until(2))[1]?.data).toMatchObject({ entries: [{ value: 'new' }] });
    const values = Array.from({ length: 50 }, (_, index) => index);
    await Promise.all(values.map((value) => config.set('key', value, SECRET)));
    expect((await reset.until(52)).slice(2).map(({ data }) => data['value'])).toEqual(values);
  });

  it.each([false, true])('keeps live values current, with lastKnownGoodSecrets: %s', async (lastKnownGoodSecrets) => {
    const config = latchkey.config(`live-${lastKnownGoodSecrets}`);
    await config.apply([
      { key: 'db/host', value: 'h' },
      { key: 'db/password', value: 'one', secret: true },
    ]);
    const options = { reveal: true, lastKnownGoodFile: join(folder, config.namespace), lastKnownGoodSecrets };
    using live = await config.live('db', options);
    const { revision } = await config.set('db/password', 'two', SECRET);
    await expect.poll(() => readFileSync(options.lastKnownGoodFile, 'utf8')).toContain(`"revision":${revision}`);
    expect(live.value).toEqual({ host: 'h', password: 'two' });
    await using stopped = await ServerCluster.prepare({ size: 1, storage: 'memory' });
    await using offline = await connect({ endpoints: stopped.endpoints, waitForCluster: false });
    using saved = await offline.config(config.namespace).live('db', options);
    const withheld = { host: 'h', password: expect.objectContaining({ 'latchkey:withheld': expect.any(String) }) };
    expect(JSON.parse(JSON.stringify(saved.value))).toEqual(lastKnownGoodSecrets ? live.value : withheld);
  });

  it('takes no other value for a secret, and no ciphertext under another name', async () => {
    const config = latchkey.config('copy');
    await config.set('a', 'hidden', SECRET);
    const stored = (await latchkey.kv.get('config/copy/a'))?.text() ?? '';
    for (const value of [stored, SECRET_MASK, MASKED]) {
      await config.set('b', value);
      const entry = await config.get('b', REVEAL);
      expect([entry?.value, entry?.secret]).toEqual([value, undefined]);
    }
    const writes = { 'config/copy/b': stored, 'config/elsewhere/a': stored, 'config/copy/a': stored.slice(0, -4) };
    for (const [key, value] of Object.entries(writes))
      await expect(latchkey.kv.put(key, value)).rejects.toMatchObject({ details: { reason: 'notAuthentic' } });
  });
});

describe('writing a secret', () => {
  it('refuses plain text or the mask in its place, unless that is meant', async () => {
    const config = latchkey.config('overwrite');
    // In one log entry, so that only the state machine can see the conflict.
    const raced = await Promise.allSettled([config.set('a', 1, SECRET), config.set('a', 2), config.set('b', 3)]);
    expect(raced).toMatchObject([
      { status: 'fulfilled' },
      { reason: { details: { field: 'secret' } } },
      { status: 'fulfilled' },
    ]);
    await expect(config.set('a', 2, { ifRevision: 0 })).rejects.toMatchObject({ code: 'REVISION_MISMATCH' });
    await expect(config.set('a', SECRET_MASK, SECRET)).rejects.toThrow('is the mask');
    await expect(config.set('a', 'x'.repeat(400_000), SECRET)).rejects.toThrow('when encrypted');
    await config.set('a', 'x'.repeat(383 * 1024), SECRET);
    await config.set('a', 4, { secret: false });
    expect((await config.get('a'))?.value).toBe(4);
  });

  it('recognises a repeated request, and another secret under the same idempotency key', async () => {
    const put = (value: string): ReturnType<HttpCall> =>
      http('PUT', '/v1/config/repeat/a', { value, secret: true }, { 'idempotency-key': 'once' });
    expect(await put('one')).toEqual({ ...(await put('one')), status: 200 });
    expect((await put('two')).body['code']).toBe('IDEMPOTENCY_KEY_REUSED');
  });

  it('stays secret when it is rolled back to a plain version', async () => {
    const config = latchkey.config('rollback');
    const plain = await config.set('a', 'plain');
    const secret = await config.set('a', 'hidden', SECRET);
    for (const rollBack of [
      (toRevision: number) => config.rollback('a', { toRevision }),
      (revision: number) => http('POST', '/v1/config/rollback/a/rollback', { revision }),
    ]) {
      await rollBack(plain.revision);
      expect(await config.get('a', REVEAL)).toMatchObject({ value: 'plain', secret: true });
      await rollBack(secret.revision);
      expect(await config.get('a', REVEAL)).toMatchObject({ value: 'hidden', secret: true });
    }
  });

  it('validates the plain text against schemas', async () => {
    const config = latchkey.config('schema');
    await config.set('pin', 1234, SECRET);
    await expect(config.setSchema('', { type: 'string' })).rejects.toThrow('pin must be string');
    await config.setSchema('', { type: 'integer' });
    await config.set('pin', 5678, SECRET);
    await expect(config.set('pin', 'x', SECRET)).rejects.toThrow('pin must be integer');
  });

  it.each(['json', 'yaml', 'toml', 'env', 'properties'] as const)(
    'survives an export and import as %s',
    async (format) => {
      const config = latchkey.config(`file-${format}`);
      await config.import('db:\n  password: first\n', { format: 'yaml', secret: true });
      await config.set('account', { id: 1 }, SECRET);
      const [masked, revealed] = [await config.export({ format }), await config.export({ format, reveal: true })];
      for (const text of [masked, revealed])
        expect((await config.import(text, { format, prune: true })).changes).toEqual([]);
      await config.import(revealed.replace('first', 'second'), { format, secret: true });
      expect(await config.get('db/password', REVEAL)).toMatchObject({ value: 'second', secret: true });
    },
  );
});

it('takes a secret from standard input, and gives it to a command only with --reveal', async () => {
  const cli = (...args: string[]): ReturnType<typeof runCli> => runCli(cluster.endpoints, ['config', ...args]);
  const set = await runCli(cluster.endpoints, ['config', 'set', 'cli/token', '--secret'], CLI_ENTRY, '{pa55\r\n');
  expect(set.stdout + set.stderr).toMatch(/^cli\/token = \*{8} \(revision \d+\)\n$/);
  const command = ['--', process.execPath, '-p', 'process.env.TOKEN'];
  expect(
    await Promise.all([
      cli('get', 'cli/token', '--reveal'),
      cli('exec', 'cli', '--reveal', ...command),
      cli('exec', 'cli', ...command),
    ]),
  ).toMatchObject([
    { stdout: '{pa55\n' },
    { stdout: '{pa55\n' },
    { stdout: '', stderr: expect.stringContaining('pass --reveal') },
  ]);
});

// Last, because authentication cannot be turned off again.
it('gives neither a secret nor the answer to a guess without the reveal permission', async () => {
  const { revision } = await latchkey.config('guarded').set('a', 'hidden', SECRET);
  const tokenFor = async (name: string, permissions: readonly string[]): Promise<string> => {
    const grants = permissions.map((permission) => ({ permission, resource: 'config', name: 'guarded' }));
    await http('POST', '/v1/auth/roles', { name, grants });
    return String((await http('POST', '/v1/auth/tokens', { identity: name, roles: [name] })).body['token']);
  };
  const tokens = [await tokenFor('editor', ['read', 'write']), await tokenFor('app', ['reveal'])] as const;
  await latchkey.close();
  await http('POST', '/v1/auth/enable');
  await using editor = await connect({ endpoints: cluster.endpoints, token: tokens[0] });
  await using app = await connect({ endpoints: cluster.endpoints, token: tokens[1] });
  const config = editor.config('guarded');
  expect((await app.config('guarded').live('', REVEAL)).value).toEqual({ a: 'hidden' });
  for (const call of [
    () => config.live('', REVEAL),
    () => config.history('a', REVEAL),
    () => config.export(REVEAL),
    () => config.watch('', { ...REVEAL, fromRevision: revision }).next(),
  ])
    await expect(call()).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
  for (const write of [
    () => config.set('a', 'plain'),
    () => config.set('a', SECRET_MASK, SECRET),
    () => editor.kv.put('config/guarded/a', '"plain"'),
  ])
    await expect(write()).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  await expect(config.import('a=hidden', { format: 'env', dryRun: true })).rejects.toThrow('a is a secret');
  const headers = tokens.map((token) => ({ authorization: `Bearer ${token}` }));
  for (const path of [
    'config/guarded/a?',
    'config/guarded?',
    'config/guarded/a/history?',
    'config/guarded/-/diff?from=1&',
    'layers?namespaces=guarded&',
  ])
    expect(
      await Promise.all(headers.map((each) => http('GET', `/v1/${path}reveal=true`, undefined, each))),
    ).toMatchObject([{ status: 403 }, { status: 200 }]);
  const streams = await Promise.all(
    headers.map((each) => stream(`/v1/config/guarded/watch?reveal=true&fromRevision=${revision}`, each)),
  );
  expect(await Promise.all(streams.map(async (each) => (await each.until(1))[0]?.data))).toMatchObject([
    { code: 'PERMISSION_DENIED' },
    { value: 'hidden' },
  ]);
});
