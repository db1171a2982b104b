import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ConfigSchemas } from './config-schemas.js';

it('finds the schemas whose prefix a key has, shortest first and each candidate after its schema', async () => {
  const text = fc.string({ unit: fc.constantFrom('a', 'b'), maxLength: 4 });
  const step = fc.record({ prefix: text, isCandidate: fc.boolean(), isDeleted: fc.boolean(), key: text });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: 'max' }), (steps) => {
      const schemas = new ConfigSchemas();
      for (const { isDeleted, key, ...place } of steps) {
        if (isDeleted) schemas.delete(place);
        else schemas.set(place, 'true');
        const expected = Array.from({ length: key.length + 1 }, (_, length) => key.slice(0, length)).flatMap((prefix) =>
          [false, true].flatMap((isCandidate) => schemas.get({ prefix, isCandidate }) ?? []),
        );
        expect(schemas.covering(key)).toEqual(expected);
      }
    }),
  );
});
