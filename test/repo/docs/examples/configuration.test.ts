import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { parse } from 'yaml';
import type { PageRun } from './page-run.js';
import { testPages } from './pages.js';

testPages('configuration', { 'docs/guide/configuration/git.md': runsTheWorkflow });

/** Runs the `latchkey` command of each job in the page's workflow, with the job's token. */
async function runsTheWorkflow(run: PageRun): Promise<void> {
  writeFileSync(join(run.folder, 'settings/base.yaml'), 'limits: { max: 50 }');
  await run.shell(
    'git init -q && git -c user.name=test -c user.email=test commit -q --allow-empty -m "Lower the limit"',
  ).exitCode;
  const workflow = parse(readFileSync(join(run.folder, '.github/workflows/settings.yml'), 'utf8'));
  const runJob = (job: string): Promise<unknown> => {
    const steps: { run?: string; env: { LATCHKEY_TOKEN: string } }[] = workflow.jobs[job].steps;
    const { run: script, env } = steps.find((step) => step.run?.includes('latchkey')) ?? expect.fail(job);
    const role = /secrets\.LATCHKEY_(\w+)/.exec(env.LATCHKEY_TOKEN)?.[1]?.toLowerCase();
    const quick = script?.replace('--rollout', '--bake 100ms --rollout');
    return run.shell(`LATCHKEY_TOKEN=$(cat ${role}.token) ${quick}`).exitCode;
  };
  expect([await runJob('drift'), await runJob('plan'), await runJob('sync'), await runJob('drift')]).toEqual([
    12, 0, 0, 0,
  ]);
  expect(readFileSync(join(run.folder, 'plan.md'), 'utf8')).toContain('limits/max: 100 → 50, from base');
  expect(run.terminal('service').output()).toMatch(/checkout true, limit 100\ncheckout true, limit 50\n$/);
}
