import { Option, type Command } from 'commander';
import { SECRET_MASK, warned, type Warned } from '@latchkey/contracts';
import type { ConfigEntry, ConfigSetOptions, ConfigWriteOptions, MaskOptions, RevealOptions } from '@latchkey/sdk';
import { withClient } from '../../client/with-client.js';
import { CliError, keyNotFound } from '../../cli-error.js';
import { EXIT_CODE } from '../../exit-code.js';
import type { Output } from '../../output/output.js';
import { formatTable } from '../../output/table.js';
import { parseConfigKey, parseConfigPrefix } from './config-path.js';
import { addConfigWatchCommand } from './config-watch.js';
import {
  clientOptions,
  consistencyOf,
  consistencyOption,
  type ConsistencyFlag,
} from '../../arguments/consistency-flag.js';
import { globalOptions } from '../../client/global-options.js';
import { parseValue, showValue } from '../../arguments/json-value.js';
import { parseRevision } from '../../arguments/revision.js';
import { SAFEGUARDS_HEADING, withChangeFlags } from '../../arguments/change-flags.js';
import { deliver, planOrRollOut } from './deliver.js';
import { splitDelivery, type DeliveryFlags } from '../../arguments/delivery-flags.js';
import { addFileCommands } from './files.js';
import { groupConfigCommands } from './help-groups.js';
import { addHistoryCommands } from './history.js';
import { addSchemaCommands } from './schema.js';
import { addExecCommand } from './exec.js';
import { layersOption, viewOf, type LayersFlag } from './layers-flag.js';
import { addNamespacesCommand } from './namespaces.js';
import { warningText } from '../../changes/plan-text.js';
import { readSecret, revealOption, secretValue } from './secret-flags.js';
import { addConfigStatusCommand } from './status.js';
import { refuseAlteredNumber } from './typed-value.js';

const KEY_HELP = 'namespace and key: payments/limits/max';

type SetFlags = ConfigSetOptions & DeliveryFlags & { readonly string: boolean };
type ReadFlags = LayersFlag & RevealOptions & ConsistencyFlag;

const readOptions = (flags: ReadFlags): MaskOptions => ({ reveal: flags.reveal, mask: true, ...consistencyOf(flags) });

export function addConfigCommands(program: Command, output: Output): void {
  const config = program
    .command('config')
    .summary('read, change and watch configuration')
    .description('Live configuration: JSON values under <namespace>/<key>, with history and rollback.');
  addGet(config, output);
  addSet(config, output);
  addDelete(config, output);
  addList(config, output);
  addNamespacesCommand(config, output);
  addConfigStatusCommand(config, output);
  addHistoryCommands(config, output);
  addFileCommands(config, output);
  addSchemaCommands(config, output);
  addExecCommand(config, output);
  addConfigWatchCommand(config, output);
  groupConfigCommands(config);
}

function ifRevisionOption(): Option {
  return new Option('--if-revision <revision>', 'only if the key is at this revision (0: only if it does not exist)')
    .argParser(parseRevision)
    .helpGroup(SAFEGUARDS_HEADING);
}

function addGet(config: Command, output: Output): void {
  config
    .command('get')
    .description('Prints a value: a string unquoted, anything else as JSON.')
    .argument('<key>', KEY_HELP)
    .addOption(layersOption())
    .addOption(revealOption())
    .addOption(consistencyOption().conflicts('reveal'))
    .action(async (path: string, flags: ReadFlags, command: Command) => {
      const options = globalOptions(command);
      const { namespace, key } = parseConfigKey(path);
      const entry = await withClient(
        options,
        (latchkey) => viewOf(latchkey, namespace, flags).get(key, readOptions(flags)),
        clientOptions(flags),
      );
      if (entry === null) throw keyNotFound(path);
      if (entry.secret === true && flags.reveal !== true)
        throw new CliError(
          EXIT_CODE.usage,
          `${path} ${entry.value === SECRET_MASK ? 'is' : 'holds'} a secret; --reveal prints its value`,
        );
      if (options.json) output.json(entry);
      else output.line(showValue(entry.value));
    });
}

function addSet(parent: Command, output: Output): void {
  const set = parent
    .command('set')
    .description('Sets a value. Valid JSON (100, true, {"a":1}) is stored as JSON, anything else as a string.')
    .argument('<key>', KEY_HELP)
    .argument('[value]', 'with --secret, omit it or give - to read standard input')
    .option('--secret', 'store the value encrypted; a number stays text')
    .option('--no-secret', 'store plain text where a secret is or was')
    .option('--replace', 'also delete the keys below it, in the same revision')
    .option('--string', 'store the value as text even if it is valid JSON', false)
    .addOption(ifRevisionOption());
  withChangeFlags(set).action(
    async (path: string, argument: string | undefined, { string, ...given }: SetFlags, command: Command) => {
      const options = globalOptions(command);
      const { namespace, key } = parseConfigKey(path);
      const { delivery, flags } = splitDelivery(given);
      const isSecret = flags.secret === true;
      const text =
        isSecret && (argument ?? '-') === '-'
          ? await readSecret()
          : (argument ??
            command.error("error: missing required argument 'value'", { code: 'commander.missingArgument' }));
      const value = isSecret ? secretValue(text, string) : parseValue(text, string, output.note);
      await deliver(options, output, { namespace, delivery }, async (config, planned) => {
        const { secret, replace = false, ifRevision, ...context } = flags;
        if (flags.force !== true) await refuseAlteredNumber(config, key, { text, value, isSecret });
        // The node says whether the value, or a field of it, belongs to a secret or is named like one.
        const describe =
          ({ notes = [] }: Warned) =>
          (note: string): string =>
            `${path} = ${secret === true || notes.some(({ code }) => code === 'SECRET_KEPT' || code === 'PLAIN_COPY') ? SECRET_MASK : showValue(value)} (${note})`;
        if (planned.rollout ?? planned.dryRun) {
          const write = {
            key,
            value,
            replace,
            ...(secret === undefined ? {} : { secret }),
            ...revisionField(ifRevision),
          };
          const written = await planOrRollOut(
            config,
            [write],
            { ...context, ...planned },
            { fields: { key }, text: describe({}) },
          );
          return written.diff === undefined ? { ...written, text: describe(written.result) } : written;
        }
        const made = await config.set(key, value, flags);
        return { result: { key, ...made }, warnings: made.warnings, text: describe(made) };
      });
    },
  );
}

function addDelete(parent: Command, output: Output): void {
  const remove = parent
    .command('delete')
    .description('Deletes a key. Its history is retained.')
    .argument('<key>', KEY_HELP)
    .addOption(ifRevisionOption());
  withChangeFlags(remove).action(async (path: string, given: ConfigWriteOptions & DeliveryFlags, command: Command) => {
    const { namespace, key } = parseConfigKey(path);
    const { delivery, flags } = splitDelivery(given);
    const options = globalOptions(command);
    const text = (note: string): string => `deleted ${path} (${note})`;
    await deliver(options, output, { namespace, delivery }, async (config, planned) => {
      if (planned.rollout ?? planned.dryRun) {
        if ((await config.get(key, { mask: true })) === null) throw keyNotFound(path);
        const { ifRevision, ...context } = flags;
        const write = { key, delete: true, ...revisionField(ifRevision) } as const;
        return planOrRollOut(config, [write], { ...context, ...planned }, { fields: { key }, text });
      }
      const { deleted, revision, warnings = [] } = await config.delete(key, flags);
      if (deleted) return { result: { key, revision, ...warned(warnings) }, warnings, text };
      // It may have aborted a roll-out that was adding the key.
      if (!options.json) for (const warning of warnings) output.note(warningText(warning));
      throw keyNotFound(path);
    });
  });
}

const revisionField = (ifRevision: number | undefined): { readonly ifRevision?: number } =>
  ifRevision === undefined ? {} : { ifRevision };

function addList(config: Command, output: Output): void {
  config
    .command('list')
    .description('Lists the keys and values under a namespace or prefix.')
    .argument('<prefix>', 'namespace with an optional key prefix: payments/limits/')
    .addOption(layersOption())
    .addOption(revealOption())
    .addOption(consistencyOption().conflicts('reveal'))
    .action(async (path: string, flags: ReadFlags, command: Command) => {
      const options = globalOptions(command);
      const { namespace, prefix } = parseConfigPrefix(path);
      const entries = await withClient(
        options,
        (latchkey) => viewOf(latchkey, namespace, flags).getAll(prefix, readOptions(flags)),
        clientOptions(flags),
      );
      if (options.json) return output.json({ entries });
      output.line(entries.length === 0 ? `nothing under ${path}` : entryTable(entries));
    });
}

type ListedEntry = ConfigEntry & { readonly namespace?: string };

function entryTable(entries: readonly ListedEntry[]): string {
  const source = { heading: 'FROM', cell: (entry: ListedEntry): string => entry.namespace ?? '' };
  return formatTable<ListedEntry>(
    [
      { heading: 'KEY', cell: (entry) => entry.key },
      ...(entries[0]?.namespace === undefined ? [] : [source]),
      { heading: 'REVISION', cell: (entry) => String(entry.revision), align: 'right' },
      { heading: 'CHANGED', cell: (entry) => entry.updatedAt.toISOString() },
      { heading: 'VALUE', cell: (entry) => showValue(entry.value) },
    ],
    entries,
  );
}
