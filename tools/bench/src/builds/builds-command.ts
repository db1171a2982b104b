import { Command, Option } from 'commander';
import {
  listOf,
  positiveInteger,
  positiveIntegers,
  positiveNumber,
} from '../../../../test/support/measuring/option-parsers.js';
import { LOAD_NAMES, measureBuilds, type BuildsOptions } from './measure-builds.js';

type ClusterOptions = { readonly store: string; readonly nodes: number; readonly secure?: boolean };

export function buildsCommand(): Command {
  return new Command('builds')
    .description('Runs the same load against several builds of Latchkey in turns, to tell whether a change pays.')
    .argument('<folders...>', 'checkouts in which `npm run build` has run; the others are compared with the first')
    .option('--only <names>', LOAD_NAMES.join(', '), listOf(LOAD_NAMES), ['put', 'get', 'lock', 'run'])
    .option('--in-flight <counts>', 'comma separated', positiveIntegers, [1, 64, 512])
    .option('--fleet', 'a client of its own for each call in flight')
    .option('--warm-up-ms <count>', 'of each build before each load; default 10,000', positiveInteger)
    .option('--seconds <count>', 'of each turn', positiveNumber, 2)
    .option('--rounds <count>', 'turns of each build', positiveInteger, 10)
    .addOption(new Option('--store <kind>').choices(['postgres', 'embedded']).default('postgres'))
    .option('--nodes <count>', 'of each cluster', positiveInteger, 3)
    .addOption(new Option('--secure', 'also run each build with TLS and tokens').conflicts('fleet'))
    .action((folders: readonly string[], options: BuildsOptions & ClusterOptions) => {
      const open = folders.map((folder) => ({ name: folder, folder, storage: options.store, nodes: options.nodes }));
      const secured = open.map((build) => ({ ...build, name: `${build.name} with TLS and tokens`, secure: true }));
      return measureBuilds(options.secure === true ? [...open, ...secured] : open, options);
    });
}
