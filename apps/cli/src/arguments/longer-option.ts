import type { Command } from 'commander';

/**
 * Corrects Commander's error for an unknown option that is the first word of a known one. Commander suggests by edit
 * distance, which leads from `--wait` to `--weight` instead of `--wait-timeout`.
 */
export function suggestLongerOption(error: string, command: Command): string {
  const [start, typed] = /^error: unknown option '(--[\w-]+)[^\n]*/.exec(error) ?? [];
  const longer = command.options.flatMap(({ long }) => (long?.startsWith(`${typed}-`) === true ? long : []));
  return longer.length === 0 ? error : `${start}\n(Did you mean ${longer.join(' or ')}?)\n`;
}
