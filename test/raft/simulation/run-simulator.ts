import { fileURLToPath } from 'node:url';
import { findProgram } from '../../support/installed-program.js';
import { Program, type Ended } from '../../support/launcher/program.js';

const SIMULATE = fileURLToPath(new URL('../../../tools/simulate.mjs', import.meta.url));
/** Node 24 simulates about 1.5 times as fast as Node 20. The tests that call `simulate` stay on the suite's version. */
const NODE = findProgram('node24') ?? process.execPath;

/** Runs `npm run simulate` to its end. @param options the command line, without quotes */
export function runSimulator(options: string, signal: AbortSignal, mutant = ''): Promise<Ended> {
  const env = { ...process.env, LATCHKEY_MUTANT: mutant };
  return new Program(NODE, [SIMULATE, ...options.split(' ')], { env, signal }).ended;
}
