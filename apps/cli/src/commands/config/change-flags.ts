import { InvalidArgumentError, type Command } from 'commander';
import type { ConfigChangeOptions } from '@latchkey/sdk';
import { withDeliveryFlags } from './delivery-flags.js';

/** Adds the flags that every change of settings takes. Their values are `ConfigChangeOptions` and `DeliveryFlags`. */
export const withChangeFlags = (command: Command): Command =>
  withDeliveryFlags(
    command
      .option('--author <name>', 'who makes the change, kept in the history')
      .option('-m, --comment <text>', 'why, kept in the history')
      .option('--if-lock-held <name:token>', 'only while this lock is held with this fencing token', parseLock)
      .option('--strict', 'store nothing if there is a warning')
      .option('--dry-run', 'show the changes and write nothing; with --check, ask the instances too'),
  );

function parseLock(text: string): NonNullable<ConfigChangeOptions['ifLockHeld']> {
  const [, name, token] = /^(.+):(\d{1,16})$/s.exec(text) ?? [];
  if (name === undefined)
    throw new InvalidArgumentError('expected <name>:<token>, such as deploy:$LATCHKEY_FENCING_TOKEN');
  return { name, fencingToken: Number(token) };
}
