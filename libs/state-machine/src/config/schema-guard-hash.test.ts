import { expect, it } from 'vitest';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import { put } from '../test-support/commands.js';
import { TestMachine } from '../test-support/test-machine.js';

it('hashes a withdrawn candidate in the same way in every build, since nodes compare their hashes', () => {
  const machine = Object.assign(new TestMachine(), { behaviour: BEHAVIOURS.timedLocks });
  const command = { type: 'configSchema', prefix: 'config/app/', schema: '{}' } as const;
  machine.do({ ...command, step: 'announce', candidateRevision: 0 });
  const schemaRevision = machine.state.configSchemas.revision;
  machine.do({ type: 'schemaChecked', schemaRevision, verdict: 'breaksCandidate', command: put('config/app/a', '1') });
  expect(machine.state.stateHash).toMatchInlineSnapshot(`"b864e2b96df42171"`);
});
