import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { readConfigFile, writeConfigFile } from '@latchkey/config/files';
import type { ConfigFormat } from '@latchkey/contracts';
import { objectOf } from '../../../apps/sdk/src/config/live/settings-object.js';
import { exportSettings, importSettings } from '../../../libs/config/src/jobs/file-jobs.js';
import { packValues } from '../../../libs/config/src/jobs/packed-values.js';

const BOTH = { db: { host: 'old', port: 1 }, 'db/host': 'new' };

const packed = (values: object) => ({
  keys: Object.keys(values),
  values: packValues(Object.values(values).map((value) => Buffer.from(JSON.stringify(value)))),
});
const exported = (values: object, format: ConfigFormat) =>
  Buffer.from(exportSettings({ settings: packed(values), format })).toString();
function imported(format: ConfigFormat, text: string, current: object, prune = false) {
  const file = { name: 'app', format, bytes: Buffer.from(text), prune };
  const result = importSettings({ file, current: packed(current) });
  if ('tooLarge' in result) throw new Error(result.tooLarge);
  return { changed: result.keys.filter((_key, index) => result.isSame[index] === 0), warnings: result.warnings };
}
const liveValue = (entries: Iterable<[string, unknown]>) =>
  objectOf(
    '',
    Array.from(entries, ([key, value]) => ({ key, value, namespace: 'n' })),
    ['n'],
  );

const overlapping = fc.dictionary(
  fc.constantFrom('a', 'a/a', 'a/b', 'a/a/b', 'a/a/b/a'),
  fc.constantFrom<unknown>(1, 'text', {}, { b: 2 }, { a: 4 }, { a: {} }, { a: { b: 3 } }, { a: { a: 5 }, b: [1] }),
);
const RUNS = { seed: 43, numRuns: 300 };

it.each(['json', 'yaml', 'toml'] as const)(
  'a %s copy of overlapping settings has the same live value',
  async (format) => {
    await fc.assert(
      fc.property(overlapping, (values) => {
        const bytes = Buffer.from(writeConfigFile(new Map(Object.entries(values)), format));
        const { settings } = readConfigFile({ name: 'app', format, bytes }, new Map());
        expect(liveValue(settings)).toEqual(liveValue(Object.entries(values)));
      }),
      RUNS,
    );
  },
);

it.each(['json', 'env', 'properties'] as const)(
  'a %s export of overlapping settings imports unchanged',
  async (format) => {
    await fc.assert(
      fc.property(overlapping, (values) => {
        expect(imported(format, exported(values, format), values)).toEqual({ changed: [], warnings: [] });
      }),
      RUNS,
    );
  },
);

it('the env export shows an object with the settings that override it', () => {
  expect(exported(BOTH, 'env')).toBe(`DB='{"host":"new","port":1}'\nDB_HOST=new\n`);
});

it('an env import does not copy an overriding secret, or its placeholder, into the object', () => {
  const masked = exported({ ...BOTH, 'db/host': '<latchkey:secret>' }, 'env');
  expect(imported('env', masked, BOTH).changed).not.toContain('db');
  expect(imported('env', exported(BOTH, 'env'), { ...BOTH, 'db/host': 'rotated' }).changed).toEqual(['db/host']);
});

it('an import warns of a field that another setting of the file overrides', () => {
  const text = 'db: {host: fromfile, port: 1}\ndb/host: new';
  expect(imported('yaml', text, BOTH).warnings).toEqual([expect.stringContaining('"db/host" overrides')]);
  const nested = { a: { b: {} }, 'a/b': { c: 1 } };
  expect(imported('env', 'A={"b":{"c":2}}\nA_B={"c":1}', nested).warnings).toHaveLength(1);
});

it('an import warns of a new key that is named like a field of an object', () => {
  const current = { db: { host: 'old' } };
  expect(imported('env', 'DB_HOST=new', current).warnings).toEqual([expect.stringContaining('a field of "db"')]);
  expect(imported('properties', 'db.host=new', current).warnings).toHaveLength(1);
  expect(imported('env', 'DB_URL=new', current).warnings).toEqual([]);
});
