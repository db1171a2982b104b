import { Option, type Command } from 'commander';
import type { ConfigUndoOptions, RecordedChange } from '@latchkey/sdk';
import { undoAll } from '@latchkey/sdk-core';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { globalOptions } from '../../client/global-options.js';
import { parseRevision } from '../../arguments/revision.js';
import { withChangeFlags } from '../../arguments/change-flags.js';
import { parseConfigKey } from './config-path.js';
import { deliver } from './deliver.js';
import { splitDelivery, type DeliveryFlags } from '../../arguments/delivery-flags.js';
import { writtenDiff } from '../../changes/diff-text.js';

type Flags = Omit<ConfigUndoOptions, keyof DeliveryFlags> & DeliveryFlags & { readonly all?: true };

export function addUndoCommand(parent: Command, output: Output): void {
  const undo = parent
    .command('undo')
    .description('Reverts the last change of a key or a namespace. To revert an undo, give its --revision.')
    .argument('<key>', 'a key (payments/limits/max) or a namespace (payments)')
    .option('--revision <revision>', 'revert this change, unless its keys have changed since', parseRevision)
    .option('--partial', 'revert it although the rest of its commit stays')
    .addOption(
      new Option('--all', 'revert it in all namespaces and steps of its sync, or finish an undo').conflicts([
        'partial',
        'ifAccepted',
        'rollout',
        'strict',
      ]),
    );
  withChangeFlags(undo).action(async (path: string, { all, ...given }: Flags, command: Command) => {
    const options = globalOptions(command);
    const { namespace, ...scope } = path.includes('/') ? parseConfigKey(path) : { namespace: path };
    const { delivery, flags } = splitDelivery(given);
    await deliver(
      options,
      output,
      { namespace, delivery, canPlan: all !== true },
      async (config, planned, latchkey) => {
        const request = { ...flags, ...scope, ...planned };
        const result = await (all ? undoAll(latchkey, { ...request, namespace }) : config.undo(request));
        const written = writtenDiff(result);
        const joint = all && {
          namespaces: [...new Set(result.changes.map(({ key }) => parseConfigKey(key).namespace))],
        };
        return { ...written, ...joint, text: (note) => `undo of ${describe(result.undone)}\n${written.text(note)}` };
      },
    );
  });
}

function describe({ revision, updatedAtMs, author, comment }: RecordedChange): string {
  const note = (author === '' ? '' : ` by ${author}`) + (comment === '' ? '' : `: ${comment}`);
  return printable(`revision ${revision} of ${new Date(updatedAtMs).toISOString()}${note}`);
}
