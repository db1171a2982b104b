import { randomBytes } from 'node:crypto';
import type { Caller } from '../caller.js';
import { times, type LimitCase } from '../limit-case.js';
import { changeSettings, keyOf } from '../sample-data.js';
import type { WireClient } from '../wire-client.js';
import { expectCount, ONE_BYTE, untilRemoved } from './write-data.js';

const MAX_CHANGED_KEYS = 10_000;
const CHANGE_SIZES = { tenfold: 100, limit: MAX_CHANGED_KEYS };
/** With one version each in the history, so many settings fill the default quota. */
const QUOTA_SETTINGS = 480_000;
const namespace = 'app';

async function fillSettings(wire: WireClient, count: number, value: Uint8Array = ONE_BYTE): Promise<number> {
  let revision = 0;
  for (let from = 0; from < count; from += MAX_CHANGED_KEYS) {
    const changes = times(Math.min(MAX_CHANGED_KEYS, count - from), (at) => ({ key: keyOf('k', from + at), value }));
    ({ revision } = await wire.ask({ op: 'configChange', namespace, changes }));
  }
  return revision;
}

async function filledWire(caller: Caller, count: number): Promise<WireClient> {
  const wire = await caller.wire();
  await fillSettings(wire, count);
  return wire;
}

const ENCRYPTION = { LATCHKEY_ENCRYPTION_KEYS: `bench:${randomBytes(32).toString('base64')}` };

const textOf = (letter: string): Uint8Array => Buffer.from(JSON.stringify(letter.repeat(100)));

export const CONFIG_WRITE_CASES: readonly LimitCase[] = [
  {
    name: 'config-change',
    drives: ['POST /v1/config/{}/-/changes'],
    unit: 'settings',
    sizes: CHANGE_SIZES,
    prepare:
      ({ caller }, size) =>
      () =>
        changeSettings(caller, namespace, size, 'x'.repeat(100)),
  },
  {
    name: 'config-overwrites',
    drives: ['configChange'],
    unit: 'settings, changed 20 times',
    sizes: CHANGE_SIZES,
    // So that old values are evicted to the store meanwhile.
    settings: { LATCHKEY_HISTORY_MEMORY_BYTES: String(2 ** 20), LATCHKEY_SNAPSHOT_ENTRIES: '100' },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      return async () => {
        for (let round = 0; round < 20; round += 1) {
          await fillSettings(wire, size, textOf('x'));
          await wire.askMany(20, () => ({ op: 'put', key: 'other', value: ONE_BYTE }), 1);
        }
      };
    },
  },
  {
    name: 'config-single-sets',
    drives: ['configSet'],
    unit: 'settings, one request each',
    sizes: CHANGE_SIZES,
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      const value = textOf('x');
      return () =>
        wire.askMany(size, (at) => ({ op: 'configSet', namespace, key: keyOf('k', at), value, comment: 'bench' }));
    },
  },
  {
    name: 'config-rollback',
    drives: ['configRollback'],
    unit: 'settings',
    sizes: CHANGE_SIZES,
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      const toRevision = await fillSettings(wire, size, textOf('x'));
      await fillSettings(wire, size, textOf('y'));
      return async () => {
        const { changes } = await wire.ask({ op: 'configRollback', namespace, toRevision });
        expectCount('rolled back', changes.length, size);
      };
    },
  },
  {
    name: 'config-undo',
    drives: ['configUndo'],
    unit: 'settings',
    sizes: CHANGE_SIZES,
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await fillSettings(wire, size, textOf('x'));
      const revision = await fillSettings(wire, size, textOf('y'));
      return async () => {
        const { changes } = await wire.ask({ op: 'configUndo', namespace, revision });
        expectCount('undone', changes.length, size);
      };
    },
  },
  {
    name: 'config-retention',
    drives: ['configRetention'],
    unit: 'settings with two versions',
    sizes: { tenfold: 1_000, limit: 320_000 },
    prepare: async ({ caller }, size) => {
      const wire = await filledWire(caller, size);
      await fillSettings(wire, size);
      return async () =>
        expectCount('dropped', (await wire.ask({ op: 'configRetention', namespace, versions: 1 })).purged, size);
    },
  },
  {
    name: 'config-purge',
    drives: ['delete', 'configPurge'],
    unit: 'settings, deleted and purged',
    sizes: { tenfold: 1_000, limit: QUOTA_SETTINGS },
    prepare: async ({ caller }, size) => {
      const wire = await filledWire(caller, size);
      return async () => {
        await untilRemoved(caller, wire.ask({ op: 'delete', range: { prefix: `config/${namespace}/` } }));
        await untilRemoved(caller, wire.ask({ op: 'configPurge', namespace }), ({ dataBytes }) => dataBytes < size);
      };
    },
  },
  {
    name: 'config-secrets',
    drives: ['configChange'],
    unit: 'secrets',
    sizes: { tenfold: 100, limit: 9_000 },
    settings: ENCRYPTION,
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      const changes = times(size, (index) => ({ key: keyOf('k', index), value: ONE_BYTE, secret: true }));
      return () => wire.ask({ op: 'configChange', namespace, changes });
    },
  },
  {
    name: 'secret-reencrypt',
    drives: ['secretReencrypt'],
    unit: 'settings searched',
    sizes: { tenfold: 1_000, limit: QUOTA_SETTINGS },
    settings: ENCRYPTION,
    prepare: async ({ caller }, size) => {
      const wire = await filledWire(caller, size);
      return () => wire.ask({ op: 'secretReencrypt' });
    },
  },
];
