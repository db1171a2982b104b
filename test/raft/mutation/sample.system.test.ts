import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
/** One each of the Raft core, the state machine and the node service. `npm run mutate` tries all. */
const SAMPLE = ['vote-for-an-older-last-term', 'freed-values-still-count', 'watch-read-twice'];
/** The tool allows ten minutes for a run that hangs. */
const SAMPLE_TIMEOUT_MS = 900_000;

describe('mutants', () => {
  it('are noticed by the suite: a fixed sample', { timeout: SAMPLE_TIMEOUT_MS }, () => {
    const args = ['tools/mutation/main.mjs', ...SAMPLE.flatMap((id) => ['--only', id])];
    const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: ROOT, encoding: 'utf8' });
    expect(status, stdout + stderr).toBe(0);
    expect(stdout).toContain(`${SAMPLE.length} of ${SAMPLE.length} mutants killed`);
  });
});
