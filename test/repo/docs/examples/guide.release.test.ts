import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { queryOnce } from '../../../support/postgres.js';
import { readSource } from '../../rules/source-files.js';
import type { PageRun } from './page-run.js';
import type { Terminal } from './page-shell.js';
import { testPages } from './pages.js';

testPages('guide', {
  'docs/guide/connect.md': (run) => stopsCleanly(run.terminal('service')),
  'docs/guide/cron.md': (run) => stopsCleanly(run.terminal('report')),
  'docs/guide/elections.md': (run) => stopsCleanly(run.terminal('b')),
  'docs/guide/keys.md': async (run) => {
    await stopsCleanly(run.terminal('gateway'));
    await recoversManyKeys(run);
  },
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

/** Runs the page's recovery on more keys than one response holds. */
async function recoversManyKeys(run: PageRun): Promise<void> {
  const [, recovery] = /## Recover deleted keys.*?```ts\n(.*?)```/s.exec(readSource('docs/guide/keys.md')) ?? [];
  const program = `
    const keys = Array.from({ length: 1_000 }, (_, index) => 'regions/' + index);
    const valueOf = (key) => key.padEnd(5_120, '.');
    await Promise.all(keys.map((key) => latchkey.kv.put(key, valueOf(key))));
    ${recovery}
    const restored = await Promise.all(keys.map(async (key) => (await latchkey.kv.get(key))?.text() === valueOf(key)));
    console.log('restored', restored.filter(Boolean).length);`;
  writeFileSync(join(run.folder, 'recover.js'), program);
  const terminal = run.shell('node node_modules/launch.mjs recover.js');
  await endsCleanly(terminal);
  expect(terminal.output()).toContain('restored 1000\n');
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
