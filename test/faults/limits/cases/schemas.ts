import type { Caller } from '../caller.js';
import { fields, times, type LimitCase } from '../limit-case.js';
import { changeSettings, putKeys } from '../sample-data.js';

const SET_SCHEMA = 'PUT /v1/config/{}/schema';
const CHANGE = 'POST /v1/config/{}/-/changes';
const RICH = { type: ['integer', 'string'], minimum: 0, maximum: 99, minLength: 1, multipleOf: 2, enum: [2, 4, 6] };

const setSchema = (caller: Caller, prefix: string, schema: unknown): Promise<unknown> =>
  caller.http('PUT /v1/config/{app}/schema', { prefix, schema });

/** Sets a schema, and writes a valid value under it. */
const schemaCase = (
  described: Pick<LimitCase, 'name' | 'unit' | 'sizes'>,
  sampleOf: (size: number) => readonly [schema: unknown, value: unknown],
): LimitCase => ({
  ...described,
  drives: [SET_SCHEMA, CHANGE],
  prepare: ({ caller }, size) => {
    const [schema, value] = sampleOf(size);
    return async () => {
      await setSchema(caller, '', schema);
      await changeSettings(caller, 'app', 1, value);
    };
  },
});

/** Each is different, so each is compiled. The cluster's limit of 1,000 includes the candidate of the last. */
async function setSchemas(caller: Caller, count: number, schemaOf: (index: number) => object): Promise<void> {
  for (let index = 0; index < count; index += 1) await setSchema(caller, `k${index}/`, schemaOf(index));
}

export const SCHEMA_CASES: readonly LimitCase[] = [
  {
    name: 'many-schemas',
    drives: [CHANGE],
    unit: 'schemas of 40 fields',
    sizes: { tenfold: 100, limit: 1_000 },
    prepare: async ({ caller }, size) => {
      await setSchemas(caller, size, (minimum) => ({ properties: fields(40, { type: 'integer', minimum }) }));
      return () => changeSettings(caller, 'app', size, {});
    },
  },
  {
    name: 'large-schemas',
    drives: [CHANGE, 'GET /v1/config/{}/-/schemas'],
    unit: 'schemas of 64 KiB',
    sizes: { tenfold: 10, limit: 1_000 },
    prepare: async ({ caller }, size) => {
      await setSchemas(caller, size, (first) => ({ enum: times(6_500, (index) => `v${100_000 + first + index}`) }));
      return async () => {
        await changeSettings(caller, 'app', size, 'v101000');
        await caller.http('GET /v1/config/{app}/-/schemas');
      };
    },
  },
  {
    name: 'nested-schemas',
    drives: [CHANGE],
    unit: 'schemas over each of 1,000 keys',
    sizes: { tenfold: 10, limit: 490 },
    prepare: async ({ caller }, size) => {
      for (let length = 0; length < size; length += 1) await setSchema(caller, 'k'.repeat(length), { minimum: length });
      const changes = times(1_000, (index) => ({ key: 'k'.repeat(size) + String(index), value: size }));
      return () => caller.http('POST /v1/config/{app}/-/changes', { changes });
    },
  },
  schemaCase({ name: 'schema-subschemas', unit: 'subschemas', sizes: { tenfold: 100, limit: 499 } }, (size) => [
    { properties: fields(size, RICH) },
    fields(size, 2),
  ]),
  schemaCase({ name: 'schema-dependents', unit: 'names', sizes: { tenfold: 50, limit: 8_000 } }, (size) => [
    { dependentRequired: { f0: Object.keys(fields(size, 0)) } },
    fields(size, 0),
  ]),
  schemaCase({ name: 'schema-patterns', unit: 'slow patterns', sizes: { tenfold: 1, limit: 10 } }, (size) => [
    { anyOf: times(size, (index) => ({ pattern: `(?i)${'[B-\\u{1E942}]'.repeat(38)}|x{${index},900}$` })) },
    'x'.repeat(1_000),
  ]),
  schemaCase({ name: 'schema-dense-value', unit: 'unique items', sizes: { tenfold: 1_000, limit: 40_000 } }, (size) => [
    { uniqueItems: true, items: { anyOf: [{ type: 'null' }, { required: ['a'] }] } },
    times(size, (a) => ({ a })),
  ]),
  {
    name: 'schema-change',
    drives: [CHANGE],
    unit: 'keys',
    sizes: { tenfold: 100, limit: 10_000 },
    prepare: async ({ caller }, size) => {
      await setSchema(caller, '', { type: 'string', pattern: '[a-z]{1,1000}$' });
      await setSchema(caller, 'k', { type: 'string', minLength: 1 });
      return () => changeSettings(caller, 'app', size, 'x'.repeat(100));
    },
  },
  {
    name: 'schema-over-settings',
    drives: ['configSetSchema', 'configSchemas'],
    unit: 'present settings',
    sizes: { tenfold: 1_000, limit: 300_000 },
    prepare: async ({ caller }, size) => {
      await putKeys(caller, 'config/app/', size, 9);
      const wire = await caller.wire();
      const schemas = [{ type: 'integer' }, { type: 'integer', description: 'x'.repeat(2_000) }];
      return async () => {
        for (const schema of schemas)
          await wire.ask({
            op: 'configSetSchema',
            namespace: 'app',
            prefix: '',
            schema: Buffer.from(JSON.stringify(schema)),
          });
        await wire.ask({ op: 'configSchemas', namespace: 'app' });
      };
    },
  },
];
