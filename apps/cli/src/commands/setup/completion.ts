import { Argument, type Command } from 'commander';
import { bashScript } from '../../completion/bash-script.js';
import { commandTable } from '../../completion/command-table.js';
import { fishScript } from '../../completion/fish-script.js';
import { zshScript } from '../../completion/zsh-script.js';
import type { Output } from '../../output/output.js';

const SCRIPTS = { bash: bashScript, zsh: zshScript, fish: fishScript } as const;

const SETUP_HELP = `
Add one of these lines to your shell's startup file:
  ~/.bashrc                   eval "$(latchkey completion bash)"
  ~/.zshrc, after compinit    eval "$(latchkey completion zsh)"
  ~/.config/fish/config.fish  latchkey completion fish | source`;

export function addCompletionCommand(program: Command, output: Output): void {
  program
    .command('completion')
    .addArgument(new Argument('<shell>').choices(Object.keys(SCRIPTS)))
    .summary('print a completion script for bash, zsh or fish')
    .description('Prints a script that completes commands, options and file names. It contacts no node.')
    .addHelpText('after', SETUP_HELP)
    .action((shell: keyof typeof SCRIPTS) => {
      const script = SCRIPTS[shell](commandTable(program));
      if (program.opts<{ readonly json: boolean }>().json) output.json({ shell, script });
      else output.line(script);
    });
}
