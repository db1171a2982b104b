import type { AuditEntry, AuditResult } from '@latchkey/contracts';
import type { Command } from 'commander';
import type { Output } from '../../output/output.js';
import { formatTable } from '../../output/table.js';
import { advise, adviseIfOff, requestAndPrint, timeText } from './auth-request.js';

export function addAuditCommand(program: Command, output: Output): void {
  program
    .command('audit')
    .summary('show who changed what')
    .description('Shows the audit log, newest first. Requires the admin permission.')
    .option('--identity <name>', 'only entries of this identity')
    .option('--namespace <name>', 'only entries about the settings of this namespace')
    .option('--action <prefix>', 'only actions that start with this, such as token or config')
    .option('--limit <count>', 'entries to show (default: 100, at most 1000)')
    .option('--before <id>', 'only entries older than this one')
    .action(async (flags: Record<string, string>, command: Command) => {
      const path = `/v1/audit?${new URLSearchParams(flags).toString()}`;
      const { entries, more } = await requestAndPrint(command, output, { method: 'GET', path }, auditTable);
      if (more) advise(command, output, `For older entries, add --before ${entries.at(-1)?.id}`);
      await adviseIfOff(command, output, 'only changes of tokens, roles and certificate subjects are recorded');
    });
}

function auditTable({ entries }: AuditResult): string {
  return formatTable<AuditEntry>(
    [
      { heading: 'ID', cell: ({ id }) => String(id), align: 'right' },
      { heading: 'TIME', cell: ({ atMs }) => timeText(atMs) },
      { heading: 'IDENTITY', cell: ({ identity }) => identity || '-' },
      { heading: 'ACTION', cell: ({ action }) => action },
      { heading: 'TARGET', cell: ({ target }) => target },
      { heading: 'DETAIL', cell: ({ detail }) => detail },
    ],
    entries,
  );
}
