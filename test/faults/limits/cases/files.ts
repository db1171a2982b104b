import { CONFIG_FORMATS, type ConfigFormat } from '@latchkey/contracts';
import type { Caller } from '../caller.js';
import { times, type LimitCase } from '../limit-case.js';
import { keyOf, putKeys } from '../sample-data.js';

const IMPORT = 'POST /v1/config/{}/-/import';
const EXPORT = 'GET /v1/config/{}/-/export';
const MAX_REQUESTS = 16;
/** With these, 50,000 settings are just within the 8 MiB that one request can read. */
const VALUE_BYTES = 148;
/** The quota counts about 300 bytes for each of these keys. Small keys take the most memory. */
const SMALL_KEYS_PER_MIB = 3_490;
const SMALL_VALUE_BYTES = 32;

const importFile = (caller: Caller, format: ConfigFormat, content: string, dryRun: boolean = true): Promise<unknown> =>
  caller.http('POST /v1/config/{app}/-/import', { format, content, dryRun });

function fileOf(format: ConfigFormat, settings: readonly (readonly [key: string, json: string])[]): string {
  if (format === 'json') return `{${settings.map(([key, json]) => `"${key}":${json}`).join()}}`;
  return settings.map(([key, json]) => `${key}${format === 'yaml' ? ': ' : '='}${json}\n`).join('');
}

const denseFile = (format: ConfigFormat, numberCount: number): string =>
  fileOf(
    format,
    times(3, (index) => [`k${index}`, `[${'1,'.repeat(numberCount / 3)}1]`]),
  );

const formatAt = (index: number): ConfigFormat => CONFIG_FORMATS[index % CONFIG_FORMATS.length] ?? 'yaml';

/** Text, which a number of so many digits is not. */
async function putSettings(caller: Caller, count: number): Promise<void> {
  const value = Buffer.from(JSON.stringify('x'.repeat(VALUE_BYTES - 2)));
  const wire = await caller.wire();
  await wire.askMany(count, (index) => ({ op: 'put', key: keyOf('config/app/s', index), value }), 1_000);
}

const importsCase = (
  name: string,
  sizes: LimitCase['sizes'],
  fill: (caller: Caller, mib: number) => Promise<void>,
): LimitCase => ({
  name,
  drives: [IMPORT],
  unit: `MiB of data, ${MAX_REQUESTS} dense imports at once`,
  sizes,
  prepare: async ({ caller }, size) => {
    await fill(caller, size);
    const files = times(MAX_REQUESTS, (index) => denseFile(formatAt(index), 645_000));
    return () => Promise.all(files.map((content, index) => importFile(caller, formatAt(index), content)));
  },
});

export const FILE_CASES: readonly LimitCase[] = [
  {
    name: 'yaml-aliases',
    drives: [IMPORT],
    unit: 'aliases',
    sizes: { tenfold: 100, limit: 200_000 },
    prepare:
      ({ caller }, size) =>
      () =>
        importFile(caller, 'yaml', `a: &a 1\nb: &b [${'*a, '.repeat(size)}*a]\nc: *b`),
  },
  {
    name: 'import-dense',
    drives: [IMPORT],
    unit: 'numbers, in each format',
    sizes: { tenfold: 3_000, limit: 645_000 },
    prepare:
      ({ caller }, size) =>
      async () => {
        for (const format of CONFIG_FORMATS) await importFile(caller, format, denseFile(format, size));
      },
  },
  {
    name: 'import-keys',
    drives: ['configImport'],
    unit: 'keys beside four times as many, in each format',
    sizes: { tenfold: 500, limit: 10_000 },
    prepare: async ({ caller }, size) => {
      await putSettings(caller, 4 * size);
      const wire = await caller.wire();
      return async () => {
        for (const format of CONFIG_FORMATS) {
          const settings = times(size, (index) => [`k${index}`, JSON.stringify(format.padEnd(100, 'x'))] as const);
          await wire.ask({
            op: 'configImport',
            namespace: 'app',
            format,
            content: Buffer.from(fileOf(format, settings)),
          });
        }
      };
    },
  },
  {
    name: 'sync-keys',
    drives: ['configSync'],
    unit: 'keys beside four times as many, written, changed and compared',
    sizes: { tenfold: 500, limit: 10_000 },
    prepare: async ({ caller }, size) => {
      await putSettings(caller, 4 * size);
      const wire = await caller.wire();
      return async () => {
        for (const letter of 'xyy') {
          const settings = times(size, (index) => [`synced${index}`, JSON.stringify(letter.repeat(100))] as const);
          const content = Buffer.from(fileOf('yaml', settings));
          await wire.ask({ op: 'configSync', namespace: 'app', fileName: 'app.yaml', format: 'yaml', content });
        }
      };
    },
  },
  {
    name: 'sync-folder',
    drives: ['configFolderPlan', 'configFolderSync'],
    unit: 'keys of ten files, planned and stored twice',
    sizes: { tenfold: 500, limit: 10_000 },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      return async () => {
        for (const letter of 'xy') {
          const content = Buffer.from(
            times(Math.ceil(size / 10), (index) => `key${index}: ${letter.repeat(100)}`).join('\n'),
          );
          const files = times(10, (index) => ({
            namespace: `app${index}`,
            fileName: 'app.yaml',
            format: 'yaml' as const,
            content,
          }));
          const { basis } = await wire.ask({ op: 'configFolderPlan', files });
          await wire.ask({ op: 'configFolderSync', files, basis });
        }
      };
    },
  },
  importsCase('imports-large-values', { tenfold: 190, limit: 256 }, (caller, mib) =>
    putKeys(caller, 'data/', 2 * mib, 512 * 1024),
  ),
  importsCase('imports-small-keys', { tenfold: 190, limit: 256 }, (caller, mib) =>
    putKeys(caller, 'data/', SMALL_KEYS_PER_MIB * mib, SMALL_VALUE_BYTES),
  ),
  {
    name: 'export-keys',
    drives: [EXPORT],
    unit: `settings, ${MAX_REQUESTS} exports at once`,
    sizes: { tenfold: 500, limit: 50_000 },
    prepare: async ({ caller }, size) => {
      await putSettings(caller, size);
      const urls = times(MAX_REQUESTS, (index) => `GET /v1/config/{app}/-/export?format=${formatAt(index)}`);
      return () => Promise.all(urls.map((url) => caller.http(url)));
    },
  },
  {
    name: 'export-dense',
    drives: ['configExport', EXPORT],
    unit: 'numbers, in each format',
    sizes: { tenfold: 16_000, limit: 4_160_000 },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      const value = Buffer.from(JSON.stringify(times(size / 16, () => 1)));
      await wire.askMany(16, (index) => ({ op: 'put', key: `config/app/k${index}`, value }), 1);
      return async () => {
        for (const format of CONFIG_FORMATS) await caller.http(`GET /v1/config/{app}/-/export?format=${format}`);
        await wire.ask({ op: 'configExport', namespace: 'app', format: 'json' });
      };
    },
  },
];
