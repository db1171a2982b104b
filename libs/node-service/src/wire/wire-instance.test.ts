import { leaseId } from '@latchkey/state-machine';
import { expect, it } from 'vitest';
import { instanceBytes, instanceFields, storedInstance } from './wire-instance.js';

it('leaves the instances of a response out once they have used their share', () => {
  const instance = { name: 'größe', host: 'h'.repeat(255), pid: 1, version: '0.3.0', labels: { b: '€', a: '' } };
  const stored = storedInstance(instance);
  const field = instanceFields({ instances: { get: () => stored, lastKnown: () => stored, leaseIds: () => [] } });
  const fields = Array.from({ length: 20_000 }, () => field(leaseId('0000000000000001')));
  expect([fields[0], fields.at(-1)]).toEqual([{ instance }, {}]);
  expect(fields.filter((each) => 'instance' in each)).toHaveLength(Math.ceil(2 ** 22 / instanceBytes(instance)));
});
