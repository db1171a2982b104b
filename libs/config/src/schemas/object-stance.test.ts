import { expect, it } from 'vitest';
import { objectStance, type ObjectStance } from './object-stance.js';

const OBJECT = { type: 'object' };

it.each<[unknown, ObjectStance]>([
  [OBJECT, 'wants'],
  [{ type: ['object', 'null'] }, 'wants'],
  [{ properties: { a: true } }, 'wants'],
  [{ required: ['a'] }, 'wants'],
  [{ enum: [{ a: 1 }, null] }, 'wants'],
  [{ allOf: [{ description: 'text' }, OBJECT] }, 'wants'],
  [{ oneOf: [{ type: 'null' }, OBJECT, { required: ['a'] }] }, 'wants'],
  [{ $ref: '#/$defs/a~1b', $defs: { 'a/b': { $ref: '#/$defs/c' }, c: OBJECT } }, 'wants'],
  [{ $id: 'urn:app', $ref: 'urn:app#/definitions/a', definitions: { a: OBJECT } }, 'wants'],
  [{ $ref: '#flag', $defs: { a: { $anchor: 'flag', ...OBJECT } } }, 'wants'],
  [{ type: ['string', 'object'], properties: {} }, 'allows'],
  [{ anyOf: [{ type: 'boolean' }, OBJECT] }, 'allows'],
  [JSON.parse('{"if": {"type": "object"}, "then": {"required": ["a"]}}'), 'allows'],
  [true, 'silent'],
  [{ minLength: 1 }, 'silent'],
  [{ type: 'string', properties: {} }, 'silent'],
  [{ type: 'array', items: OBJECT }, 'silent'],
  [{ not: OBJECT }, 'silent'],
  [{ anyOf: [{ $ref: '#' }, { type: 'string' }] }, 'silent'],
])('%j %s an object', (schema, stance) => {
  expect(objectStance(schema)).toBe(stance);
});
