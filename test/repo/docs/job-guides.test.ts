// Runs the first example of each guide on a real node, and compares what it prints with the page.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ServerCluster } from '../../support/server-cluster.js';
import { readSource } from '../rules/source-files.js';
import { codeBlocks } from './documents.js';
import { linkedProject, open, printed } from './page-shell.js';

it.each(['partitions', 'cron', 'run-once'])(
  'the example of %s.md works, and ends cleanly',
  { tags: ['linux'] },
  async (page) => {
    await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
    const path = `docs/guide/${page}.md`;
    const [program, output] = codeBlocks({ path, text: readSource(path) }, /^(js|text)$/).map(({ text }) => text);
    const folder = linkedProject();
    writeFileSync(join(folder, 'main.mjs'), String(program).replace('http://127.0.0.1:7301', cluster.url('n1')));
    const terminal = open('exec node main.mjs', folder, cluster.url('n1'));
    await expect.poll(terminal.output).toMatch(printed(String(output)));
    if (program?.includes('SIGINT') === true) await terminal.pressCtrlC();
    expect(await terminal.exitCode).toBe(0);
    expect(terminal.output()).not.toMatch(/latchkey:|Warning/);
  },
);
