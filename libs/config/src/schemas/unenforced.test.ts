import { expect, it } from 'vitest';
import { z } from 'zod';
import { compileSchema, WorkBudget } from './index.js';

const DRAFT_07 = { $schema: 'http://json-schema.org/draft-07/schema#' };

it.each<[object, string]>([
  [{ maximun: 5 }, '#/maximun is not a keyword; write "maximum"'],
  [{ properties: { a: { items: { min_length: 1 } } } }, '#/properties/a/items/min_length'],
  [{ $defs: { a: { requried: ['a'] } } }, 'write "required"'],
  [{ ...DRAFT_07, definitions: { a: { Type: 'string' } } }, 'write "type"'],
  [{ $ref: '#/components/schemas/a', components: { schemas: { a: { enums: [1] } } } }, 'write "enum"'],
  [{ additionalProperty: false }, 'write "additionalProperties"'],
  [{ max: 5 }, 'begin its name with "x-"'],
  [{ format: 'date', formatMaximum: '2000-01-01' }, '#/formatMaximum'],
  [{ type: 'object', port: { type: 'integer' } }, 'move it into "properties"'],
  [{ ...DRAFT_07, prefixItems: [false] }, 'not a keyword of draft-07'],
  [{ prefixItems: [true], additionalItems: false }, 'use "items"'],
  [{ type: 'string', maximum: 5 }, 'only values of type number'],
  [{ type: ['integer', 'null'], maxLength: 5 }, 'only values of type string'],
  [{ else: false }, 'no effect without "if"'],
  [{ format: 'urii' }, '"urii" is no format'],
  [{ format: 'constructor' }, 'is no format'],
])('refuses the new schema %j, which still opens if it is stored', (schema, message) => {
  expect(() => compileSchema(schema)).toThrow(message);
  expect(() => compileSchema(schema, { isStored: true })).not.toThrow();
});

it('takes names of fields, and what generators write', () => {
  const generated = z.object({ max: z.int().min(1), id: z.uuid(), key: z.base64(), at: z.url().meta({ label: 'a' }) });
  for (const schema of [
    z.toJSONSchema(generated),
    z.toJSONSchema(generated, { target: 'draft-7' }),
    { properties: { maximun: true, min: { type: 'integer', format: 'uint32' } }, default: { maximun: 1 } },
    { $ref: '#/components/schemas/max', components: { schemas: { max: { type: 'integer' }, min: {} } } },
  ])
    expect(() => compileSchema(schema)).not.toThrow();
});

it.each([
  ['uri', 'postgres://db:5432/shop', 'not a uri'],
  ['url', 'http://localhost:3000', 'localhost:3000'],
  ['email', 'ops@shop.example', 'ops'],
  ['date-time', '2024-02-29T10:00:00Z', '2023-02-29T10:00:00Z'],
  ['hostname', 'db-1', 'db 1'],
  ['ipv4', '10.0.0.1', '10.0.0.256'],
  ['int32', 5, 2 ** 31],
  ['uint8', 255, -1],
])('checks the format %s', (format, valid, invalid) => {
  const ruleOf = (value: unknown): unknown => compileSchema({ format })(value, new WorkBudget())?.rule;
  expect([ruleOf(valid), ruleOf(invalid)]).toEqual([undefined, 'format']);
});
