import { existsSync, lstatSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { parse } from 'yaml';
import { readSource } from '../../rules/source-files.js';
import { codeBlocks } from '../documents.js';
import { parseBlock } from './block.js';
import type { PageRun } from './page-run.js';
import { testPages } from './pages.js';

testPages('configuration', { 'docs/guide/configuration/git.md': runsTheWorkflow });

type Job = { readonly environment: string; readonly steps: { readonly run?: string }[] };

/** The branch `proposed` also has code and a link, and main has changed another file since it began. */
const HISTORY = `
  git init -q -b main && git config user.name test && git config user.email test
  echo old > settings/.note && git add settings && git commit -qm Begin
  git switch -qc proposed
  echo 'limits: { max: 50 }' > settings/base.yaml && touch unreviewed.mjs && ln -s ../trust.yaml settings/.link
  git add settings unreviewed.mjs && git commit -qm 'Lower the limit'
  git switch -q main && echo new > settings/.note && git commit -qam Continue`;

const WORKFLOW_PAGE = 'docs/operate/settings-workflow.md';

/** Goes on with the workflow's page, and runs the `git` and `latchkey` commands of each job. `test/e2e/sign-in` runs their logins. */
async function runsTheWorkflow(run: PageRun): Promise<void> {
  for (const block of codeBlocks({ path: WORKFLOW_PAGE, text: readSource(WORKFLOW_PAGE) }, /.*/))
    await run.step(parseBlock(block));
  const read = (path: string): string => readFileSync(join(run.folder, path), 'utf8');
  const workflow = parse(read('.github/workflows/settings.yml'));
  expect(Object.keys(workflow.on)).toEqual(['pull_request_target', 'push', 'schedule']);
  const runJob = (name: string): Promise<unknown> => {
    const { environment, steps }: Job = workflow.jobs[name];
    expect(environment).toBe(name === 'sync' ? 'settings-deploy' : 'settings-review');
    const scripts = steps.map((step) => step.run ?? '').filter((script) => /\b(git|latchkey) /.test(script));
    const quick = scripts.join('\n').replace('config sync', 'config sync --bake 100ms');
    return run.shell(`export PROPOSED=proposed\n${quick.replace(/^LATCHKEY_TOKEN=.*/m, '')}`).exitCode;
  };
  expect(await run.shell(HISTORY).exitCode).toBe(0);

  expect(await runJob('plan')).toBe(0);
  expect(read('plan.md')).toContain('limits/max: 100 → 50, from base');
  expect(existsSync(join(run.folder, 'unreviewed.mjs'))).toBe(false);
  expect(lstatSync(join(run.folder, 'settings/.link')).isFile()).toBe(true);
  expect(read('settings/.note')).toBe('new\n');

  expect([await runJob('drift'), await runJob('sync'), await runJob('drift')]).toEqual([12, 0, 0]);
  expect(run.terminal('service').output()).toMatch(/checkout true, limit 100\ncheckout true, limit 50\n$/);
}
