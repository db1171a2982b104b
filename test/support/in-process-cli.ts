import { runProgram } from '../../apps/cli/src/program.js';

export type CliResult = { readonly code: number; readonly stdout: string; readonly stderr: string };

/** Runs a command line in the test's process, which is much quicker than `runCli`. Commander's own errors bypass `stderr`. */
export async function callCli(endpoints: readonly string[], words: readonly string[]): Promise<CliResult> {
  const result = { code: 0, stdout: '', stderr: '' };
  await runProgram(['node', 'latchkey', '--endpoints', endpoints.join(), ...words], {
    line: (text) => (result.stdout += `${text}\n`),
    note: (text) => (result.stderr += `${text}\n`),
    json: (value) => (result.stdout += `${JSON.stringify(value)}\n`),
    bytes: (value) => (result.stdout += Buffer.from(value).toString()),
    exitWith: (code) => (result.code = code),
  });
  return result;
}
