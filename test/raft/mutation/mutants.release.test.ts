import { describe, it } from 'vitest';
import { MUTANTS } from '../../../tools/mutation/mutants.mjs';
import { SEARCHES } from '../../../tools/mutation/searches.mjs';
import { expectKilled } from './run-mutants.js';

// The runner ends a run that hangs.
describe('mutants', { timeout: 0 }, () => {
  it(
    'that undo a safety fix are killed by tests of the gate',
    { tags: ['linux', 'postgres', 'git', 'helm', 'promtool', 'python3', 'script'] },
    ({ signal }) => expectKilled(['--fixes'], MUTANTS.filter(({ undoes }) => undoes !== undefined).length, signal),
  );

  it("show that the simulator's invariants can fail", ({ signal }) =>
    expectKilled(['--searches'], new Set(SEARCHES.map(({ id }) => id)).size, signal));
});
