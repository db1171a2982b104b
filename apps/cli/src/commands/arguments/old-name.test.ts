import type { Command } from 'commander';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { commandTable } from '../../completion/command-table.js';
import { processOutput } from '../../output/output.js';
import { createProgram } from '../../program.js';

const WRITES = ['set a/b 1', 'delete a/b', 'apply a f', 'import a f', 'rollback a --to 1', 'undo a'];

/** A command line with `%` in place of the option, its old name, and its present name. */
const RENAMED: readonly (readonly [string, string, string])[] = [
  ...WRITES.map((write) => [`config ${write} %`, '--check', '--if-accepted'] as const),
  ['lock a % 5s -- true', '--wait', '--wait-timeout'],
  ['once a % 5s -- true', '--wait', '--wait-timeout'],
  ['elect a me %=5s', '--wait', '--wait-timeout'],
  ['kv watch a %', '--key', '--exact'],
  ['up % here', '--data', '--data-dir'],
  ['node --config f % n1', '--id', '--node-id'],
  ['wait-safe-to-stop % n1', '--id', '--node-id'],
  ['rollout status a %', '--follow', '--watch'],
];

function prepare(line: string): { program: Command; command: Command; argv: string[]; notes: string[] } {
  const argv = line.split(' ');
  const notes: string[] = [];
  const program = createProgram({ ...processOutput, note: (text) => notes.push(text) }, false, argv);
  const command = argv.reduce(
    (parent, word) => parent.commands.find((each) => each.name() === word) ?? parent,
    program,
  );
  return { program, command, argv, notes };
}

/** The flags that the command's action gets, if it is reached, and what was printed before. */
async function parse(line: string): Promise<{ flags: object | null; notes: string[] }> {
  const { program, command, argv, notes } = prepare(line);
  let flags: object | null = null;
  command.action(() => void (flags = command.opts()));
  await program.parseAsync(argv, { from: 'user' }).catch(() => undefined);
  return { flags, notes };
}

afterEach(() => vi.unstubAllEnvs());

describe.each(RENAMED)('%s with %s, now %s', (line, old, present) => {
  it('gives the action the same flags under either name, and prints nothing', async () => {
    const expected = await parse(line.replace('%', present));
    expect(expected).toEqual({ flags: expect.any(Object), notes: [] });
    expect(await parse(line.replace('%', old))).toStrictEqual(expected);
  });

  it('has only the present name in help and completion', () => {
    const { command } = prepare(line);
    const help = command
      .helpInformation()
      .split('Global Options:')[0]
      ?.match(/--[a-z-]+/g);
    const completions = commandTable(command)[0]?.options.map(({ name }) => name);
    for (const names of [help, completions]) {
      expect(names).toContain(present);
      expect(names).not.toContain(old);
    }
  });
});

it.each([
  ['up', { dataDir: '.latchkey' }],
  ['up --data a --data b', { dataDir: 'b' }],
  ['up --data a --data-dir a', { dataDir: 'a' }],
  ['config undo a --check --if-accepted', { ifAccepted: true }],
  ['wait-safe-to-stop', { nodeId: 'n7' }],
  ['wait-safe-to-stop --id n1', { nodeId: 'n1' }],
  ['kv watch a --cert c --key k', { exact: false }],
])('reads "%s" as %j', async (line, flags) => {
  vi.stubEnv('LATCHKEY_NODE_ID', 'n7');
  expect(await parse(line)).toMatchObject({ flags, notes: [] });
});

it.each([
  ['up --data a --data-dir b', '--data is the old name of --data-dir, and their values differ; give only --data-dir'],
  ['node --config f --node-id a --id b', '--id is the old name of --node-id, and their values differ'],
  ['node --config f', "required option '--node-id <id>' not specified"],
  ['config undo a --wait --check', "option '--wait' cannot be used with option '--check'"],
  ['config undo a --wait --if-accepted', "option '--wait' cannot be used with option '--if-accepted'"],
  ['config undo a --check --rollout 1', "option '--check' cannot be used with option '--rollout <stages>'"],
])('refuses "%s"', async (line, message) => {
  expect(await parse(line)).toEqual({ flags: null, notes: [expect.stringContaining(message)] });
});

it('warns once of an odd directory, under the name that was typed', async () => {
  expect((await parse('up --data -')).notes).toEqual([expect.stringContaining('--data "-" means')]);
});

it('lists the private key among the global options of kv watch', () => {
  expect(prepare('kv watch --help').command.helpInformation()).toContain('--key <file>');
});

it.each([...WRITES, 'sync f'])('groups the flags in the help of config %s', (write) => {
  const help = prepare(`config ${write}`).command.helpInformation();
  expect(help).toMatch(/^Running instances:\n {2}--(wait|rollout)/m);
  expect(help).toMatch(/^With --rollout:\n {2}--bake/m);
  expect(/^History:\n(.*?)\n\n/ms.exec(help)?.[1]?.match(/--[a-z-]+/g)).toEqual(['--author', '--comment']);
});
