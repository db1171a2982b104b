import type { Command } from 'commander';
import type { ReaderStatus } from '@latchkey/sdk';
import { withClient } from '../../client/with-client.js';
import type { Output } from '../../output/output.js';
import { formatTable, type Column } from '../../output/table.js';
import { globalOptions } from '../../client/global-options.js';
import { reasonLines } from '../../changes/reason-lines.js';

const COLUMNS: readonly Column<ReaderStatus>[] = [
  { heading: 'NAME', cell: ({ name }) => name || '-' },
  { heading: 'HOST', cell: ({ host }) => host || '-' },
  { heading: 'PID', cell: ({ pid }) => String(pid), align: 'right' },
  { heading: 'PATH', cell: ({ path }) => path || '(all)' },
  { heading: 'STATE', cell: ({ state }) => state },
  { heading: 'REVISION', cell: ({ revision, writeRevision = revision }) => String(writeRevision), align: 'right' },
];

export function addConfigStatusCommand(config: Command, output: Output): void {
  config
    .command('status')
    .description('Shows which running instances use the present settings, and why others rejected them.')
    .argument('<namespace>')
    .action(async (namespace: string, _flags: unknown, command: Command) => {
      const options = globalOptions(command);
      const status = await withClient(options, (latchkey) => latchkey.config(namespace).status());
      if (options.json) return output.json(status);
      if (status.instances.length === 0) return output.line(`no running instance reads ${namespace} with live()`);
      output.line([formatTable(COLUMNS, status.instances), ...reasonLines(status.instances)].join('\n\n'));
    });
}
