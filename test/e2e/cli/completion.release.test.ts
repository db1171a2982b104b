import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { callCli } from '../../support/in-process-cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { startShell } from '../../support/shell.js';

const directory = scratchDirectory();

/** How each shell starts without the user's files, and how it replaces `latchkey` with a function that prints its arguments. */
const SHELLS = {
  bash: ['bash --norc', 'latchkey() { echo "ran:$*:"; }'],
  zsh: ['zsh -f', 'autoload -U compinit; compinit -uD; latchkey() { echo "ran:$*:"; }'],
  fish: ['fish --no-config', 'function latchkey; echo "ran:$argv:"; end'],
} as const;

const CASES: readonly (readonly [typed: string, completed: string])[] = [
  ['unl\tjob --fen\t7', 'unlock job --fencing-token 7'],
  ['--timeout status conf\tsche\tdel\t', '--timeout status config schema delete'],
  ['--endpoints http://a:1 config undo app --js\t', '--endpoints http://a:1 config undo app --json'],
  ['config export app --format ya\t', 'config export app --format yaml'],
  ['config export app --format=to\t', 'config export app --format=toml'],
  ['config import app a-fi\t', 'config import app a-file.yaml'],
  ['status --token-file a-fi\t', 'status --token-file a-file.yaml'],
  ['completion z\t', 'completion zsh'],
  ['up --dat\ta-fi\t', 'up --data-dir a-file.yaml'],
  // Neither files for a key, nor hidden commands.
  ['config get a-fi\t', 'config get a-fi'],
  ['postg\t', 'postg'],
];

for (const [name, [command, setup]] of Object.entries(SHELLS)) {
  it(`${name} completes commands, options, choices and files`, { tags: ['linux', 'script', name] }, async () => {
    writeFileSync(join(directory, 'a-file.yaml'), '');
    writeFileSync(join(directory, name), `${setup}\n${(await callCli([], ['completion', name])).stdout}`);
    const home = `HOME="${directory}" XDG_CONFIG_HOME="${directory}" XDG_DATA_HOME="${directory}"`;
    const shell = startShell(`cd "${directory}"; ${home} TERM=dumb exec ${command} -i`, { pty: true, endpoints: [] });
    shell.type(`source ./${name}; latchkey ready\n`);
    await shell.shows(/ran:ready:/);
    for (const [index, [typed, completed]] of CASES.entries()) {
      shell.type(`latchkey ${typed} ${index}\n`);
      expect(await shell.shows(new RegExp(`ran:(.*) ${index}:`))).toBe(completed);
    }
    shell.type('exit\n');
    await shell.ended;
  });
}
