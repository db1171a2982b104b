import { configureGlobal } from 'fast-check';
import { aroundAll, beforeAll, vi } from 'vitest';
import { assertLimitsTested } from '../contracts/limits/tested-elsewhere.js';
import { cpuSeconds } from './cpu-time.js';
import { environmentNumber } from './environment-number.js';
import { compareBytesNatively } from './equal-bytes.js';
import { fileCleanups } from './file-cleanups.js';

// Runs before every test file. Without a seed, fast-check picks a new one in each run.
configureGlobal({ seed: environmentNumber('PROPERTY_SEED', 1) });
compareBytesNatively();

// oxlint-disable-next-line no-empty-pattern -- Vitest requires the first parameter to be destructured.
beforeAll(({}, file) => assertLimitsTested(file));

const environment = { ...process.env };
const cpuSecondsBefore = cpuSeconds();

// The next file may run in the same process.
// oxlint-disable-next-line no-empty-pattern -- Vitest requires the context to be destructured.
aroundAll(async (runFile, {}, file) => {
  await runFile();
  vi.useRealTimers().unstubAllEnvs().unstubAllGlobals().restoreAllMocks();
  for (const name of Object.keys(process.env)) if (!(name in environment)) delete process.env[name];
  Object.assign(process.env, environment);
  for (const cleanup of fileCleanups.splice(0)) await cleanup();
  file.meta.cpuSeconds = cpuSeconds() - cpuSecondsBefore;
});
