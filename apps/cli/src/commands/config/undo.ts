import type { Command } from 'commander';
import type { ConfigUndoOptions, RecordedChange } from '@latchkey/sdk';
import { withClient } from '../../client/with-client.js';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { globalOptions } from '../arguments/global-options.js';
import { parseRevision } from '../arguments/revision.js';
import { withChangeFlags } from './change-flags.js';
import { parseConfigKey } from './config-path.js';
import { changeText } from './diff-text.js';

export function addUndoCommand(config: Command, output: Output): void {
  withChangeFlags(config.command('undo'))
    .description('Reverts the last change of a key or a namespace. A second undo reverts the first.')
    .argument('<key>', 'a key (payments/limits/max) or a namespace (payments)')
    .option('--revision <revision>', 'revert this change, unless its keys have changed since', parseRevision)
    .option('--dry-run', 'show the changes and write nothing')
    .action(async (path: string, flags: ConfigUndoOptions, command: Command) => {
      const options = globalOptions(command);
      const { namespace, ...scope } = path.includes('/') ? parseConfigKey(path) : { namespace: path };
      const result = await withClient(options, (latchkey) => latchkey.config(namespace).undo({ ...flags, ...scope }));
      if (options.json) return output.json(result);
      output.line(`${flags.dryRun === true ? 'would undo' : 'undid'} ${describe(result.undone)}`);
      output.line(changeText(result, flags.dryRun));
    });
}

function describe({ revision, updatedAtMs, author, comment }: RecordedChange): string {
  const note = (author === '' ? '' : ` by ${author}`) + (comment === '' ? '' : `: ${comment}`);
  return printable(`revision ${revision} of ${new Date(updatedAtMs).toISOString()}${note}`);
}
