import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { compileSchema, settingValidator, WorkBudget } from './index.js';

function validatorOf(schema: unknown, prefix: string) {
  const validate = settingValidator(schema, compileSchema(schema));
  return (key: string, value: unknown) => validate(value, new WorkBudget(), { key, prefix });
}
const nested = (names: readonly string[], value: unknown): unknown =>
  names.reduceRight((inner, name) => ({ [name]: inner }), value);

it.each([{ type: 'integer', minimum: 1 }, { minimum: 1 }])('%j judges a field as it judges the key', async (schema) => {
  const names = fc.array(fc.constantFrom('a', 'ab', 'b'), { minLength: 2, maxLength: 4 });
  const validators = ['a/', 'a/a', 'a/b/'].map((prefix) => ({ prefix, validate: validatorOf(schema, prefix) }));
  await fc.assert(
    fc.property(names, fc.nat(2), fc.nat(1), fc.constantFrom(...validators), (path, cut, value, each) => {
      const key = path.slice(0, cut + 1).join('/');
      fc.pre(each.prefix.startsWith(`${key}/`));
      const isBad = path.join('/').startsWith(each.prefix) && value === 0;
      expect(each.validate(key, nested(path.slice(cut + 1), value))?.rule).toBe(isBad ? 'minimum' : undefined);
    }),
  );
});

it('judges an object as a whole, and a key below it as its field', () => {
  const pool = { properties: { max: { minimum: 1 } } };
  const validate = validatorOf({ required: ['host'], properties: { port: { maximum: 9 }, pool } }, 'app/db');
  expect(validate('app', { db: { host: 'a' }, other: 1 })).toBeNull();
  expect(validate('app', { db: { port: 1 } })).toMatchObject({ path: '/db', rule: 'required' });
  expect(validate('app/db/port', 9)).toBeNull();
  expect(validate('app/db/port', 10)).toMatchObject({ path: '', rule: 'maximum' });
  expect(validate('app/db/pool/max', 0)?.rule).toBe('minimum');
  const optional = validatorOf({ type: 'object', properties: { pool } }, 'db');
  expect(optional('db/pool', { max: 0 })).toMatchObject({ path: '/max', rule: 'minimum' });
});

it('leaves folders of objects alone', () => {
  const flag = {
    type: 'object',
    required: ['on'],
    properties: { on: { type: 'boolean' } },
    additionalProperties: false,
  };
  expect(validatorOf(flag, 'flags/')('flags/team/on', { on: true })).toBeNull();
});
