import { Command } from 'commander';
import { positiveInteger } from '../../../../test/support/measuring/option-parsers.js';
import { countBuild, type Count } from './count-build.js';
import { describeCounts } from './count-report.js';

type Options = { readonly top: number; readonly restart?: number };

export const instructionsCommand = (): Command =>
  new Command('instructions')
    .description('Counts the instructions and allocated bytes per put, get and lock pair; needs Linux and Valgrind.')
    .argument('[folders...]', 'built checkouts; the others are compared with the first', ['.'])
    .option('--top <count>', 'functions in each list', positiveInteger, 10)
    .option('--restart <keys>', 'count the restore of an embedded store with this many keys instead', positiveInteger)
    .action(async (folders: readonly string[], { top, restart }: Options, command: Command) => {
      const [program, args] = restart === undefined ? ['calls', []] : ['restart', [String(restart)]];
      let base: readonly Count[] | undefined;
      for (const folder of folders) {
        console.log(`Counting ${folder} on Node ${process.versions.node}, which takes a few minutes.\n`);
        const counts = await countBuild(folder, program, args).catch((error: Error) => command.error(error.message));
        console.log(`${describeCounts(counts, top, base)}\n`);
        base ??= counts;
      }
    });
