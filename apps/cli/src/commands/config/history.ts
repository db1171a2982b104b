import type { Command } from 'commander';
import type { ConfigChangeOptions, ConfigVersion, RevealOptions } from '@latchkey/sdk';
import { keyNotFound, usageError } from '../../cli-error.js';
import { withClient } from '../../client/with-client.js';
import type { Output } from '../../output/output.js';
import { globalOptions } from '../../client/global-options.js';
import { formatTable } from '../../output/table.js';
import { parseConfigKey, parseConfigPrefix } from './config-path.js';
import { showValue } from '../../arguments/json-value.js';
import { parseRevision } from '../../arguments/revision.js';
import { withChangeFlags } from '../../arguments/change-flags.js';
import { addDiffCommand } from './diff.js';
import { deliver } from './deliver.js';
import { splitDelivery, type DeliveryFlags } from '../../arguments/delivery-flags.js';
import { writtenDiff } from '../../changes/diff-text.js';
import { remarkLines } from '../../changes/plan-text.js';
import { addUndoCommand } from './undo.js';
import { warnIfEmpty } from './unknown-names.js';
import { revealOption } from './secret-flags.js';

type RollbackFlags = ConfigChangeOptions & DeliveryFlags & { readonly to: number; readonly prefix?: true };

export function addHistoryCommands(config: Command, output: Output): void {
  addHistory(config, output);
  addDiffCommand(config, output);
  addRollback(config, output);
  addUndoCommand(config, output);
  addPurge(config, output);
  addRetention(config, output);
}

function addHistory(config: Command, output: Output): void {
  config
    .command('history')
    .description('Shows the retained versions of a key, newest first.')
    .argument('<key>', 'namespace and key: payments/limits/max')
    .addOption(revealOption())
    .action(async (path: string, flags: RevealOptions, command: Command) => {
      const options = globalOptions(command);
      const { namespace, key } = parseConfigKey(path);
      const versions = await withClient(options, (latchkey) => latchkey.config(namespace).history(key, flags));
      if (versions.length === 0) throw keyNotFound(path);
      if (options.json) output.json({ key, versions });
      else output.line(historyTable(versions));
      for (const problem of new Set(versions.flatMap(({ revealError }) => revealError ?? [])))
        output.note(`warning: ${problem}`);
    });
}

function historyTable(versions: readonly ConfigVersion[]): string {
  // Only when there is something to show: scripts take the third column for the value.
  const notes = (['author', 'comment'] as const)
    .filter((field) => versions.some((version) => version[field] !== undefined))
    .map((field) => ({
      heading: field.toUpperCase(),
      cell: (version: ConfigVersion): string => version[field] ?? '-',
    }));
  return formatTable<ConfigVersion>(
    [
      { heading: 'REVISION', cell: (version) => String(version.revision), align: 'right' },
      { heading: 'CHANGED', cell: (version) => version.updatedAt?.toISOString() ?? '-' },
      { heading: 'VALUE', cell: (version) => (version.deleted ? '(deleted)' : showValue(version.value)) },
      ...notes,
    ],
    versions.toReversed(),
  );
}

function addRollback(parent: Command, output: Output): void {
  const rollback = parent
    .command('rollback')
    .description('Restores a key or a whole namespace to an earlier revision, as one new revision.')
    .argument('<key>', 'a key (payments/limits/max), a namespace (payments), or with --prefix a section')
    .requiredOption('--to <revision>', 'a revision from "config history"', parseRevision)
    .option('--prefix', 'restore every key that starts with <key>')
    .option('--partial', 'restore it although the rest of a commit, or a changed key below it, stays');
  withChangeFlags(rollback).action(
    async (path: string, { to, prefix: isPrefix, ...given }: RollbackFlags, command: Command) => {
      const options = globalOptions(command);
      // `payments/$KEY` with an empty variable must not restore the whole namespace.
      const { namespace, ...scope } =
        isPrefix === true || !path.includes('/') ? parseConfigPrefix(path) : parseConfigKey(path);
      const { delivery, flags } = splitDelivery(given);
      await deliver(options, output, { namespace, delivery }, async (config, planned) => {
        const target = { ...flags, ...planned, toRevision: to };
        if (!('key' in scope) || planned.dryRun === true)
          return writtenDiff(await config.rollbackAll({ ...target, ...scope }));
        const result = { key: scope.key, ...(await config.rollback(scope.key, target)) };
        const isPending = delivery.type === 'rollout' && delivery.isDetached;
        const text = (note: string): string =>
          isPending
            ? `${path} goes back to revision ${to} (${note})`
            : `${path} is as it was at revision ${to} (now ${note})`;
        return { result, warnings: result.warnings, text };
      });
    },
  );
}

const PURGE_REMAINS =
  'purged value stays readable by its revision until "latchkey compact", and may remain in stores and backups after that. If it was a secret in plain text, revoke it';

function addPurge(config: Command, output: Output): void {
  config
    .command('purge')
    .description(`Drops the past versions of a key or a namespace. Current values stay. A ${PURGE_REMAINS}.`)
    .argument('<key>', 'a key (payments/limits/max) or a namespace (payments)')
    .action(async (path: string, _flags: unknown, command: Command) => {
      const options = globalOptions(command);
      const { namespace, key } = path.includes('/') ? parseConfigKey(path) : { namespace: path, key: undefined };
      const result = await withClient(options, (latchkey) =>
        key === undefined ? latchkey.config(namespace).purgeHistory() : latchkey.config(namespace).purgeHistory(key),
      );
      if (options.json) return output.json(result);
      output.line(`versions of ${path} purged: ${result.purged}`);
      for (const line of remarkLines([], result.notes)) output.note(line);
      if (result.purged > 0) output.note(`note: a ${PURGE_REMAINS}`);
    });
}

function addRetention(config: Command, output: Output): void {
  config
    .command('retention')
    .description('Sets how many versions of each key a namespace keeps (100 by default).')
    .argument('<namespace>')
    .argument('<versions>')
    .action(async (namespace: string, count: string, _flags: unknown, command: Command) => {
      const options = globalOptions(command);
      if (!/^\d+$/.test(count)) throw usageError(`"${count}" is not a number of versions`);
      const result = await withClient(options, async (latchkey) => {
        const cut = await latchkey.config(namespace).setRetention({ versions: Number(count) });
        await warnIfEmpty(latchkey, namespace, '', output);
        return cut;
      });
      if (options.json) output.json(result);
      else output.line(`${namespace} keeps ${count} versions of each key; purged: ${result.purged}`);
    });
}
