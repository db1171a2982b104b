import { isChangeCommand, type Command } from '../commands.js';
import type { Outcome } from '../outcomes.js';

/** The node prepares such a command again and proposes it under the same identity, so the refusal must not be remembered. */
export const isProvisional = (outcome: Outcome): boolean =>
  outcome.type === 'refused' && (outcome.code === 'SCHEMA_CHANGED' || outcome.code === 'BASIS_CHANGED');

/** The command without what a node derived from its state: equal for every attempt of one request. */
export function asRequested(command: Command): Command {
  if (command.type === 'schemaChecked') return asRequested(command.command);
  if (command.type === 'configSchema') return { ...command, candidateRevision: 0 };
  if (isChangeCommand(command) && command.requestHash !== '') return { ...command, writes: [], basis: null };
  return command;
}
