import { describe, expect, it } from 'vitest';
import { processOutput, type Output } from './output/output.js';
import { createProgram, runProgram } from './program.js';

type Ended = { readonly stderr: string; readonly exitCode: number | undefined };

async function run(...words: readonly string[]): Promise<Ended> {
  let stderr = '';
  let exitCode: number | undefined;
  const nothing = (): void => undefined;
  const output: Output = {
    line: nothing,
    json: nothing,
    bytes: nothing,
    note: (text) => (stderr += `${text}\n`),
    exitWith: (code) => (exitCode = code),
  };
  await runProgram(['node', 'latchkey', ...words], output);
  return { stderr, exitCode };
}

it('lists the commands under headings wherever the help has more than ten', () => {
  const program = createProgram(processOutput, false);
  const crowded = [program, ...program.commands].filter(({ commands }) => commands.length > 10);
  expect(crowded.map((command) => command.name())).toEqual(['latchkey', 'config']);
  for (const command of crowded) expect(command.helpInformation()).not.toMatch(/^Commands:/m);
});

describe('a command line that cannot be meant', () => {
  it.each([
    ['an unknown option', ['status', '--colour'], "unknown option '--colour'"],
    ['a missing argument', ['kv', 'get'], "missing required argument 'key'"],
    ['an unknown command', ['frobnicate'], "unknown command 'frobnicate'"],
    ['a duration without a unit', ['kv', 'get', 'a', '--timeout', '5'], 'duration "5" has no unit: write 5s or 5ms'],
  ])('is answered as JSON when asked for JSON: %s', async (_situation, words, message) => {
    const { stderr, exitCode } = await run('--json', ...words);
    expect(JSON.parse(stderr)).toEqual({ error: { code: 'INVALID_ARGUMENT', message, details: {} } });
    expect(exitCode).toBe(2);
  });

  it('is answered as text when only the command under a lock has an option --json', async () => {
    const { stderr } = await run('lock', 'a', '--ttl', '5', '--', 'report', '--json');
    expect(stderr).toBe('latchkey: duration "5" has no unit: write 5s or 5ms\n');
  });
});
