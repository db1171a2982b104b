import { InvalidArgumentError, Option, type Command } from 'commander';
import { CONFIG_FILE_FORMATS, ENV_NAMES } from '@latchkey/contracts';
import type { ConfigChangeOptions, ConfigFileFormat, ConfigImportOptions, ConfigWrite, EnvNames } from '@latchkey/sdk';
import { messageOf, usageError } from '../../cli-error.js';
import { withClient } from '../../client/with-client.js';
import type { Output } from '../../output/output.js';
import { globalOptions, type GlobalOptions } from '../../client/global-options.js';
import { withChangeFlags } from '../../arguments/change-flags.js';
import { parseConfigPrefix } from './config-path.js';
import { deliver, planOrRollOut } from './deliver.js';
import {
  instanceTimeoutOption,
  parseStages,
  splitDelivery,
  type DeliveryFlags,
} from '../../arguments/delivery-flags.js';
import { writtenDiff } from '../../changes/diff-text.js';
import { readInput, readJsonInput } from '../../arguments/input-file.js';
import { failureMarkdown } from '../../changes/plan-text.js';
import { revealOption } from './secret-flags.js';
import type { PlanFormat } from '../../changes/show-plan.js';
import { addSync, planOfFolder, withFolderFlags, type FolderFlags } from './sync.js';

type ImportFlags = Omit<ConfigImportOptions, keyof DeliveryFlags> & DeliveryFlags;
type Import = {
  readonly path: string;
  readonly fileName: string;
  readonly flags: ImportFlags;
  readonly format?: Omit<PlanFormat, 'json'>;
};

export function addFileCommands(config: Command, output: Output): void {
  addSync(config, output);
  addPlan(config, output);
  addImport(config, output);
  addExport(config, output);
  addApply(config, output);
}

const NAMESPACE_HELP = 'with a key prefix (payments/limits/), the file may have only keys under it';
const FILE_HELP = 'a path, or - for standard input';
const FOLDER_FLAGS = [
  'overwrite',
  'allowEmpty',
  'allowSteps',
  'source',
  'takeOver',
  'rollout',
  'allLayers',
  'undoneDeletions',
];
const FILE_FLAGS = ['format', 'documents', 'depth', 'secret', 'prune', 'strict'];

const withFileFlags = (command: Command): Command =>
  command
    .addOption(new Option('--format <format>', 'default: by the file name').choices(CONFIG_FILE_FORMATS))
    .option('--documents <numbers>', 'the YAML documents to merge, such as 1,3', parseDocuments)
    .option('--depth <n>', 'keep a map as one setting once its key has n segments', parseDepth)
    .option('--secret', 'store every setting of the file encrypted; only then may it change or prune a secret')
    .option('--prune', 'delete the settings that the file lacks');

function addImport(parent: Command, output: Output): void {
  withChangeFlags(withFileFlags(parent.command('import')))
    .argument('<namespace>', NAMESPACE_HELP)
    .argument('<file>', FILE_HELP)
    .description('Imports a file as one atomic change. Nested maps become a/b/c keys.')
    .action((path: string, fileName: string, flags: ImportFlags, command: Command) =>
      importFile({ path, fileName, flags }, globalOptions(command), output),
    );
}

type PlanFlags = ImportFlags & FolderFlags & Omit<PlanFormat, 'json'>;

function addPlan(parent: Command, output: Output): void {
  const plan = parent
    .command('plan')
    .description('Asks the running instances what syncing a folder, or importing a file, would do. Stores nothing.')
    .usage('[options] <folder>\n       latchkey config plan [options] <namespace> <file>')
    .argument('<namespace>', `or, alone, a folder as for "config sync"; ${NAMESPACE_HELP}`)
    .argument('[file]', FILE_HELP)
    .option('--exit-code', 'exit with 12 if the stored settings differ from the files')
    .option('--force', 'plan a forced write')
    .option('--markdown', 'print a comment for a pull request')
    .addOption(instanceTimeoutOption());
  withFolderFlags(plan.optionsGroup('For a folder:'))
    .option('--rollout <stages>', 'also check each step of a sync with these stages', parseStages)
    .option('--all-layers', 'with --exit-code, also count a hand edit that overrides a layer across folders')
    .option('--undone-deletions', 'with --exit-code, also count a key that is back after a sync deleted it');
  withFileFlags(plan.optionsGroup('For one file:'))
    .option('--strict', 'exit with 10 if there is a warning')
    .action(async (path: string, fileName: string | undefined, given: PlanFlags, command: Command) => {
      const { markdown = false, exitCode = false, ...rest } = given;
      const options = globalOptions(command);
      if (markdown && options.json) throw usageError('--markdown cannot be combined with --json');
      const misplaced = (fileName === undefined ? FILE_FLAGS : FOLDER_FLAGS).find((name) => name in rest);
      if (misplaced !== undefined) {
        const flag = command.options.find((option) => option.attributeName() === misplaced)?.long;
        throw usageError(`${flag} needs ${fileName === undefined ? 'a namespace and a file' : 'a folder'}`);
      }
      const format = { markdown, exitCode };
      await (
        fileName === undefined
          ? planOfFolder({ path, flags: rest, format: { ...format, json: options.json } }, options, output)
          : importFile({ path, fileName, flags: { ...rest, dryRun: true, ifAccepted: true }, format }, options, output)
      ).catch((error: unknown) => {
        if (markdown) output.line(failureMarkdown(path, messageOf(error)));
        throw error;
      });
    });
}

async function importFile(
  { path, fileName, flags: given, ...target }: Import,
  options: GlobalOptions,
  output: Output,
): Promise<void> {
  const { namespace, ...scope } = parseFileScope(path);
  const { delivery, flags } = splitDelivery(given);
  const content = await readInput(fileName);
  await deliver(options, output, { ...target, namespace, delivery }, async (config, planned) => {
    const result = await config.import(content, { ...flags, ...scope, ...planned, fileName });
    return { ...writtenDiff({ ...result, warnings: result.warningDetails ?? [] }), result, isImport: true };
  });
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
        const text = await withClient(globalOptions(command), async (latchkey) => {
          const client = latchkey.config(namespace);
          const exported = await client.export({ ...flags, ...scope });
          return exported;
        });
        // A program would take the placeholder for the secret.
        const [, secret] = flags.format === 'env' ? (/^([\w.-]+)='<latchkey:secret>'$/m.exec(text) ?? []) : [];
        if (secret !== undefined)
          throw usageError(`${secret} is a secret; pass --reveal, or use another --format to get a placeholder`);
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
      'a JSON list of {key, value, secret?, replace?, ifRevision?} and {key, delete: true, ifRevision?}; - for standard input',
    )
    .action(async (namespace: string, path: string, given: ConfigChangeOptions & DeliveryFlags, command: Command) => {
      const { delivery, flags } = splitDelivery(given);
      const options = globalOptions(command);
      const writes = await readJsonInput(path, output);
      if (!Array.isArray(writes) || writes.some((write) => typeof write !== 'object' || write === null))
        throw usageError(`${path}: expected a list such as [{"key": "limits/max", "value": 100}]`);
      // The SDK and the node check each write.
      const list = writes as ConfigWrite[];
      await deliver(options, output, { namespace, delivery }, async (config, planned) => {
        const textOf = (changed: number) => (note: string) => `${changed} changed (${note})`;
        if (planned.rollout ?? planned.dryRun)
          return planOrRollOut(
            config,
            list,
            { ...flags, ...planned },
            { fields: { changed: list.length }, text: textOf(list.length) },
          );
        const result = await config.apply(list, flags);
        return { result, warnings: result.warnings, isUnchanged: result.changed === 0, text: textOf(result.changed) };
      });
    });
}

/** `payments/$PREFIX` with an empty variable must not prune the whole namespace. */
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
