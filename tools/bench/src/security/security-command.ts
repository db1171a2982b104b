import { Command } from 'commander';
import { measureBuilds } from '../builds/measure-builds.js';
import { builtFile } from '../../../../test/support/launcher/built-file.js';
import { listOf, positiveInteger, positiveNumber } from '../option-parsers.js';
import { measureFairness, type FairnessOptions } from './measure-fairness.js';

const PARTS = ['throughput', 'fairness'] as const;
const WARM_UP_MS = 5_000;

type SecurityOptions = FairnessOptions & { readonly only: readonly (typeof PARTS)[number][] };

export function securityCommand(): Command {
  return new Command('security')
    .description(
      'Measures the cost of TLS and tokens, and how an identity over its rate limit affects another; under 3 minutes.',
    )
    .option('--only <names>', PARTS.join(', '), listOf(PARTS), PARTS)
    .option('--storage <kind>', 'as for `latchkey up`', 'postgres')
    .option('--seconds <count>', 'of each turn', positiveNumber, 1)
    .option('--rounds <count>', 'turns of each case', positiveInteger, 8)
    .option('--rate <count>', 'limit of requests per second in the fairness part', positiveInteger, 500)
    .action(async (options: SecurityOptions) => {
      if (options.only.includes('throughput')) await measureThroughput(options);
      if (options.only.includes('fairness')) await measureFairness(options);
    });
}

async function measureThroughput({ storage, seconds, rounds }: SecurityOptions): Promise<void> {
  const build = { folder: builtFile('..'), storage };
  await measureBuilds(
    [
      { ...build, name: 'open' },
      { ...build, name: 'TLS and tokens (target: × 0.75 or more)', secure: true },
    ],
    { only: ['put', 'lock'], inFlight: [64], seconds, rounds, warmUpMs: WARM_UP_MS },
  );
  console.log();
}
