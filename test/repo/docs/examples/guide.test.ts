import { expect } from 'vitest';
import { queryOnce } from '../../../support/postgres.js';
import type { PageRun } from './page-run.js';
import type { Terminal } from './page-shell.js';
import { testPages } from './pages.js';

testPages('guide', {
  'docs/guide/connect.md': (run) => stopsCleanly(run.terminal('service')),
  'docs/guide/cron.md': (run) => stopsCleanly(run.terminal('report')),
  'docs/guide/elections.md': (run) => stopsCleanly(run.terminal('b')),
  'docs/guide/keys.md': (run) => stopsCleanly(run.terminal('gateway')),
  'docs/guide/partitions.md': async (run) => {
    await worksOnEveryGroup(run);
    await stopsCleanly(run.terminal('feeds'));
  },
  'docs/guide/run-once.md': async (run) => {
    // The page has deleted the record.
    const again = run.shell('node migrate.mjs');
    await endsCleanly(again);
    expect(again.output()).toContain('migrating');
  },
});

async function stopsCleanly(terminal: Terminal): Promise<void> {
  await terminal.signal('SIGINT');
  await endsCleanly(terminal);
}

async function endsCleanly(terminal: Terminal): Promise<void> {
  expect(await terminal.exitCode, terminal.output()).toBe(0);
  expect(terminal.output()).not.toMatch(/latchkey:|Warning/);
}

/** Checked after the last block, so that the groups gather their members at the same time. */
async function worksOnEveryGroup(run: PageRun): Promise<void> {
  const outputOf = async (script: string): Promise<string> => {
    const terminal = run.shell(script);
    await terminal.exitCode;
    return terminal.output();
  };
  await expect.poll(() => outputOf('latchkey partitions tenants')).toMatch(/^initech +running/m);
  await expect.poll(() => outputOf('latchkey partitions news')).toMatch(/^acme +running.*\nglobex +running/m);
  const databaseUrl = await outputOf('printf %s "$DATABASE_URL"');
  await expect.poll(() => queryOnce(databaseUrl, 'SELECT order_id FROM shipments')).toEqual([{ order_id: 42 }]);
}
