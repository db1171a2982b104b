import { describe, expect, it } from 'vitest';
import { runSimulator } from './run-simulator.js';

const SEEDS = '101..120';
const SEED_COUNT = 20;
const SECONDS = 4;

/** One line per run, with the hash over every line of its trace. */
async function runsInAnotherProcess(signal: AbortSignal): Promise<readonly string[]> {
  const { code, stdout, stderr } = await runSimulator(`--seeds ${SEEDS} --seconds ${SECONDS} --json`, signal);
  expect(code, stdout + stderr).toBe(0);
  return stdout.split('\n').filter((line) => line.includes('traceHash'));
}

describe('determinism of the simulator', () => {
  it('gives the same trace for the same seed in two processes', async ({ signal }) => {
    const [first, second] = await Promise.all([runsInAnotherProcess(signal), runsInAnotherProcess(signal)]);
    expect(first).toHaveLength(SEED_COUNT);
    expect(second).toEqual(first);
    expect(new Set(first).size).toBe(SEED_COUNT);
  });
});
