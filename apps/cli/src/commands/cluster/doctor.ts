import type { Command } from 'commander';
import { countProblems } from '../../doctor/application-problems.js';
import { diagnose, type Diagnosis } from '../../doctor/diagnose.js';
import { collectEvidence } from '../../doctor/evidence.js';
import { describeTolerance } from '../../doctor/fault-tolerance.js';
import { withLookups } from '../../doctor/lookups.js';
import { describeStalled, findStalled } from '../../doctor/stalled-instances.js';
import { EXIT_CODE } from '../../exit-code.js';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { globalOptions } from '../../client/global-options.js';
import { counted } from '../../changes/rollout-text.js';

export function addDoctorCommand(program: Command, output: Output): void {
  program
    .command('doctor')
    .summary('find problems in a cluster and say what to do')
    .description(
      'Checks the leader, peers, versions, clocks, disks, quota, certificates, access control and encryption keys. Changes no data. Exits with 1 if it finds a problem, and with 3 if no node is reachable or there is no leader.',
    )
    .action(async (_flags: unknown, command: Command) => {
      const options = globalOptions(command);
      const { evidence, stalled, problemCount } = await withLookups(options, async (lookups) => {
        const collected = await collectEvidence(options, lookups);
        const [blocked, count] = await Promise.all([
          findStalled(collected, options),
          countProblems(collected, options),
        ]);
        return { evidence: collected, stalled: blocked, problemCount: count };
      });
      // The default endpoints are a guess: a local cluster may have fewer than three nodes.
      const isGuess = command.getOptionValueSourceWithGlobals('endpoints') === 'default' && evidence.visits.length > 0;
      const diagnosis = diagnose(isGuess ? { ...evidence, failures: [] } : evidence);
      if (options.json) output.json({ ...diagnosis, stalled, problemCount });
      else
        output.line(
          [reportText(diagnosis, problemCount ?? 0), ...describeStalled(stalled ?? []).map(printable)].join('\n'),
        );
      if (evidence.nodes.every(({ status }) => status.leaderId === null)) output.exitWith(EXIT_CODE.unavailable);
      else if (!diagnosis.ok) output.exitWith(EXIT_CODE.failure);
    });
}

function reportText({ nodes, tolerance, unchecked, checks, findings }: Diagnosis, problemCount: number): string {
  const row = (state: string, check: string, text = ''): string =>
    `${state.padEnd(9)}${check.padEnd(14)}${text}`.trimEnd();
  const rows = checks.flatMap((check) => {
    const found = findings.filter((finding) => finding.check === check);
    const gap = unchecked[check]?.join(', ');
    if (found.length === 0)
      return gap === undefined ? row('ok', check) : row('UNKNOWN', check, `not checked on ${gap}`);
    return found.flatMap(({ severity, message, action }, index) => [
      row(severity.toUpperCase(), check, message),
      ...(found[index + 1]?.action === action ? [] : [row('', '', `-> ${action}`)]),
    ]);
  });
  const count = findings.filter(({ severity }) => severity !== 'unknown').length;
  const none = problemCount === 0 ? 'no problems found' : 'the nodes are healthy';
  const summary =
    nodes.length === 0
      ? 'No node could be examined.'
      : `Examined ${nodes.join(', ')}: ${count === 0 ? none : `${counted(count, 'problem')} found`}.`;
  const pointer = `Locks, settings or jobs have ${counted(problemCount, 'problem')}. Run "latchkey problems".`;
  const incomplete = checks.filter(
    (check) =>
      check in unchecked || findings.some((finding) => finding.check === check && finding.severity === 'unknown'),
  );
  const caveat = incomplete.length === 0 ? [] : [`Not checked on every member: ${incomplete.join(', ')}.`];
  const margin = tolerance === null ? [] : [describeTolerance(tolerance)];
  return [...rows, '', ...margin, summary, ...caveat, ...(problemCount > 0 ? [pointer] : [])].map(printable).join('\n');
}
