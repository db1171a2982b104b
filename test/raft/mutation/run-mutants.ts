import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { Program } from '../../support/launcher/program.js';

const MUTATE = fileURLToPath(new URL('../../../tools/mutation/main.mjs', import.meta.url));

/** Runs `npm run mutate` with these options. */
export async function expectKilled(options: readonly string[], count: number, signal: AbortSignal): Promise<void> {
  const { code, stdout, stderr } = await new Program(process.execPath, [MUTATE, ...options], {
    env: process.env,
    signal,
  }).ended;
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toContain(`${count} of ${count} mutants killed`);
}
