import { parse } from 'dotenv';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { readConfigFile, writeConfigFile } from '@latchkey/config/files';
import { variableName } from '@latchkey/config/rules';
import { compileSchema, WorkBudget } from '@latchkey/config/schemas';

const read = (format: 'env' | 'yaml' | 'properties', text: string, current = {}) =>
  readConfigFile({ name: 'app', format, bytes: Buffer.from(text) }, new Map(Object.entries(current)));

it('the env export writes the variable name of a key, and the import finds the key again', async () => {
  await fc.assert(
    fc.property(fc.string({ minLength: 1 }), (key) => {
      expect(parse(writeConfigFile(new Map([[key, 1]]), 'env'))).toEqual({ [variableName(key)]: '1' });
      expect([...read('env', `${variableName(key)}=2`, { [key]: 1 }).settings]).toEqual([[key, 2]]);
    }),
  );
});

it('an import gives the right value, a warning or a refusal', () => {
  expect([...read('env', 'DEBUG=False\nRATE=0.50', { debug: true, rate: 1 }).settings.values()]).toEqual([false, 0.5]);
  expect(read('env', 'DEBUG=maybe', { debug: true }).warnings).toHaveLength(1);
  expect(read('yaml', 'version: 1.0\ncolor: #fff').warnings).toHaveLength(2);
  expect(() => read('yaml', '%YAML 1.1\n---\nmode: 0644')).toThrow('YAML 1.1');
  expect(() => read('properties', 'a=1\n#---\nspring.profiles=dev\na=2')).toThrow('another document');
});

it('a schema follows a percent-encoded local reference', () => {
  const validate = compileSchema({ $ref: '#/%24defs/a%3Ab', $defs: { 'a:b': { type: 'string' } } });
  expect(validate(1, new WorkBudget())?.rule).toBe('type');
});

it('a schema takes a long string under a counted repeat', () => {
  const validate = compileSchema({ pattern: '^.{1,1000}$' });
  expect(validate('x'.repeat(1000), new WorkBudget())).toBeNull();
  expect(validate('x'.repeat(1001), new WorkBudget())?.rule).toBe('pattern');
});
