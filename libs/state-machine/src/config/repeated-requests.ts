import { isChangeCommand, type Command } from '../commands.js';
import type { Outcome } from '../outcomes.js';

/**
 * Whether the outcome is a refusal that must not be cached. After such a refusal, the node prepares the command again
 * and proposes it with the same sequence number or idempotency key.
 */
export const isProvisional = (outcome: Outcome): boolean =>
  outcome.type === 'refused' && (outcome.code === 'SCHEMA_CHANGED' || outcome.code === 'BASIS_CHANGED');

/** Strips the fields that a node derived from its state, so that all attempts of one request compare equal. */
export function asRequested(command: Command): Command {
  if (command.type === 'schemaChecked') return asRequested(command.command);
  if (command.type === 'configSchema') return { ...command, candidateRevision: 0 };
  if (isChangeCommand(command) && command.requestHash !== '') return { ...command, writes: [], basis: null };
  return command;
}
