import { Command } from 'commander';
import { serveEcho } from './budget/floor.js';
import { measureBudget } from './budget/measure-budget.js';
import { buildsCommand } from './builds/builds-command.js';
import { storesCommand } from './builds/stores-command.js';
import { compareCommand } from './comparison/compare-command.js';
import { systemCommand } from './comparison/system-command.js';
import { measureConfig } from './config/measure-config.js';
import { measureDashboard } from './dashboard/measure-dashboard.js';
import { durabilityCommands } from './durability/durability-commands.js';
import { measureFlags } from './flags/measure-flags.js';
import { httpCommand } from './http/http-command.js';
import { positiveNumber } from './option-parsers.js';
import { limitsCommand } from './limits/limits-command.js';
import { measureLocks } from './locks/measure-locks.js';
import { BARE_MEMBER_COMMAND, serveBareMember, type BareMemberPlace } from './peers/bare/bare-member.js';
import { rolloutsCommand } from './rollouts/rollouts-command.js';
import { securityCommand } from './security/security-command.js';
import { tracingCommand } from './tracing/tracing-command.js';

const program = new Command('bench')
  .description('Measures clusters of three nodes on this machine, fsync on.')
  .addHelpText(
    'after',
    `
Without a command it compares, which takes long; \`--quick\` is a smoke test, \`help compare\` has all options.

rounds, sizes, catch-up and sustained are the measurements of docs/internals/durability.md. They take from several minutes to half
an hour, print what they find on the way, and end with 1 when a goal is missed; \`help <command>\` names a short form.`,
  );

program.addCommand(compareCommand(), { isDefault: true });
for (const command of durabilityCommands()) program.addCommand(command);
program
  .command('budget')
  .description('CPU of client, leader, followers and databases for one put, get and lock; about 4 minutes')
  .option('--seconds <count>', 'of each load', positiveNumber, 15)
  .action((options: { readonly seconds: number }) => measureBudget(options));
program.command('config').description('imports, and writes under a schema; about half a minute').action(measureConfig);
program.command('flags').description('a flag evaluation against flagd-core alone; about 20 s').action(measureFlags);
program
  .command('locks')
  .description('lock kinds, long queues and 100,000 held locks; about a minute')
  .action(measureLocks);
program
  .command('dashboard')
  .description('size, time to interactive and cost of the dashboard; needs chromium; under 2 minutes')
  .option('--rounds <count>', 'of 8 s each', positiveNumber, 10)
  .action((options: { readonly rounds: number }) => measureDashboard(options));
program.command('echo', { hidden: true }).action(serveEcho);
program
  .command(`${BARE_MEMBER_COMMAND} <place>`, { hidden: true })
  .action((place: string) => serveBareMember(JSON.parse(place) as BareMemberPlace));
program.addCommand(buildsCommand());
program.addCommand(storesCommand());
program.addCommand(httpCommand());
program.addCommand(limitsCommand());
program.addCommand(rolloutsCommand());
program.addCommand(securityCommand());
program.addCommand(tracingCommand());
program.addCommand(systemCommand(), { hidden: true });

await program.parseAsync();
