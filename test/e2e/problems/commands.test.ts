// Law: the printed command, pasted into any shell, ends the problem and does nothing else.
import { execFile, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';
import { shellWord, STALLED_LABEL } from '@latchkey/contracts';
import { connect } from '@latchkey/sdk';
import { expect, it } from 'vitest';
import { run } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { listOf } from './asking.js';

const NAMES = [
  String.raw`\'; echo ran; \'`,
  ...['a\\', 'a\\\\b', "it's", '=ls', '%self', '~', '-x', '$(echo ran)', '`echo ran`', '!!', '{a,b}*', '; latchkey x'],
  ...['a\nb', 'a\\x0ab', 'end\n', '-\x1b[2J%41', 'a\u202eb', 'a  b', 'a\u00a0b', '\uf600', 'größe'],
];
/** Each defines `latchkey` to print its arguments, and a line after them. */
const SHELLS = [
  ['bash', '--norc', `latchkey() { printf '%s\\0' "$@"; echo; }`],
  ['zsh', '--no-rcs', `latchkey() { printf '%s\\0' "$@"; echo; }`],
  ['fish', '--no-config', `function latchkey; printf '%s\\0' $argv; echo; end`],
] as const;

for (const [shell, flag, prelude] of SHELLS)
  it(
    `prints commands that ${shell} passes on unchanged`,
    { tags: shell === 'bash' ? ['linux'] : [shell] },
    async () => {
      await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
      const { endpoints } = cluster;
      await using blocked = await connect({
        endpoints,
        sessionTtlMs: 120_000,
        labels: { [STALLED_LABEL]: '2020-01-01T00:00:00Z' },
      });
      await using next = await connect({ endpoints, sessionTtlMs: 120_000 });
      await Promise.all(NAMES.map((name) => blocked.election(name).campaign(null)));
      const successors = Promise.all(NAMES.map((name) => next.election(name).campaign(null)));
      const printed = async (...flags: readonly string[]): Promise<string> =>
        (await run(['problems', '--endpoints', endpoints.join(), ...flags])).stdout;
      await expect.poll(async () => (await printed('--all')).match(/^ {2}-> .* unlock /gm)?.length).toBe(NAMES.length);
      expect(await printed()).toContain(
        `${NAMES.length} problems (election ${NAMES.length}). Only 10 are shown; add --all`,
      );

      const commands = (await printed('--all')).match(/(?<=^ {2}-> ).*/gm) ?? [];
      const { stdout } = await promisify(execFile)(shell, [flag, '-c', [prelude, ...commands].join('\n')]);
      const calls = stdout.split('\0\n');
      expect(calls.pop()).toBe('');
      expect(calls).toHaveLength(NAMES.length);
      for (const call of calls) expect(await run(call.split('\0'))).toMatchObject({ code: 0 });
      await successors;
      expect((await listOf(cluster.url('n1'))).problems).toEqual([]);
    },
  );

for (const [shell, flag, prelude] of SHELLS)
  it(`quotes any text as one word for ${shell}`, { tags: [shell] }, () => {
    const words = ['', ...NAMES];
    const script = `${prelude}\nlatchkey ${words.map(shellWord).join(' ')}`;
    expect(spawnSync(shell, [flag, '-c', script], { encoding: 'utf8' }).stdout).toBe(`${words.join('\0')}\0\n`);
  });

it.each([
  [['--encoded', 'locks', '100%'], '%25'],
  [['locks', '--encoded', 'a%0A'], 'must be the first argument'],
])('refuses %j', async (args, message) => {
  expect(await run(args)).toMatchObject({ code: 2, stderr: expect.stringContaining(message) });
});
