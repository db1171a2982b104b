// Runs the code blocks of the tutorial in order, and compares what they print with the `text` blocks.
// Three things differ from the page: the packages are links to the build, the ports are free ones, and `<pid>` is filled in.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { freePorts } from '../../support/launcher/free-ports.js';
import { readSource } from '../rules/source-files.js';
import { codeBlocks } from './documents.js';
import { linkedProject, open, printed, type Terminal } from './page-shell.js';

const PAGE = 'docs/guide/tutorial.md';
const NODES = 3;

it('the tutorial works as it is printed', { tags: ['linux'] }, async () => {
  const folder = linkedProject();
  const [firstPort] = await freePorts(2 * NODES);
  const withPorts = (text: string) => text.replace(/\b730([1-3])\b/g, (_, n) => String(firstPort + Number(n) - 1));
  const endpoints = withPorts('http://127.0.0.1:7301,7302,7303');
  const terminals = new Map<string, Terminal>();
  const leaderPid = () => /^ +n\d +leader +\S+ +(\d+)$/m.exec(terminals.get('1')?.output() ?? '')?.[1] ?? '<pid>';
  const blocks = codeBlocks({ path: PAGE, text: withPorts(readSource(PAGE)) }, /.*/);
  let lastOutput = '';

  expect(blocks[0]?.info).toBe('sh install');
  for (const [index, { info = '', text, line }] of [...blocks.entries()].slice(1)) {
    const [kind, name = ''] = info.split('=');
    const step = `${PAGE}:${line}`;
    const script = text
      .replace('<pid>', leaderPid)
      .replace('latchkey up', `$& --client-port ${firstPort} --peer-port ${firstPort + NODES}`);
    if (kind === 'js file') writeFileSync(join(folder, name), text);
    else if (kind === 'sh terminal') terminals.set(name, open(script, folder, endpoints));
    else if (kind === 'text terminal')
      await vi.waitFor(() => expect(terminals.get(name)?.output(), step).toMatch(printed(text)), { timeout: 60_000 });
    else if (kind === 'text') expect(lastOutput, step).toMatch(printed(text));
    else if (kind === 'sh') {
      const command = open(script, folder, endpoints);
      const hasFailed = (await command.exitCode) !== 0;
      lastOutput = command.output();
      expect(hasFailed, `${step}: ${lastOutput}`).toBe(blocks[index + 1]?.text.startsWith('latchkey:') ?? false);
    } else throw new Error(`${step}: this test cannot run a block marked "${info}"`);
  }

  for (const terminal of [...terminals.values()].toReversed()) await terminal.pressCtrlC();
  expect(terminals.get('3')?.output()).not.toContain('Error');
  expect(terminals.get('1')?.output()).toContain('stopped; the data is kept');
});
