import { connect, type Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { runCli } from '../../support/cli.js';
import type { Ended } from '../../support/launcher/program.js';
import { LATCHKEY, startShell } from '../../support/shell.js';

const CONTROLS = '\x1b[2J\x9b1m';

let node: MemoryNode;
let client: Latchkey;
beforeAll(async () => {
  node = await startMemoryNode();
  client = await connect({ endpoints: [node.url] });
  await client.config('app').set('text', CONTROLS);
  await client.kv.put('text', `${CONTROLS}\n`);
});
afterAll(async () => {
  await client.close();
  await node.stop();
});

const latchkey = (words: string): Promise<Ended> => runCli([node.url], words.split(' '));
const shell = async (command: string, pty = false): Promise<string> =>
  (await startShell(command, { pty, endpoints: [node.url] }).ended).output;

describe('CLI output', () => {
  it.each(['config get app/text', 'kv get text'])(
    '%s escapes controls on a terminal, not in a pipe',
    { tags: ['linux', 'script'] },
    async (words) => {
      expect(await shell(`${LATCHKEY} ${words}`, true)).toBe('\\x1b[2J\\x9b1m\n');
      expect((await latchkey(words)).stdout).toBe(`${CONTROLS}\n`);
    },
  );

  it('lists and watches a namespace that holds unreadable values', { tags: ['posix'] }, async () => {
    const values = ['['.repeat(20_000) + ']'.repeat(20_000), '{oops', '1234567890123456789'];
    for (const [at, value] of values.entries()) await client.kv.put(`config/odd/${at}`, value);
    const entries = values.map((value) => ({ value }));
    expect(JSON.parse((await latchkey('--json config list odd')).stdout)).toMatchObject({ entries });
    const watch = startShell(`exec ${LATCHKEY} config watch odd --from-revision 1`, {
      pty: false,
      endpoints: [node.url],
    });
    await watch.shows(/set 1 \{oops\n\d+ set 2 1234567890123456789\n/);
  });

  it('round-trips exact bytes with --raw', { tags: ['posix'] }, async () => {
    expect(await shell(`printf 'a\\0b' | ${LATCHKEY} kv put raw - >/dev/null; ${LATCHKEY} kv get --raw raw`)).toBe(
      'a\0b',
    );
  });

  it('refuses an argument that is not UTF-8', { tags: ['linux'] }, async () => {
    expect(await shell(`${LATCHKEY} kv put latin "$(printf 'caf\\351')"`)).toContain('argument 4 is not valid UTF-8');
  });

  it("refuses a mark or CR in an argument, unless it is encoded or the program's", { tags: ['linux'] }, async () => {
    const [cr, mark] = [`"$(printf 'pw\\r')"`, `"$(printf '\\357\\273\\277pw')"`];
    expect(await shell(`${LATCHKEY} config set windows/password --secret ${cr}`)).toContain('<value> begins with');
    expect(await shell(`${LATCHKEY} kv put ${mark} 1`)).toContain('<key> begins with a byte order mark');
    expect(await shell(`${LATCHKEY} lock windows -- sh -c 'echo \${#0}' ${cr}`)).toBe('3\n');
    await shell(`${LATCHKEY} --encoded kv put windows pw%0D`);
    expect((await client.kv.get('windows'))?.text()).toBe('pw\r');
  });

  it.each(['kv get missing', 'config delete app/missing'])('gives %s an error code', async (words) => {
    expect(JSON.parse((await latchkey(`--json ${words}`)).stderr)).toMatchObject({ error: { code: 'KEY_NOT_FOUND' } });
  });

  it.each(['0s', '1200ms'])('names the lock and its holder after --wait %s', async (wait) => {
    await using lock = await client.lock('nightly').acquire({ owner: { job: `report${CONTROLS}` } });
    const { code, stderr } = await latchkey(`lock ${lock.name} --wait-timeout ${wait} -- true`);
    expect(code).toBe(4);
    expect(stderr).toMatch(/lock nightly.* held by \{"job":"report/);
    expect(stderr.replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
  });
});
