import type { Command } from 'commander';

const GROUPS: Readonly<Record<string, readonly string[]>> = {
  'Read:': ['get', 'list', 'namespaces', 'watch', 'exec', 'status'],
  'Change:': ['set', 'delete', 'apply', 'schema'],
  'History:': ['history', 'diff', 'rollback', 'undo', 'purge', 'retention'],
  'Files:': ['sync', 'plan', 'import', 'export'],
};

/** Sorts the subcommands of `config` under headings in its help. */
export function groupConfigCommands(config: Command): void {
  for (const [heading, names] of Object.entries(GROUPS))
    for (const command of config.commands) if (names.includes(command.name())) command.helpGroup(heading);
  config.commandsGroup('Help:').helpCommand(true);
}
