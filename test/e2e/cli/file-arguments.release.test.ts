// @module-tag bash
import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { CLI_ENTRY, runCli, start } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';

const folder = scratchDirectory();
const TMPDIR = join(folder, 'tmp');
let cluster: ServerCluster;

beforeAll(async () => {
  mkdirSync(TMPDIR);
  cluster = await ServerCluster.start({ size: 1, storage: 'embedded' });
  await runCli(cluster.endpoints, ['backup', join(folder, 'saved')]);
});
afterAll(() => cluster[Symbol.asyncDispose]());

function shell(line: string): Promise<object> {
  const env = { ...process.env, TMPDIR, CLI_ENTRY, NODE: process.execPath, LATCHKEY_ENDPOINTS: cluster.url('n1') };
  const script = `set -o pipefail; latchkey() { "$NODE" "$CLI_ENTRY" "$@"; }; ${line}`;
  return new Promise((resolve) => {
    execFile('bash', ['-c', script], { cwd: folder, env }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, printed: stdout + stderr }),
    );
  });
}

it.each([
  ['latchkey backup - | gzip | gunzip | latchkey backup --verify -', 0, 'undamaged'],
  ['latchkey backup /dev/stdout --json > copy && latchkey backup --verify <(cat copy)', 0, '"sha256"'],
  ['latchkey backup >(latchkey backup --verify /dev/stdin)', 0, 'undamaged'],
  ['cat saved | latchkey restore - --data-dir new --storage embedded --nodes 2', 0, 'restored n1, n2'],
  ['head -c 100 saved | latchkey restore - --data-dir cut', 1, 'standard input is damaged'],
  ['gzip < saved | latchkey backup --verify -', 1, 'is compressed; pipe it through gunzip'],
  ['latchkey backup tmp --force', 1, 'is a directory'],
  ['latchkey backup ""', 2, 'the file name is empty'],
  ['latchkey config import app - --format env < tmp', 2, 'standard input is a directory'],
  ['echo "nodes: 1" | latchkey node --config - --node-id n1', 2, 'latchkey: -:'],
  ['echo token | latchkey status --token-file -', 0, 'n1'],
  ['latchkey cert ca --dir ""', 0, '--dir "" means the directory'],
])('%s exits with %i, and leaves no stray file', { tags: ['posix'] }, async (line, code, text) => {
  expect(await shell(line)).toEqual({ code, printed: expect.stringContaining(text) });
  expect(readdirSync(TMPDIR).filter((name) => name.startsWith('latchkey-'))).toEqual([]);
  expect(readdirSync(folder)).not.toContain('-');
});

it('a backup fails if its reader has gone', async () => {
  const program = start(['backup', '-'], { LATCHKEY_ENDPOINTS: cluster.url('n1') });
  program.child.stdout?.destroy();
  expect(await program.ended).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('cannot write the whole backup'),
  });
});

it('a backup is not written to a terminal', { tags: ['linux', 'script'] }, async () => {
  expect(await shell(`script -qec '"$NODE" "$CLI_ENTRY" backup -' /dev/null < /dev/null`)).toEqual({
    code: 2,
    printed: expect.stringContaining('refusing to write a backup to a terminal'),
  });
});
