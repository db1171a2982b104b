import { InvalidArgumentError, type Command } from 'commander';
import type { ConfigChangeOptions } from '@latchkey/sdk';
import { withDeliveryFlags } from './delivery-flags.js';

export const SAFEGUARDS_HEADING = 'Safeguards:';
export const FORCE_HELP = 'write even if an instance rejects it, none would see it, or its text is altered';

/**
 * Adds the flags that every change of settings takes, under their headings. Their values are `ConfigChangeOptions` and
 * `DeliveryFlags`. Add a command's own options first: a later one would be listed under the last heading.
 */
export function withChangeFlags(command: Command): Command {
  command
    .optionsGroup(SAFEGUARDS_HEADING)
    .option('--dry-run', 'show the changes and write nothing; with --if-accepted, ask the instances too')
    .option('--force', FORCE_HELP)
    .option('--strict', 'store nothing if there is a warning')
    .option('--if-lock-held <name:token>', 'only while this lock is held with this fencing token', parseLock);
  return withHistoryFlags(withDeliveryFlags(command));
}

export const withHistoryFlags = (command: Command): Command =>
  command
    .optionsGroup('History:')
    .option('--author <name>', 'who makes the change, kept in the history')
    .option('-m, --comment <text>', 'why, kept in the history');

function parseLock(text: string): NonNullable<ConfigChangeOptions['ifLockHeld']> {
  const [, name, token] = /^(.+):(\d{1,16})$/s.exec(text) ?? [];
  if (name === undefined)
    throw new InvalidArgumentError('expected <name>:<token>, such as deploy:$LATCHKEY_FENCING_TOKEN');
  return { name, fencingToken: Number(token) };
}
