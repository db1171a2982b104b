import { Command } from 'commander';
import { durabilityCommands } from './durability/durability-commands.js';
import { limitsCommand } from './limits/limits-command.js';
import { soakCommand } from './soak/soak-command.js';

const program = new Command('test:faults').description(
  'Long tests of real clusters on this machine. See docs/internals/durability.md.',
);
for (const command of [...durabilityCommands(), soakCommand(), limitsCommand()]) program.addCommand(command);
await program.parseAsync();
