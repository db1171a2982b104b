// @module-tag postgres
import { expect, it } from 'vitest';
import { startPair } from '../../e2e/standby/pair.js';
import { runCli } from '../../support/cli.js';
import { RELEASE_0_1, RELEASE_0_5, RELEASE_0_9, RELEASES } from './released-build.js';

const NOTE = 'With standbys, each endpoint answers for the one active process, so their rows show the same leader.\n';

it('lets every released CLI examine a pair, and guard its restart', async () => {
  const { active, standby } = await startPair();
  const endpoints = [standby.url, active.url];
  for (const release of RELEASES) {
    const stderr = RELEASES.indexOf(release) < RELEASES.indexOf(RELEASE_0_9) ? '' : NOTE;
    expect(await runCli(endpoints, ['status'], release.cli), release.version).toMatchObject({ code: 0, stderr });
    if (release === RELEASE_0_1) continue;
    const { stdout } = await runCli(endpoints, ['doctor'], release.cli);
    expect(stdout).toContain('Examined n1');
    // A busy machine may have a slow disk.
    expect(stdout).not.toMatch(/^(ERROR|WARNING|UNKNOWN)(?!.*slow disk)/m);
  }
  const waits = endpoints.map((url) => runCli([url], ['wait-safe-to-stop', '--timeout', '8s'], RELEASE_0_5.cli));
  expect(new Set((await Promise.all(waits)).map(({ code }) => code))).toEqual(new Set([0, 1]));
});
