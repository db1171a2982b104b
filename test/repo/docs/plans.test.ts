import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import { callCli } from '../../support/in-process-cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { readSource, ROOT } from '../rules/source-files.js';
import { codeBlocks } from './documents.js';
import { linkedProject, open, printed, type Terminal } from './page-shell.js';

const PAGE = 'docs/guide/plans.md';

it('the guide to settings in git works as it is printed', { tags: ['linux', 'git'] }, async () => {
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
    if (kind.endsWith(' file')) {
      mkdirSync(dirname(join(folder, value)), { recursive: true });
      writeFileSync(join(folder, value), text);
    } else if (kind === 'sh terminal') service = run(text);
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

  writeFileSync(join(folder, 'settings/base.yaml'), 'limits: { max: 50 }');
  await run('git init -q && git -c user.name=test -c user.email=test commit -q --allow-empty -m "Lower the limit"')
    .exitCode;
  const workflow = parse(readFileSync(join(folder, '.github/workflows/settings.yml'), 'utf8'));
  const runJob = (job: string): Promise<unknown> => {
    const steps: { run?: string; env: { LATCHKEY_TOKEN: string } }[] = workflow.jobs[job].steps;
    const { run: script, env } = steps.find((step) => step.run?.includes('latchkey')) ?? expect.fail(job);
    const role = /secrets\.LATCHKEY_(\w+)/.exec(env.LATCHKEY_TOKEN)?.[1]?.toLowerCase();
    return run(`LATCHKEY_TOKEN=$(cat ${role}.token) ${script?.replace('--rollout', '--bake 100ms --rollout')}`)
      .exitCode;
  };
  expect([await runJob('drift'), await runJob('plan'), await runJob('sync'), await runJob('drift')]).toEqual([
    12, 0, 0, 0,
  ]);
  expect(readFileSync(join(folder, 'plan.md'), 'utf8')).toContain('limits/max: 100 → 50, from base');
  expect(service?.output()).toMatch(/checkout true, limit 100\ncheckout true, limit 50\n$/);
});
