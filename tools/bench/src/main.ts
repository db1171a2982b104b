import { Command } from 'commander';
import { buildsCommand } from './builds/builds-command.js';
import { storesCommand } from './builds/stores-command.js';
import { compareCommand } from './comparison/compare-command.js';
import { systemCommand } from './comparison/system-command.js';
import { durabilityCommands } from './durability/durability-commands.js';
import { httpCommand } from './http/http-command.js';
import { instructionsCommand } from './instructions/instructions-command.js';
import { jobsCommand } from './jobs/jobs-command.js';
import { limitsCommand } from './limits/limits-command.js';
import { partitionsCommand } from './partitions/partitions-command.js';
import { BARE_MEMBER_COMMAND, serveBareMember, type BareMemberPlace } from './peers/bare/bare-member.js';
import { soakCommand } from './soak/soak-command.js';
import { standbyCommand } from './standby/standby-command.js';
import { startCommand } from './start/start-command.js';
import { syncCommand } from './sync/sync-command.js';
import { timedCommand } from './timed/timed-command.js';

const program = new Command('bench')
  .description('Measures clusters of three nodes on this machine, fsync on.')
  .addHelpText(
    'after',
    `
Without a command it compares, which takes long; \`--quick\` is a smoke test, \`help compare\` has all options.

rounds and sustained are the checks of docs/internals/durability.md. They take up to half an hour, and exit with 1 if they
fail; \`help <command>\` names a short form.`,
  );

program.addCommand(compareCommand(), { isDefault: true });
for (const command of durabilityCommands()) program.addCommand(command);
program
  .command(`${BARE_MEMBER_COMMAND} <place>`, { hidden: true })
  .action((place: string) => serveBareMember(JSON.parse(place) as BareMemberPlace));
program.addCommand(buildsCommand());
program.addCommand(startCommand());
program.addCommand(instructionsCommand());
program.addCommand(storesCommand());
program.addCommand(httpCommand());
program.addCommand(partitionsCommand());
program.addCommand(jobsCommand());
program.addCommand(timedCommand());
program.addCommand(syncCommand());
program.addCommand(standbyCommand());
program.addCommand(limitsCommand());
program.addCommand(soakCommand());
program.addCommand(systemCommand(), { hidden: true });

await program.parseAsync();
