import { accessSync, constants } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { STORAGE_KINDS } from '../cluster/process-cluster.js';
import { positiveInteger } from '../../support/measuring/option-parsers.js';
import { measureRounds, type MeasureRoundsOptions } from '../rounds/measure-rounds.js';
import { withSetting, type NodeSettings } from './node-settings.js';
import type { ResultSheet } from './result-sheet.js';
import { runMeasurement } from './run-measurement.js';
import { MINUTES_MIN } from './sustained-goals.js';
import { measureSustained, type SustainedOptions } from './sustained.js';

/** As commander names them. */
type Shared = { readonly set: NodeSettings; readonly json?: string };

const SECONDS_PER_MINUTE = 60;

/** What docs/internals/durability.md reports. Each exits with 1 when something was lost, a goal was missed, or it failed. */
export function durabilityCommands(): readonly Command[] {
  return [roundsCommand(), sustainedCommand()];
}

function roundsCommand(): Command {
  const command = measuring('rounds', (options: MeasureRoundsOptions, sheet) => measureRounds(options, sheet));
  return command
    .description('kills nodes and databases under load and looks for acknowledged writes that are lost')
    .option('--rounds <count>', 'how many kills', positiveInteger, 200)
    .addOption(new Option('--storage <kind>', 'of the nodes').choices(STORAGE_KINDS).default('postgres'))
    .option('--seed <number>', 'which kills', positiveInteger, 1)
    .addHelpText('after', '\nShort form: --rounds 6. Data and logs of the nodes are kept when a problem is found.');
}

function sustainedCommand(): Command {
  const command = measuring('sustained', (options: SustainedOptions, sheet) => measureSustained(options, sheet));
  return command
    .description('throughput, database size and memory over time')
    .option('--minutes <count>', `of writing, at least ${MINUTES_MIN}`, minutesNumber, 30)
    .option('--minute-seconds <count>', 'less than 60 for a short form', positiveInteger, SECONDS_PER_MINUTE)
    .addHelpText('after', `\nShort form: --minutes ${MINUTES_MIN} --minute-seconds 5`);
}

/** A command whose options are those of `measure` and the ones that all share. */
function measuring<Options extends { readonly settings: NodeSettings }>(
  name: string,
  measure: (options: Options, sheet: ResultSheet) => Promise<void>,
): Command {
  const set = new Option('--set <name=value>', 'LATCHKEY_… setting of all nodes; again for each')
    .default({}, 'those of the product')
    .argParser(withSetting);
  return new Command(name)
    .option('--json <file>', 'where the result goes', fileToWrite)
    .addOption(set)
    .action(async ({ json, set, ...own }: Shared & Readonly<Record<string, unknown>>) => {
      const options = { ...own, settings: set };
      const isPassed = await runMeasurement({
        command: name,
        options,
        ...(json === undefined ? {} : { json }),
        // Commander has made them by the definition of the command, which it does not know as a type.
        measure: (sheet) => measure(options as unknown as Options, sheet),
      });
      process.exitCode = isPassed ? 0 : 1;
    });
}

/** Better known now than after half an hour. */
function fileToWrite(path: string): string {
  const directory = dirname(resolve(path));
  try {
    accessSync(directory, constants.W_OK);
    return path;
  } catch {
    throw new InvalidArgumentError(`${directory} is no directory that can be written to.`);
  }
}

function minutesNumber(text: string): number {
  const minutes = positiveInteger(text);
  if (minutes < MINUTES_MIN) throw new InvalidArgumentError(`It must be at least ${MINUTES_MIN}.`);
  return minutes;
}
