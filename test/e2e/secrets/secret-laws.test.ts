import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { compare, connect, operation, type ConfigClient, type Latchkey } from '@latchkey/sdk';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { ServerCluster } from '../../support/server-cluster.js';

const RUNS = { seed: 1, numRuns: 25 };
const SECRET = { secret: true };
const [KEPT, DEFAULT] = ['correct-horse', 'changeme'];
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

const newNamespace = (): ConfigClient => latchkey.config(`app${(count += 1)}`);
const nested = (path: readonly string[], leaf: unknown): unknown =>
  path.reduceRight((value, name) => ({ [name]: value, port: 1 }), leaf);
const names = fc.array(fc.constantFrom('db', 'auth', 'password', '17'), { minLength: 1, maxLength: 2 });
const scenes = fc
  .record({
    above: names,
    below: names,
    isStored: fc.boolean(),
    prune: fc.boolean(),
    format: fc.constantFrom('json', 'yaml', 'toml', 'env', 'properties'),
  })
  .map(({ above, below, ...rest }) => ({
    ...rest,
    key: above.join('/'),
    secret: [...above, ...below].join('/'),
    value: nested(below, DEFAULT),
  }));
type Scene = typeof scenes extends fc.Arbitrary<infer Each> ? Each : never;

const GUARDED: Readonly<Record<string, (config: ConfigClient, scene: Scene) => Promise<unknown>>> = {
  'set with ifRevision: 0': (config, { key, value }) => config.set(key, value, { ifRevision: 0 }),
  'apply with ifRevision: 0': (config, { key, value }) => config.apply([{ key, value, ifRevision: 0 }]),
  'a roll-out with ifRevision: 0': async (config, { key, value }) =>
    (await config.rollout([{ key, value, ifRevision: 0 }], { stages: [], ifRunning: true })).done(),
  'If-None-Match': ({ namespace }, { key, value }) =>
    callNode(cluster.url('n1'), 'PUT', `/v1/config/${namespace}/${key}`, { value }, { 'if-none-match': '*' }),
  'a transaction that creates': ({ namespace }, { key, value }) => {
    const whole = `config/${namespace}/${key}`;
    return latchkey.kv
      .txn()
      .if(compare(whole).version.greaterThan(0))
      .else(operation.put(whole, JSON.stringify(value)))
      .commit();
  },
  strict: (config, { key, value, prune }) => config.set(key, value, { strict: true, replace: prune }),
  depth: (config, { key, value, prune }) =>
    config.import(JSON.stringify({ [key]: value }), { format: 'json', depth: key.split('/').length, prune }),
  'an export with a placeholder': async (config, { key, value, secret, format, prune }) => {
    // These formats read JSON as text, unless the setting is an object already.
    if (format === 'env' || format === 'properties') await config.set(key, { port: 0 });
    const source = newNamespace();
    await source.set(key, value);
    await source.set(secret, 'another', SECRET);
    return config.import(await source.export({ format }), { format, prune });
  },
  'a plain write, after secrets of similar names': async (config, { key, value, secret }) => {
    await config.set(secret.replaceAll('/', '.'), 'another');
    await config.delete(key);
    await config.set(key, value, SECRET);
    return config.set(secret, DEFAULT);
  },
};

it.each(Object.entries(GUARDED))('a guarded write neither replaces a secret nor shows its field: %s', (_name, write) =>
  fc.assert(
    fc.property(scenes, async (scene) => {
      const config = newNamespace();
      if (scene.isStored) await config.set(scene.key, { port: 0 });
      await config.set(scene.secret, KEPT, SECRET);
      const told = await write(config, scene).catch((error: unknown) => {
        expect(error).toMatchObject({ message: expect.stringMatching(/--secret|revision/) });
        return String(error);
      });
      expect(await config.get(scene.secret, { reveal: true })).toMatchObject({ value: KEPT, secret: true });
      expect(JSON.stringify([told, await config.getAll()])).not.toMatch(new RegExp(`${KEPT}|${DEFAULT}`));
    }),
    RUNS,
  ),
);

it("a diff says secret exactly where it masks, and shows another number's value", () => {
  const path = fc.tuple(fc.constantFrom('tenants', 'TENANTS'), fc.constantFrom('17', '42', '1'), fc.constant('hook'));
  return fc.assert(
    fc.property(
      path,
      fc.integer({ min: 1, max: 3 }),
      fc.constantFrom('/', '.', '__'),
      async (words, depth, separator) => {
        const config = newNamespace();
        const { revision } = await config.set('tenants-17-hook', KEPT, SECRET);
        const write = {
          key: words.slice(0, depth).join(separator),
          value: nested(words.slice(depth), DEFAULT),
          secret: false,
        };
        const plan = await config.plan([write], { check: false });
        await config.apply([write]);
        const { body } = await callNode(
          cluster.url('n1'),
          'GET',
          `/v1/config/${config.namespace}/-/diff?from=${revision}`,
        );
        for (const diff of [
          plan,
          body,
          await config.diff({ fromRevision: revision }),
          await config.undo({ dryRun: true }),
        ]) {
          const [{ before, after = before, secret = false, storedPlain = false }] = Object(diff).changes;
          const isCopy = words[1] === '17';
          expect([!isDeepStrictEqual(after, write.value), secret, storedPlain]).toEqual([isCopy, isCopy, isCopy]);
        }
      },
    ),
    { ...RUNS, numRuns: 60 },
  );
});

const PATH_AS_NAME = { 'db/password': DEFAULT };
const FLAG = { state: 'ENABLED', defaultVariant: 'on', variants: { on: true }, db: { password: DEFAULT } };

it.each<[string, (config: ConfigClient) => Promise<unknown>]>([
  ['strict', (config) => config.set('shop', PATH_AS_NAME, { strict: true })],
  ['depth', (config) => config.import(JSON.stringify({ shop: PATH_AS_NAME }), { format: 'json', depth: 1 })],
  ['flagd', (config) => config.import(JSON.stringify({ flags: { shop: FLAG } }), { format: 'flagd' })],
])('a field that is named by a path, or is no part of a flag, replaces no secret either: %s', async (_name, write) => {
  const config = newNamespace();
  await config.set('shop/db/password', KEPT, SECRET);
  await expect(write(config)).rejects.toThrow('shop/db/password is a secret');
  expect(await config.get('shop/db/password', { reveal: true })).toMatchObject({ value: KEPT, secret: true });
  expect(JSON.stringify(await config.getAll())).not.toContain(DEFAULT);
});
