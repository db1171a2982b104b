import type { Command } from 'commander';
import type { ListedInstance } from '@latchkey/contracts';
import { listInstances } from '../../client/list-instances.js';
import type { Output } from '../../output/output.js';
import { formatTable, type Column } from '../../output/table.js';
import { globalOptions } from '../../client/global-options.js';

const labelsOf = ({ labels }: ListedInstance): string =>
  Object.entries(labels)
    .map(([name, value]) => `${name}=${value}`)
    .join(',');

const COLUMNS: readonly Column<ListedInstance>[] = [
  { heading: 'NAME', cell: ({ name }) => name },
  { heading: 'HOST', cell: ({ host }) => host },
  { heading: 'PID', cell: ({ pid }) => String(pid), align: 'right' },
  { heading: 'SDK', cell: ({ version }) => version },
  { heading: 'LEASE', cell: ({ lease }) => lease },
  { heading: 'LABELS', cell: (instance) => labelsOf(instance) || '-' },
];

export function addInstancesCommand(program: Command, output: Output): void {
  program
    .command('instances')
    .argument('[name]', 'only the instances with this name')
    .summary('list the connected SDK clients')
    .description('Lists the SDK clients that have a session: those of your identity, or all for an administrator.')
    .action(async (name: string | undefined, _flags: unknown, command: Command) => {
      const options = globalOptions(command);
      const instances = (await listInstances(options)).filter((each) => name === undefined || each.name === name);
      instances.sort((a, b) => a.name.localeCompare(b.name) || a.host.localeCompare(b.host) || a.pid - b.pid);
      if (options.json) return output.json({ instances });
      output.line(instances.length === 0 ? 'no instances' : formatTable(COLUMNS, instances));
    });
}
