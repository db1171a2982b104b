import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { LogStoreError } from '@latchkey/replica';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { createPeerTransport, createStores } from './adapters.js';
import { createLoggers } from '../logging/part-logger.js';
import { readSettings } from '../settings/read-settings.js';

const TRANSPORT = '(context) => ({ context, start() {}, send() {}, flush() {}, setPeers() {}, close() {} })';
const FILES = {
  'my transport.mjs': `export const createTransport = async ${TRANSPORT};`,
  'node_modules/esm-only/package.json': '{ "exports": { "import": "./main.mjs" } }',
  'node_modules/esm-only/main.mjs': `export const createTransport = ${TRANSPORT};`,
  'node_modules/cjs-only/package.json': '{ "exports": { "require": "./main.js" } }',
  'node_modules/cjs-only/main.js': `Object.assign(module.exports, { createTransport: ${TRANSPORT} });`,
  'empty.mjs': 'export const other = 1;',
  'crashes.mjs': 'throw new Error("first line\\nsecond line");',
  'refuses.mjs': 'export function createStores() { throw new Error("bucket is missing"); }',
  'partial.mjs':
    'export const createStores = () => ({ logStore: { load() {} } }); export function createTransport() {}',
};

const folder = scratchDirectory();

beforeAll(() => {
  for (const [name, content] of Object.entries(FILES)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
  vi.spyOn(process, 'cwd').mockReturnValue(folder);
});

afterAll(() => {
  vi.restoreAllMocks();
});

async function transportOf(variables: Record<string, string>): Promise<unknown> {
  const settings = readSettings({ LATCHKEY_STORAGE: 'memory', ...variables });
  await createStores(settings);
  return createPeerTransport(settings, createLoggers({ nodeId: 'n1', levels: settings.logLevels }).part('peers'));
}

describe('plug-ins named by a setting', () => {
  it.each(['./my transport.mjs', 'esm-only', 'cjs-only'])(
    'loads %s from the working directory, with its options',
    async (name) => {
      const transport = await transportOf({
        LATCHKEY_TRANSPORT: name,
        LATCHKEY_TRANSPORT_OPTIONS: '{ "retries": [1, 2] }',
        LATCHKEY_PEERS: 'n1=a.example:1,n2=b.example:2',
      });
      const peers = new Map([
        ['n1', 'http://a.example:1'],
        ['n2', 'http://b.example:2'],
      ]);
      expect(transport).toMatchObject({ context: { nodeId: 'n1', peers, options: { retries: [1, 2] } } });
    },
  );

  it.each([
    [
      { LATCHKEY_STORAGE: 'postgress' },
      /^LATCHKEY_STORAGE: must be postgres, embedded, memory or a module.*"postgress"/,
    ],
    [{ LATCHKEY_STORAGE: 'postgres://me:password@db.example/n1' }, /no module "postgres:\/\/…"/],
    [{ LATCHKEY_TRANSPORT: 'http' }, /^LATCHKEY_TRANSPORT: must be socketio or a module/],
    [{ LATCHKEY_STORAGE: './empty.mjs' }, /empty.mjs does not export a function named createStores$/],
    [{ LATCHKEY_STORAGE: './crashes.mjs' }, /cannot load .*crashes.mjs: first line$/],
    [{ LATCHKEY_STORAGE: './refuses.mjs' }, /refuses.mjs failed: bucket is missing$/],
    [{ LATCHKEY_STORAGE: './partial.mjs' }, /lacks logStore.persist\(\), logStore.close\(\), checkpoints, identity$/],
    [{ LATCHKEY_TRANSPORT: './partial.mjs' }, /^LATCHKEY_TRANSPORT: .* lacks start\(\), send/],
    [{ LATCHKEY_TRANSPORT: 'esm-only', LATCHKEY_TRANSPORT_OPTIONS: '{password' }, /OPTIONS: must be a JSON object$/],
    [{ LATCHKEY_TRANSPORT: 'esm-only', LATCHKEY_TRANSPORT_OPTIONS: '[]' }, /OPTIONS: must be a JSON object$/],
    [{ LATCHKEY_TRANSPORT: 'esm-only', LATCHKEY_TRANSPORT_OPTIONS: '{}'.padEnd(65_537) }, /at most 65536 bytes$/],
    [{ LATCHKEY_STORAGE_OPTIONS: '{}' }, /is for plug-ins, but LATCHKEY_STORAGE is memory$/],
  ])('refuses a wrong setting with $1', async (variables, message) => {
    await expect(transportOf(variables)).rejects.toMatchObject({
      name: 'SettingsError',
      message: expect.stringMatching(message),
    });
  });

  it('recognizes a LogStoreError from another copy of the package', async () => {
    vi.resetModules();
    const copy = await import('@latchkey/replica');
    expect(copy.LogStoreError).not.toBe(LogStoreError);
    expect(new copy.LogStoreError('fenced', '')).toBeInstanceOf(LogStoreError);
    expect(new Error('fenced')).not.toBeInstanceOf(LogStoreError);
  });
});
