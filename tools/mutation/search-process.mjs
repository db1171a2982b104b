// Searches a series of simulations on request, with the mutant of LATCHKEY_MUTANT, and stops at the first report that matches.
import { NO_EVIDENCE } from './verdict.mjs';
import { registerTypeScript } from '../typescript-hooks.mjs';

registerTypeScript();
const { simulate } = await import('../../test/simulator/simulation.ts');
const { replayCommand } = await import('../../test/simulator/report.ts');
const { runsOf, SERIES } = await import('../../test/raft/simulation/series.ts');

async function search({ series, violation: wanted, runs = runsOf(SERIES[series]) }) {
  for (const [index, run] of runs.entries()) {
    const { plan, violation } = await simulate(run);
    if (violation === null) continue;
    const detail = `${violation.invariant} in run ${index + 1} of ${runs.length}: ${replayCommand(plan)}`;
    if (NO_EVIDENCE.test(violation.message)) return { state: 'unclear', detail: violation.message };
    if (wanted.test(`${violation.invariant} is broken\n${violation.message}`)) return { state: 'failed', run, detail };
  }
  return { state: 'passed', detail: `none of ${runs.length} runs reports ${wanted}` };
}

process.on('message', (request) => void search(request).then((verdict) => process.send(verdict)));
