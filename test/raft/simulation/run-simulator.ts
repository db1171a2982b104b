import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { Program, type Ended } from '../../support/launcher/program.js';

const SIMULATE = fileURLToPath(new URL('../../../tools/simulate.mjs', import.meta.url));

/** Runs `npm run simulate` to its end. @param options the command line, without quotes */
export function runSimulator(options: string, signal: AbortSignal): Promise<Ended> {
  return new Program(process.execPath, [SIMULATE, ...options.split(' ')], { signal }).ended;
}

type Sweep = { readonly profile: string; readonly first: number; readonly count: number; readonly seconds: number };

/** Fails with the report of every run that failed, each with the command that runs it again. */
export async function expectInvariantsKept(
  { profile, first, count, seconds }: Sweep,
  signal: AbortSignal,
): Promise<void> {
  const options = `--seeds ${first}..${first + count - 1} --seconds ${seconds} --profile ${profile}`;
  const { code, stdout, stderr } = await runSimulator(options, signal);
  if (code !== 0) expect.fail(stdout + stderr);
  expect(stdout).toContain(`${count} runs`);
  expect(stdout).toContain('failed: none');
}
