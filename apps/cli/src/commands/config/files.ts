import { InvalidArgumentError, Option, type Command } from 'commander';
import { CONFIG_FILE_FORMATS, ENV_NAMES } from '@latchkey/contracts';
import type { ConfigChangeOptions, ConfigFileFormat, ConfigImportOptions, ConfigWrite, EnvNames } from '@latchkey/sdk';
import { usageError } from '../../cli-error.js';
import { withClient } from '../../client/with-client.js';
import type { Output } from '../../output/output.js';
import { globalOptions } from '../arguments/global-options.js';
import { withChangeFlags } from './change-flags.js';
import { parseConfigPrefix } from './config-path.js';
import { deliver } from './deliver.js';
import { splitDelivery, type DeliveryFlags } from './delivery-flags.js';
import { writtenDiff } from './diff-text.js';
import { readInput, readJsonInput } from '../arguments/input-file.js';
import { revealOption } from './secret-flags.js';

export function addFileCommands(config: Command, output: Output): void {
  addImport(config, output);
  addExport(config, output);
  addApply(config, output);
}

function addImport(parent: Command, output: Output): void {
  withChangeFlags(parent.command('import'))
    .description('Imports a file as one atomic change. Nested maps become a/b/c keys.')
    .argument('<namespace>', 'with a key prefix (payments/limits/), the file may have only keys under it')
    .argument('<file>', 'a path, or - for standard input')
    .addOption(new Option('--format <format>', 'default: by the file name').choices(CONFIG_FILE_FORMATS))
    .option('--documents <numbers>', 'the YAML documents to merge, such as 1,3', parseDocuments)
    .option('--depth <n>', 'keep a map as one setting once its key has n segments', parseDepth)
    .option('--secret', 'store every setting of the file encrypted')
    .option('--prune', 'delete the settings that the file lacks')
    .option('--dry-run', 'show the changes and write nothing')
    .action(
      async (
        path: string,
        fileName: string,
        given: Omit<ConfigImportOptions, 'rollout'> & DeliveryFlags,
        command: Command,
      ) => {
        const options = globalOptions(command);
        const { namespace, ...scope } = parseFileScope(path);
        const { delivery, flags } = splitDelivery(given);
        const content = await readInput(fileName);
        await deliver(options, output, { namespace, delivery }, async (config, planned) => {
          const result = await config.import(content, { ...flags, ...scope, ...planned, fileName });
          if (!options.json) for (const warning of result.warnings) output.note(`warning: ${warning}`);
          return writtenDiff(result, flags.dryRun);
        });
      },
    );
}

function addExport(config: Command, output: Output): void {
  config
    .command('export')
    .description('Writes a namespace to standard output.')
    .argument('<namespace>', 'with a key prefix (payments/limits/), only the keys under it')
    .addOption(new Option('--format <format>', 'the file format').choices(CONFIG_FILE_FORMATS).default('json'))
    .addOption(
      new Option('--names <names>', 'for env: variable, the default, writes apiKey as APIKEY; stored keeps it').choices(
        ENV_NAMES,
      ),
    )
    .addOption(revealOption())
    .action(
      async (
        path: string,
        flags: { readonly format: ConfigFileFormat; readonly names?: EnvNames; readonly reveal?: true },
        command: Command,
      ) => {
        const { namespace, ...scope } = parseFileScope(path);
        const text = await withClient(globalOptions(command), (latchkey) =>
          latchkey.config(namespace).export({ ...flags, ...scope }),
        );
        output.line(text.replace(/\n$/, ''));
      },
    );
}

function addApply(parent: Command, output: Output): void {
  withChangeFlags(parent.command('apply'))
    .description('Sets and deletes many keys under one revision, or none if a condition fails.')
    .argument('<namespace>')
    .argument(
      '<file>',
      'a JSON list of {key, value, secret?, ifRevision?} and {key, delete: true, ifRevision?}; - for standard input',
    )
    .action(async (namespace: string, path: string, given: ConfigChangeOptions & DeliveryFlags, command: Command) => {
      const { delivery, flags } = splitDelivery(given);
      const options = globalOptions(command);
      const writes = await readJsonInput(path, output);
      if (!Array.isArray(writes) || writes.some((write) => typeof write !== 'object' || write === null))
        throw usageError(`${path}: expected a list such as [{"key": "limits/max", "value": 100}]`);
      // The SDK and the node check each write.
      const list = writes as ConfigWrite[];
      await deliver(options, output, { namespace, delivery }, async (config, { rollout: plan }) => {
        const result =
          plan === undefined
            ? await config.apply(list, flags)
            : { revision: 0, changed: list.length, rollout: await config.rollout(list, { ...flags, ...plan }) };
        return { result, isUnchanged: result.changed === 0, text: (note) => `${result.changed} changed (${note})` };
      });
    });
}

/** `payments/$PREFIX` with an empty variable must not prune the whole namespace. Nodes of 0.2 take no prefix. */
function parseFileScope(path: string): { readonly namespace: string; readonly prefix?: string } {
  const { namespace, prefix } = parseConfigPrefix(path);
  if (prefix !== '') return { namespace, prefix };
  if (path !== namespace) throw usageError(`"${path}" has no key prefix; for the whole namespace, omit the slash`);
  return { namespace };
}

function parseDepth(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('expected a number of key segments, 1 or more');
  return Number(text);
}

function parseDocuments(text: string): number[] {
  if (!/^\d+(, ?\d+)*$/.test(text)) throw new InvalidArgumentError('expected document numbers such as 1 or 1,3');
  return text.split(',').map(Number);
}
