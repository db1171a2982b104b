import type { Diagnosis } from '../../apps/cli/src/doctor/diagnose.js';
import { runCli } from './cli.js';

/** Runs `doctor --json`, and gives each finding as `severity check nodes`. */
export async function runDoctor(
  endpoints: readonly string[],
  ...flags: string[]
): Promise<{ code: number | null; found: string[] }> {
  const { code, stdout, stderr } = await runCli(endpoints, ['doctor', '--json', ...flags]);
  if (stdout === '') return { code, found: [stderr] };
  const { findings } = JSON.parse(stdout) as Diagnosis;
  return { code, found: findings.map(({ severity, check, nodes }) => [severity, check, ...nodes].join(' ')) };
}
