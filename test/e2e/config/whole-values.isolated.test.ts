import { OpenFeature } from '@openfeature/server-sdk';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ConfigClient, ConfigImportOptions, Latchkey } from '@latchkey/sdk';
import { createTestCluster, type TestCluster } from '@latchkey/testing';
import { flagSchema, LatchkeyProvider } from '../../../apps/sdk/src/openfeature/index.js';

const OFF = { state: 'ENABLED', variants: { on: true, off: false }, defaultVariant: 'off' };
const TARGETED = { ...OFF, targeting: { if: [true, 'on', 'off'] } };
const DB = { host: 'a', port: 1 };

let cluster: TestCluster;
let latchkey: Latchkey;
let count = 0;

beforeAll(async () => {
  cluster = await createTestCluster({ nodes: 1 });
  latchkey = await cluster.connect();
});

afterAll(async () => {
  await OpenFeature.clearProviders();
  await cluster.close();
});

async function namespaceWith(schemas: object = {}, values: object = {}): Promise<ConfigClient> {
  const config = latchkey.config(`app${(count += 1)}`);
  for (const [prefix, schema] of Object.entries(schemas)) await config.setSchema(prefix, schema);
  for (const [key, value] of Object.entries(values)) await config.set(key, value);
  return config;
}
const importInto = (config: ConfigClient, file: object, options: ConfigImportOptions = {}) =>
  config.import(JSON.stringify(file), { format: 'json', ...options });
const valuesOf = async (config: ConfigClient): Promise<object> =>
  Object.fromEntries((await config.getAll('', { mask: true })).map(({ key, value }) => [key, value]));
const keysOf = async (config: ConfigClient): Promise<string> => Object.keys(await valuesOf(config)).join(' ');

describe('under a schema', () => {
  it.each(['json', 'yaml', 'toml', 'properties', 'flagd'] as const)(
    'flags are copied by a %s export',
    async (format) => {
      const flags = { banner: TARGETED, 'banner/dark': OFF, 'shop/eu/cart': OFF, 'shop/state': OFF };
      const [source, copy] = [await namespaceWith({ '': flagSchema }, flags), await namespaceWith({ '': flagSchema })];
      const text = await source.export({ format });
      await copy.import(text, { format });
      expect(await valuesOf(copy)).toEqual(flags);
      expect(await copy.import(text, { format, prune: true })).toMatchObject({ changes: [], warnings: [] });
    },
  );

  it.each<[string, object, object, object?, ConfigImportOptions?]>([
    ['flags/a other/x', { 'flags/': flagSchema }, { flags: { a: OFF }, other: { x: 1 } }],
    ['flags/a', { flags: flagSchema }, { flags: { a: OFF } }],
    ['flags', { flags: { type: 'object' } }, { flags: { a: OFF } }],
    ['flags/a', { flags: { type: 'object' } }, { flags: { a: OFF } }, {}, { prefix: 'flags/' }],
    ['flags/a flags/b', { '': { type: 'object' } }, { flags: { a: OFF } }, { 'flags/b': OFF }],
    ['a a/b', { '': flagSchema }, { a: OFF }, { 'a/b': OFF }],
    ['team/a', { '': flagSchema }, { team: { a: OFF } }],
    ['a b', { '': { oneOf: [{ type: 'boolean' }, { type: 'object', required: ['state'] }] } }, { a: OFF, b: true }],
    ['db', { db: { required: ['host'] } }, { db: DB }],
    ['db/host db/port', { db: { required: ['host'] } }, { db: DB }, { 'db/host': 'b' }],
    ['db/host db/port', { db: { properties: {} }, 'db/port': { type: 'integer' } }, { db: DB }],
    ['db/host db/port', { '': { type: ['string', 'number', 'object'] } }, { db: DB }],
  ])('an import gives the keys %s: %#', async (keys, schemas, file, stored = {}, options = {}) => {
    const config = await namespaceWith(schemas, stored);
    await importInto(config, file, options);
    expect(await keysOf(config)).toBe(keys);
  });

  it('an object that passes only in parts is still split, with a warning', async () => {
    const config = await namespaceWith({ db: { required: ['user'] } });
    expect((await importInto(config, { db: DB })).warnings).toEqual([
      expect.stringContaining('refuses it as one value'),
    ]);
    expect(await keysOf(config)).toBe('db/host db/port');
  });

  it('a refusal names the broken flag, or the format that is missing', async () => {
    const config = await namespaceWith({ '': flagSchema });
    await expect(importInto(config, { team: { a: OFF, b: { ...OFF, state: 'on' } } })).rejects.toMatchObject({
      details: { violations: [{ key: 'team/b', path: '/state' }] },
    });
    await expect(importInto(config, { $schema: 'flagd', flags: { a: OFF } })).rejects.toThrow('use --format flagd');
  });
});

describe('with a depth', () => {
  it('counts the segments of the whole key', async () => {
    const config = await namespaceWith();
    await importInto(config, { a: { b: DB, c: 1 }, 'd/e': DB }, { depth: 2 });
    expect(await keysOf(config)).toBe('a/b a/c d/e');
    await expect(config.import('A=1', { format: 'env', depth: 1 })).rejects.toThrow('not to env');
  });

  it('neither stores a secret or its mask inside an object, nor deletes one', async () => {
    const config = await namespaceWith();
    await config.set('db/password', 'pw', { secret: true });
    await expect(config.import(await config.export(), { format: 'json', depth: 1 })).rejects.toThrow('a masked secret');
    await expect(importInto(config, { db: { password: 'new' } }, { depth: 1 })).rejects.toThrow('is a secret');
    await importInto(config, { db: { password: 'pw' } }, { depth: 1 });
    expect(await valuesOf(config)).toEqual({ db: {}, 'db/password': '********' });
    await importInto(config, { db: DB }, { depth: 1 });
    expect(await keysOf(config)).toBe('db db/password');
  });
});

describe('a flag that an earlier import split', () => {
  it.each<[object, ConfigImportOptions, string]>([
    [{ a: OFF }, { depth: 1 }, 'a a/b other'],
    [{ a: OFF }, { depth: 1, prune: true }, 'a'],
    [{ flags: { a: OFF } }, { format: 'flagd', prefix: 'a' }, 'a a/b other'],
    [{ flags: { a: OFF } }, { format: 'flagd', prune: true }, 'a'],
  ])('is replaced, and an OpenFeature client follows: %#', async (file, options, keys) => {
    const config = await namespaceWith({}, { 'a/b': OFF, other: OFF });
    await importInto(config, { a: TARGETED });
    await OpenFeature.setProviderAndWait(
      config.namespace,
      new LatchkeyProvider(latchkey, { namespace: config.namespace }),
    );
    const isOn = (): Promise<boolean> => OpenFeature.getClient(config.namespace).getBooleanValue('a', true);
    expect(await isOn()).toBe(true);
    await importInto(config, file, options);
    expect(await keysOf(config)).toBe(keys);
    await expect.poll(isOn).toBe(false);
  });

  it('gets a warning from a plain import that leaves one of its fields', async () => {
    const config = await namespaceWith();
    await importInto(config, { a: TARGETED });
    expect((await importInto(config, { a: OFF })).warnings).toEqual([
      expect.stringContaining('"a/targeting/if" stays'),
    ]);
    expect((await importInto(config, { a: OFF }, { prune: true })).warnings).toEqual([]);
  });
});
