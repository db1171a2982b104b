import type { Command } from 'commander';
import { builtFile } from '../../../../test/support/launcher/built-file.js';
import { turnsCommand } from './builds-command.js';
import { measureBuilds, type BuildsOptions } from './measure-builds.js';

export function storesCommand(): Command {
  return turnsCommand('stores', { only: ['put'], inFlight: [64] })
    .description('Compares the embedded store with Postgres under the same load, in turns; about a minute.')
    .action((options: BuildsOptions) => {
      const folder = builtFile('..');
      const builds = ['postgres', 'embedded'].map((storage) => ({ name: storage, folder, storage }));
      return measureBuilds(builds, options);
    });
}
