import { describe, expect, it } from 'vitest';
import { WorkBudget } from '@latchkey/config/schemas';
import { packValues, runJob, ValidatorCache } from './index.js';

const times = <Item>(length: number, item: (index: number) => Item) =>
  Array.from({ length }, (_, index) => item(index));
const packed = (values: unknown[]) => packValues(values.map((value) => Buffer.from(JSON.stringify(value))));
const settingsOf = (values: object) => ({ keys: Object.keys(values), values: packed(Object.values(values)) });
const imported = (text: string, current: object) =>
  runJob(
    'importSettings',
    { file: { name: 'app', format: 'yaml', bytes: Buffer.from(text) }, current: settingsOf(current) },
    new ValidatorCache(),
  );

describe('the cache of compiled schemas', () => {
  it('drops the least recently used when large schemas fill it', () => {
    const cache = new ValidatorCache();
    const schemas = times(10, (n) => JSON.stringify({ description: String(n).repeat(65_000) }));
    for (const schema of schemas) for (const used of [schema, 'true']) cache.use(used, () => null);
    expect(schemas.filter((schema) => cache.has(schema))).toEqual(schemas.slice(-4));
    expect(cache.has('true')).toBe(true);
  });

  it('drops a schema whose patterns may have remembered more than fits', () => {
    const cache = new ValidatorCache();
    const schema = JSON.stringify({ allOf: times(4, (n) => ({ pattern: `a{1,${900 + n}}` })) });
    const validate = (text: string) =>
      cache.use(schema, (use) => use(Buffer.from(JSON.stringify(text)), new WorkBudget(), { key: 'a', prefix: '' }));
    expect([validate('a'), cache.has(schema)]).toEqual([null, true]);
    expect([validate('a'.repeat(1_000)), cache.has(schema)]).toEqual([null, false]);
  });
});

it('a validation job ends after a bounded amount of work', () => {
  const input = {
    schema: JSON.stringify({ allOf: times(60, () => ({})) }),
    prefix: '',
    keys: times(9, String),
    values: packed(times(9, () => 'x'.repeat(10_000))),
  };
  expect(runJob('validateValues', input, new ValidatorCache())).toEqual({ type: 'done', output: [null, null] });
});

describe('a file job', () => {
  it('compares whole values, whatever the order of their fields', () => {
    const result = imported('a: {y: 2, x: [1]}\nb: [1, 3]\nc: 1', { a: { x: [1], y: 2 }, b: [1, 2] });
    expect(result).toMatchObject({ output: { keys: ['a', 'b', 'c'], isSame: Uint8Array.of(1, 0, 0), warnings: [] } });
  });

  it('returns no more than a change can hold, however far aliases expand', () => {
    const map = `a: &a {${times(200, (n) => `k${n}: 1`).join()}}\n`;
    const manyKeys = map + times(200, (n) => `b${n}: *a\n`).join('');
    const manyBytes = `a: &a ${'x'.repeat(100_000)}\n${times(60, (n) => `b${n}: *a\n`).join('')}`;
    expect(imported(manyKeys, {})).toMatchObject({ output: { tooLarge: expect.stringContaining('limit is 10000') } });
    expect(imported(manyBytes, {})).toMatchObject({
      output: { tooLarge: expect.stringContaining('limit is 1310720') },
    });
  });

  it('refuses an export that indentation makes huge', () => {
    const deep = times(90, () => 0).reduce<unknown>(
      (inner) => [inner],
      times(200_000, () => 1),
    );
    const result = runJob('exportSettings', { settings: settingsOf({ deep }), format: 'json' }, new ValidatorCache());
    expect(result).toEqual({ type: 'refused', cause: expect.stringContaining('the limit is 33554432') });
  });
});
