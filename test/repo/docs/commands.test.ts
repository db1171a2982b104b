import type { Command } from 'commander';
import { expect, it } from 'vitest';
import { processOutput } from '../../../apps/cli/src/output/output.js';
import { createProgram } from '../../../apps/cli/src/program.js';
import { codeBlocks, readDocuments, withoutCodeBlocks } from './documents.js';

const PROGRAM = createProgram(processOutput, false);
const CALL = /(?:^|bin\/|\| |&& )latchkey(?:\.mjs)? ((?:"[^"]*"|'[^']*'|[^"'|&;#>\\\n])*)/gm;
const WORD = /(?:"[^"]*"|'[^']*'|\S)+/g;

/** Prose may leave out arguments, so only words too many and unknown options count. */
function problemOf(line: string): string | null {
  const words: string[] = line.match(WORD) ?? [];
  const commands: Command[] = [PROGRAM];
  let [command, argumentCount] = [PROGRAM, 0];
  for (let word = words.shift(); word !== undefined && word !== '--'; word = words.shift()) {
    const [name = ''] = word.split('=');
    if (/^--?[a-z]/.test(word) && name !== '--help') {
      const option = commands
        .flatMap(({ options }) => options)
        .findLast(({ long, short }) => [long, short].includes(name));
      if (option === undefined) return `unknown option ${name}`;
      if (option.hidden) return `hidden option ${name}`;
      if (option.required && name === word) words.shift();
      if (option.variadic && name === word) while (words[0]?.startsWith('-') === false) words.shift();
    } else if (command.commands.length > 0 && name !== '--help') {
      const child = command.commands.find((each) => each.name() === word);
      if (child === undefined) return `unknown command ${word}`;
      commands.push((command = child));
    } else if (name !== '--help') argumentCount += 1;
  }
  const { registeredArguments: known } = command;
  return argumentCount > known.length && known.at(-1)?.variadic !== true ? 'too many arguments' : null;
}

it('shows only command lines that the CLI knows', () => {
  const lines = readDocuments(/^(?!CHANGELOG).*\.md$/).flatMap((page) => {
    const inline = Array.from(withoutCodeBlocks(page.text).matchAll(/`([^`\n]+)`/g), ([, code = '']) => code);
    const texts = [...codeBlocks(page, /^(sh|bash)$/).map(({ text }) => text.replaceAll('\\\n', ' ')), ...inline];
    const calls = texts.flatMap((text) =>
      Array.from(text.matchAll(CALL), ([, line = '']) => line.replace(/ <.*$/, '')),
    );
    return calls.filter((line) => !/^<|[[…]/.test(line)).map((line) => ({ path: page.path, line }));
  });
  expect(lines.length).toBeGreaterThan(100);
  const problems = lines.map((each) => ({ ...each, problem: problemOf(each.line) }));
  expect(problems.filter(({ problem }) => problem !== null)).toEqual([]);
});

it.each(['config set payments max 0 --wait', 'config set payments/max 0 --chek', 'config sett', 'lock a --wait 1s'])(
  'notices "%s"',
  (line) => {
    expect(problemOf(line)).not.toBeNull();
  },
);
