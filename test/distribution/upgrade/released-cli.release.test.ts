import { writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { startPair } from '../../e2e/standby/pair.js';
import { runCli } from '../../support/cli.js';
import { expectRecordedOutput, playCliScript, RECORD } from './cli-script.js';
import { RELEASE } from './released-build.js';

it('the released CLI prints the recorded output on its own node', async () => {
  const transcript = await playCliScript({ node: 'released', cli: 'released', instance: 'released' });
  // Set by `npm run record:releases`.
  if (process.env['RECORD_RELEASES']) {
    const lines = Object.entries(transcript).map(
      ([key, value]) => `  ${JSON.stringify(key)}: ${JSON.stringify(value)}`,
    );
    writeFileSync(RECORD, `{\n${lines.join(',\n')}\n}\n`);
  }
  expectRecordedOutput(transcript);
});

it('the current CLI prints the same about a released instance', async () => {
  expectRecordedOutput(await playCliScript({ node: 'current', cli: 'current', instance: 'released' }));
});

it('the released CLI examines a current pair, and guards its restart', { tags: ['postgres'] }, async () => {
  const { active, standby } = await startPair();
  const endpoints = [standby.url, active.url];
  expect(await runCli(endpoints, ['status'], RELEASE.cli)).toMatchObject({ code: 0 });
  const { stdout } = await runCli(endpoints, ['doctor'], RELEASE.cli);
  expect(stdout).toContain('Examined n1');
  // A busy machine may have a slow disk.
  expect(stdout).not.toMatch(/^(ERROR|WARNING|UNKNOWN)(?!.*slow disk)/m);
  const waits = endpoints.map((url) => runCli([url], ['wait-safe-to-stop', '--timeout', '8s'], RELEASE.cli));
  expect(new Set((await Promise.all(waits)).map(({ code }) => code))).toEqual(new Set([0, 1]));
});
