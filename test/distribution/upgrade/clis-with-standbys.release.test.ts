// @module-tag postgres
import { expect, it } from 'vitest';
import { startPair } from '../../e2e/standby/pair.js';
import { runCli } from '../../support/cli.js';
import { RELEASE_0_1, RELEASE_0_5, RELEASES } from './released-build.js';

it('lets every released CLI examine a pair, and guard its restart', async () => {
  const { active, standby } = await startPair();
  const endpoints = [standby.url, active.url];
  for (const release of RELEASES) {
    expect(await runCli(endpoints, ['status'], release.cli), release.version).toMatchObject({ code: 0, stderr: '' });
    if (release === RELEASE_0_1) continue;
    const { stdout } = await runCli(endpoints, ['doctor'], release.cli);
    expect(stdout).toContain('Examined n1');
    // A busy machine may have a slow disk.
    expect(stdout).not.toMatch(/^(ERROR|WARNING|UNKNOWN)(?!.*slow disk)/m);
  }
  const waits = endpoints.map((url) => runCli([url], ['wait-safe-to-stop', '--timeout', '8s'], RELEASE_0_5.cli));
  expect(new Set((await Promise.all(waits)).map(({ code }) => code))).toEqual(new Set([0, 1]));
});
