import { expect, it } from 'vitest';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import { TestMachine } from '../test-support/test-machine.js';

it('hashes a new schema in the same way in every build, since nodes compare their hashes', () => {
  const machine = Object.assign(new TestMachine(), { behaviour: BEHAVIOURS.timedLocks });
  const command = { type: 'configSchema', prefix: 'config/app/', schema: '{}' } as const;
  machine.do({ ...command, step: 'announce', candidateRevision: 0 });
  machine.do({ ...command, step: 'activate', candidateRevision: machine.state.configSchemas.revision });
  expect(machine.state.stateHash).toMatchInlineSnapshot(`"11a9ba3865e15d72"`);
});
