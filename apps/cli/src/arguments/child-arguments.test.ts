import type { Command } from 'commander';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { processOutput } from '../output/output.js';
import { createProgram } from '../program.js';
import { separateChildArguments } from './child-arguments.js';

/** The arguments that reach the command's action, or else the error. */
async function parse(words: readonly string[]): Promise<unknown> {
  let outcome: unknown = 'no action';
  const program = createProgram({ ...processOutput, note: (text) => (outcome = text) }, false);
  const replaceActions = (command: Command): void => {
    if (command.commands.length === 0) command.action(() => void (outcome = command.processedArgs));
    command.commands.forEach(replaceActions);
  };
  replaceActions(program);
  try {
    await program.parseAsync(separateChildArguments(program, words), { from: 'user' });
  } catch (error) {
    if (outcome === 'no action') return String(error);
  }
  return outcome;
}

const RUNNERS = [
  'lock a',
  'lock --ttl 5s a --shared',
  '--token-file lock once a --for=1h',
  'config exec a --keep-case',
];
const FOREIGN = ['--version', '2.4.1', '--help', '-h', '-x', '--force', '--wait', 'status', '-', ''];
const OWN = ['--json', '--endpoints', '--timeout=1s', '--key'];

it('gives the program all of its arguments, or refuses one that could be meant for the CLI', async () => {
  const args = fc.array(fc.constantFrom(...FOREIGN, ...OWN, '--'), { maxLength: 4 });
  await fc.assert(
    fc.property(fc.constantFrom(...RUNNERS), fc.boolean(), args, async (runner, isSeparated, given) => {
      const outcome = await parse([...runner.split(' '), ...(isSeparated ? ['--'] : []), './deploy.sh', ...given]);
      const first = given.find((word) => word === '--' || OWN.includes(word)) ?? '--';
      if (isSeparated || first === '--') expect(outcome).toEqual(['a', ['./deploy.sh', ...given]]);
      else expect(outcome).toContain('could be an option of');
    }),
    { seed: 1, numRuns: 200 },
  );
});

it.each(['elect a --version', 'config get a/b --version 3', 'lock a --version ./x', 'kv put --version -- a b'])(
  'does not print the version in place of "%s"',
  async (line) => expect(await parse(line.split(' '))).toContain('has no option --version'),
);

it.each([
  ['config set a/b 1 --check', "unknown option '--check'"],
  ['lock a --wait 5s -- true', "unknown option '--wait' (Did you mean --wait-timeout?)"],
  ['lock a --wait 5s ./x --help', "unknown option '--wait'"],
  ['once a --wait=5s -- true', "unknown option '--wait=5s'"],
  ['elect a me --wait 5s', "unknown option '--wait'"],
  ['kv watch a --key', "option '--key <file>' argument missing"],
  ['kv watch --key a', "missing required argument 'prefix'"],
  ['up --data x', "unknown option '--data' (Did you mean --data-dir?)"],
  ['node --config f --id n1', "unknown option '--id'"],
  ['wait-safe-to-stop --id n1', "unknown option '--id'"],
  ['rollout status a --follow', "unknown option '--follow'"],
])('takes no abbreviation or other spelling of an option: %s', async (line, message) => {
  expect(await parse(line.split(' '))).toContain(message);
});
