import { spawnSync } from 'node:child_process';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { scratchDirectory } from '../../../support/scratch.js';
import { readSource, ROOT } from '../../rules/source-files.js';
import { codeBlocks } from '../documents.js';
import { testPages } from './pages.js';

testPages('operate');

it('shows a scrape configuration that Prometheus accepts', { tags: ['promtool'] }, () => {
  const path = 'docs/operate/monitoring.md';
  const [config] = codeBlocks({ path, text: readSource(path) }, /^yaml$/);
  const cwd = scratchDirectory();
  writeFileSync(join(cwd, 'prometheus.yml'), config?.text ?? '');
  for (const name of ['ca.crt', 'latchkey.token']) writeFileSync(join(cwd, name), '');
  copyFileSync(join(ROOT, 'deploy/monitoring/alerts.yml'), join(cwd, 'alerts.yml'));
  const { status, stdout, stderr } = spawnSync('promtool', ['check', 'config', 'prometheus.yml'], {
    cwd,
    encoding: 'utf8',
  });
  expect(status, stdout + stderr).toBe(0);
  expect(stdout).toContain('Checking alerts.yml');
});
