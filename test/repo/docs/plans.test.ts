import { symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { callCli } from '../../support/in-process-cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { readSource, ROOT } from '../rules/source-files.js';
import { codeBlocks } from './documents.js';
import { linkedProject, open, printed, type Terminal } from './page-shell.js';

const PAGE = 'docs/guide/plans.md';

it('the guide to plans works as it is printed', { tags: ['linux'] }, async () => {
  await using cluster = await ServerCluster.start({ storage: 'memory', size: 1 });
  const folder = linkedProject();
  symlinkSync(join(ROOT, 'node_modules/zod'), join(folder, 'node_modules/zod'));
  const admin = (await callCli(cluster.endpoints, ['auth', 'enable'])).stdout.trim();
  const variables = {
    LATCHKEY_TOKEN: admin,
    PATH: join(folder, 'node_modules/.bin') + delimiter + process.env['PATH'],
  };
  const run = (script: string): Terminal => open(script, folder, cluster.endpoints.join(), variables);
  let service: Terminal | undefined;
  let lastOutput = '';

  for (const { info = '', text, line } of codeBlocks({ path: PAGE, text: readSource(PAGE) }, /.*/)) {
    const [kind = '', value = '0'] = info.split('=');
    const step = `${PAGE}:${line}`;
    if (kind.endsWith(' file')) writeFileSync(join(folder, value), text);
    else if (kind === 'sh terminal') service = run(text);
    else if (kind === 'text terminal') {
      await vi.waitFor(() => expect(service?.output(), step).toMatch(printed(text)), { timeout: 60_000 });
      // The first value is applied before the instance has reported.
      expect(await run('until latchkey config status orders | grep current; do sleep 0.1; done').exitCode).toBe(0);
    } else if (kind === 'text') expect(lastOutput, step).toMatch(printed(text));
    else if (kind === 'sh' || kind === 'sh exit') {
      const command = run(text);
      const exitCode = await command.exitCode;
      lastOutput = command.output();
      expect(exitCode, `${step}: ${lastOutput}`).toBe(Number(value));
    } else expect(kind, `${step}: a block that this test cannot run`).toBe('ts');
  }
  expect(service?.output()).toMatch(/^the limit is 120\nthe limit is 20\n/);
});
