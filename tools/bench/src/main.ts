import { Command } from 'commander';
import { buildsCommand } from './builds/builds-command.js';
import { compareCommand } from './comparison/compare-command.js';
import { systemCommand } from './comparison/system-command.js';
import { featuresCommand } from './features/features-command.js';
import { fleetCommand } from './fleet/fleet-command.js';
import { replicaProcessCommand } from './fleet/replica-process.js';
import { instructionsCommand } from './instructions/instructions-command.js';
import { publishCommand } from './publish/publish-command.js';
import { scrapeCommand } from './scrape/scrape-command.js';
import { startCommand } from './start/start-command.js';

const HINT = 'Run rounds, sustained, soak and limits with `npm run test:faults -- <name>`.';

await new Command('bench')
  .description('Compares Latchkey with its peers or with another build, on this machine and with fsync on.')
  .addHelpText('after', `\nThe default command is compare, which takes long; \`--quick\` is a smoke test.\n${HINT}`)
  .addCommand(compareCommand().showHelpAfterError(HINT), { isDefault: true })
  .addCommand(publishCommand())
  .addCommand(buildsCommand())
  .addCommand(featuresCommand())
  .addCommand(startCommand())
  .addCommand(scrapeCommand())
  .addCommand(instructionsCommand())
  .addCommand(fleetCommand())
  .addCommand(replicaProcessCommand(), { hidden: true })
  .addCommand(systemCommand(), { hidden: true })
  .parseAsync();
