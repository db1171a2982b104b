import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { variableName } from '@latchkey/config/rules';
import { connect, SECRET_MASK, type Latchkey } from '@latchkey/sdk';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { objectOf } from '../../../apps/sdk/src/config/live/settings-object.js';
import { EventStreamReader } from '../../../apps/server/src/test-support/event-stream-reader.js';
import { callNode, type HttpCall } from '../../../apps/server/src/test-support/http-call.js';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { runCli } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';

type Entry = { key: string; value: unknown };

const LAYERS = ['one', 'two', 'three'];
const KEYS = ['a', 'a/a', 'a/b', 'a/a/b', 'a-c'];
const REVEAL = { reveal: true };
const PATIENT = { timeout: 60_000, interval: 10 };

let node: MemoryNode;
let latchkey: Latchkey;
beforeAll(async () => {
  node = await startMemoryNode({ LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey(), LATCHKEY_IDENTITY_MAX_WATCHES: '2' });
  latchkey = await connect({ endpoints: [node.url], sessionTtlMs: 60_000 });
});
afterAll(async () => {
  await latchkey.close();
  await node.stop();
});

const http: HttpCall = (...call) => callNode(node.url, ...call);
const valuesOf = (entries: unknown) => Object.fromEntries((entries as Entry[]).map(({ key, value }) => [key, value]));
const valueAt = (tree: unknown, key: string) =>
  key.split('/').reduce((value, name) => (typeof value === 'object' ? Object(value)[name] : undefined), tree);

/** The view under a prefix, as each kind of watch last showed it. */
async function follow(names: string[], prefix: string) {
  const changes = latchkey.layers(names).watch(prefix, REVEAL);
  await changes.opened;
  const values = new Map<string, unknown>();
  const following = (async () => {
    for await (const { type, key, value } of changes)
      if (type === 'set') values.set(key, value);
      else values.delete(key);
  })();
  const query = `namespaces=${names.join()}&prefix=${prefix}&reveal=true`;
  const stream = await EventStreamReader.open(`${node.url}/v1/layers/watch?${query}`);
  return {
    query,
    seen: () => [Object.fromEntries(values), valuesOf(stream.events.at(-1)?.data['entries'] ?? [])],
    [Symbol.asyncDispose]: async () => {
      stream.close();
      await changes.return();
      await following;
    },
  };
}

it('every reader of layers gives the same value at every key', async () => {
  const write = fc.record({
    layer: fc.nat(2),
    key: fc.constantFrom(...KEYS),
    value: fc.constantFrom<unknown>(1, 'text', null, {}, { b: 2 }, { a: { b: 3 } }),
    secret: fc.boolean(),
  });
  const writes = fc.uniqueArray(write, { minLength: 2, maxLength: 7, selector: ({ layer, key }) => layer + key });
  let run = 0;
  await fc.assert(
    fc.property(
      writes,
      fc.constantFrom('', 'a/', 'a/a'),
      fc.constantFrom(LAYERS, LAYERS, LAYERS, ['one']),
      async (all, below, names) => {
        const root = `run${(run += 1)}/`;
        const view = latchkey.layers(names);
        await using watches = await follow(names, root + below);
        using followed = await view.live(`${root}a/a`, REVEAL);
        for (const { layer, key, value, secret } of all)
          await latchkey.config(LAYERS[layer] ?? '').set(root + key, value, { secret, force: true });

        using live = await view.live(root, REVEAL);
        const at = (key: string) => valueAt(live.value, key.slice(root.length));
        const listed = valuesOf(await view.getAll(root + below, REVEAL));
        const stored = all.filter(({ layer }) => names.includes(LAYERS[layer] ?? '')).map(({ key }) => root + key);
        const expected = stored.filter((key) => key.startsWith(root + below) && at(key) !== undefined);
        expect(listed).toStrictEqual(Object.fromEntries(expected.map((key) => [key, at(key)])));
        expect(valuesOf((await http('GET', `/v1/layers?${watches.query}`)).body['entries'])).toEqual(listed);
        const parent = below === '' ? undefined : at(`${root}a`);
        const fields = Object.keys(typeof parent === 'object' ? (parent ?? {}) : {}).map((name) => `${root}a/${name}`);
        // A watch may also have the fields of an object above its prefix.
        const shown = Object.fromEntries(
          fields.filter((key) => key.startsWith(root + below) && !(key in listed)).map((key) => [key, at(key)]),
        );
        const completed = () => watches.seen().map((seen, index) => (index === 0 ? { ...shown, ...seen } : seen));
        await expect.poll(completed, PATIENT).toEqual([{ ...shown, ...listed }, listed]);
        const orEmpty = (key: string) => (at(key) === undefined ? {} : at(key));
        await expect.poll(() => followed.value, PATIENT).toEqual(orEmpty(`${root}a/a`));
        for (const key of KEYS.map((each) => root + each)) {
          const entry = await view.get(key, REVEAL);
          if (entry !== null || stored.includes(key)) expect(entry?.value).toEqual(at(key));
          using part = await view.live(key, REVEAL);
          expect(part.value).toEqual(orEmpty(key));
        }
      },
    ),
    { numRuns: 30 },
  );

  const command = ['--', process.execPath, '-p', 'JSON.stringify(process.env)'];
  const { stdout } = await runCli(
    [node.url],
    ['config', 'exec', 'three', '--layers', 'one,two', '--reveal', ...command],
  );
  const variables = (await latchkey.layers(LAYERS).getAll('', REVEAL)).map(({ key, value }) => [
    variableName(key),
    typeof value === 'string' ? value : JSON.stringify(value),
  ]);
  expect(Object.fromEntries(Object.entries(JSON.parse(stdout)).filter(([name]) => /^RUN\d/.test(name)))).toEqual(
    Object.fromEntries(variables),
  );
});

it('an object replaces the section of an earlier layer, and a blank section does not', async () => {
  await latchkey.config('base').set('db/host', 'base');
  await latchkey.config('blank').import('db:', { format: 'yaml' });
  await latchkey.config('top').set('db', { host: 'production' });
  expect((await latchkey.layers(['base', 'top']).get('db/host'))?.value).toBe('production');
  using live = await latchkey.layers(['base', 'blank']).live('');
  expect(live.value).toEqual({ db: { host: 'base' } });
  expect(await latchkey.layers(['base', 'top', 'blank']).get('db/host')).toBeNull();
  const command = ['--keep-case', '--', process.execPath, '-p', 'process.env.db_host'];
  expect(await runCli([node.url], ['config', 'exec', 'top', '--layers', 'base', ...command])).toMatchObject({
    stdout: 'production\n',
  });
});

it.each([
  ['db/port', false],
  ['db/', false],
  ['db/port', true],
])('a watch of %s reports a change to the object above it (secret: %s)', async (prefix, secret) => {
  const config = latchkey.config(`field-${prefix.length}-${secret}`);
  await config.set('db', { host: 'a', port: 1 }, { secret });
  const changes = latchkey.layers([config.namespace]).watch(prefix, REVEAL);
  await changes.opened;
  await config.set('db', { host: 'a', port: 2 }, { secret });
  expect((await changes.next()).value).toMatchObject({ type: 'set', key: 'db/port', value: 2, previous: 1 });
  await config.delete('db');
  expect((await changes.next()).value).toMatchObject({ type: 'delete' });
  await changes.return();
});

it('config exec with a prefix gives the fields of an object that is stored above it', async () => {
  await latchkey.config('whole').set('db', { host: 'a', port: 1, pool: { min: 1, max: 2 } });
  await latchkey.config('parts').apply([
    { key: 'db/host', value: 'b' },
    { key: 'db/pool/max', value: 3 },
  ]);
  const script = 'console.log(JSON.stringify(Object.entries(process.env).filter(([name]) => /^DB/.test(name))))';
  const variables = async (...args: string[]) => {
    const { stdout } = await runCli([node.url], ['config', 'exec', ...args, '--', process.execPath, '-e', script]);
    return Object.fromEntries(JSON.parse(stdout));
  };
  expect(await Promise.all([variables('parts/db/', '--layers', 'whole'), variables('whole/db/pool/')])).toEqual([
    { DB_HOST: 'b', DB_PORT: '1', DB_POOL_MIN: '1', DB_POOL_MAX: '3' },
    { DB_POOL_MIN: '1', DB_POOL_MAX: '2' },
  ]);
});

it('config exec without layers gives an object with the settings that override it', async () => {
  const values = { db: { host: 'old', port: 1 }, 'db/host': 'new', log: 'on', 'log/level': 'warn' };
  await latchkey.config('both').apply(Object.entries(values).map(([key, value]) => ({ key, value })));
  const command = ['--', process.execPath, '-p', 'process.env.DB + process.env.DB_HOST + process.env.LOG'];
  const { stdout } = await runCli([node.url], ['config', 'exec', 'both', ...command]);
  expect(stdout).toBe('{"host":"new","port":1}newon\n');
});

it('sourceOf does not name a layer that only has null above the setting', async () => {
  await latchkey.config('lower').set('db/host', 'h');
  await latchkey.config('upper').set('db', null);
  using live = await latchkey.layers(['lower', 'upper']).live('db');
  expect(live.sourceOf('host')).toBe('lower');
});

it('a secret object keeps its mask when a field is overridden', async () => {
  await latchkey.config('sealed').set('db', { user: 'a', password: 'b' }, { secret: true });
  await latchkey.config('open').set('db/user', 'z');
  const view = latchkey.layers(['sealed', 'open']);
  expect(valuesOf(await view.getAll('', { mask: true }))).toEqual({ db: SECRET_MASK, 'db/user': 'z' });
  expect((await view.get('db', REVEAL))?.value).toEqual({ user: 'z', password: 'b' });
});

it('a last-known-good file that holds replaced settings gives the merged value', () => {
  const settings = [
    { namespace: 'top', key: 'db', value: { host: 'production' } },
    { namespace: 'base', key: 'db/host', value: 'base' },
  ];
  expect(objectOf('db', settings, ['base', 'top'])).toEqual({ host: 'production' });
});

it('a secret text has no fields', async () => {
  await latchkey.config('vault').set('db', 'password', { secret: true });
  const view = latchkey.layers(['base', 'vault']);
  expect((await view.get('db/host', { mask: true }))?.value).toBe(SECRET_MASK);
  expect(await view.get('db/host', REVEAL)).toBeNull();
});

it('config apply shows the warnings of its file', async () => {
  const folder = scratchDirectory();
  writeFileSync(join(folder, 'change.json'), '[{"key": "version", "value": 1.10}]');
  const { stderr } = await runCli([node.url], ['config', 'apply', 'applied', join(folder, 'change.json')]);
  expect(stderr).toContain('change.json:1: 1.10 is read as a number');
});

// Last, because authentication cannot be turned off.
it('a deep key takes one watch for each layer, and no right to the secrets above it', async () => {
  await latchkey.config('app').set('db/pool/key', 'own', { secret: true });
  const grants = [
    { permission: 'read', resource: 'config', name: 'vault' },
    { permission: 'reveal', resource: 'config', name: 'app' },
  ];
  await http('POST', '/v1/auth/roles', { name: 'app', grants });
  const token = String((await http('POST', '/v1/auth/tokens', { identity: 'app', roles: ['app'] })).body['token']);
  await http('POST', '/v1/auth/enable');
  await using app = await connect({ endpoints: [node.url], token });
  expect((await app.layers(['vault', 'app']).get('db/pool/key', REVEAL))?.value).toBe('own');
  const path = '/v1/layers/watch?namespaces=vault,app&prefix=db/pool/&reveal=true';
  const stream = await EventStreamReader.open(node.url + path, { authorization: `Bearer ${token}` });
  onTestFinished(() => stream.close());
  expect((await stream.until(1))[0]?.data).toMatchObject({ entries: [{ value: 'own' }] });
  // The limit of watches has been reached, but not passed.
  await expect(app.config('app').watch('').next()).rejects.toMatchObject({ code: 'TOO_MANY' });
  expect(stream.events).toHaveLength(1);
});
