import type { Command } from 'commander';
import type { ConfigUndoOptions, RecordedChange } from '@latchkey/sdk';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { globalOptions } from '../arguments/global-options.js';
import { parseRevision } from '../arguments/revision.js';
import { withChangeFlags } from './change-flags.js';
import { parseConfigKey } from './config-path.js';
import { deliver } from './deliver.js';
import { splitDelivery, type DeliveryFlags } from './delivery-flags.js';
import { writtenDiff } from './diff-text.js';

export function addUndoCommand(parent: Command, output: Output): void {
  const undo = parent
    .command('undo')
    .description('Reverts the last change of a key or a namespace. A second undo reverts the first.')
    .argument('<key>', 'a key (payments/limits/max) or a namespace (payments)')
    .option('--revision <revision>', 'revert this change, unless its keys have changed since', parseRevision);
  withChangeFlags(undo).action(
    async (path: string, given: Omit<ConfigUndoOptions, keyof DeliveryFlags> & DeliveryFlags, command: Command) => {
      const options = globalOptions(command);
      const { namespace, ...scope } = path.includes('/') ? parseConfigKey(path) : { namespace: path };
      const { delivery, flags } = splitDelivery(given);
      await deliver(options, output, { namespace, delivery }, async (config, planned) => {
        const result = await config.undo({ ...flags, ...scope, ...planned });
        const written = writtenDiff(result);
        return { ...written, text: (note) => `undo of ${describe(result.undone)}\n${written.text(note)}` };
      });
    },
  );
}

function describe({ revision, updatedAtMs, author, comment }: RecordedChange): string {
  const note = (author === '' ? '' : ` by ${author}`) + (comment === '' ? '' : `: ${comment}`);
  return printable(`revision ${revision} of ${new Date(updatedAtMs).toISOString()}${note}`);
}
