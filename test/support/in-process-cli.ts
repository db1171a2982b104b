import { runProgram } from '../../apps/cli/src/program.js';
import { recordOutput } from './cli.js';
import type { Ended } from './launcher/program.js';

/** As `runCli`, but from the sources, so that a test can spy on their modules. It never starts a process. */
export function callCli(
  endpoints: readonly string[],
  words: readonly string[],
  program: typeof runProgram = runProgram,
): Promise<Ended> {
  return recordOutput((output) => program(['node', 'latchkey', '--endpoints', endpoints.join(), ...words], output));
}
