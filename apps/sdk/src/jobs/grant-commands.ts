import { shellWord, type JobKind } from '@latchkey/contracts';
import type { LatchkeyError } from '../errors/latchkey-error.js';

/** In the words of `latchkey role grant <role> <kind> <name>`. */
export type NeededGrant = {
  readonly kind: JobKind | 'lock election' | 'read config' | 'reveal config';
  readonly name: string;
};

/** A refusal names the identity, but not its roles. */
const ADVICE = '.\nAsk an administrator to run this, with the name of the role if it differs from the identity:';

export const withoutGrantCommands = (message: string): string => message.split(ADVICE)[0] ?? message;

/** Ends the message of a refusal with the commands that give these grants. */
export function addGrantCommands(error: LatchkeyError, grants: readonly NeededGrant[]): void {
  const { identity } = error.details;
  if (grants.length === 0 || typeof identity !== 'string') return;
  const commands = new Set(grants.map((grant) => grantCommand(identity, grant)));
  const { message, stack = '' } = error;
  error.message = [message + ADVICE, ...commands].join('\n  ');
  // The stack has a copy of the message, and is what Node prints.
  error.stack = stack.replace(message, () => error.message);
}

function grantCommand(role: string, { kind, name }: NeededGrant): string {
  // Only a pattern covers a name that is empty or contains an asterisk.
  const pattern = name.replace(/^$|\*.*/s, '*');
  const endOfOptions = role.startsWith('-') || name.startsWith('-') ? '-- ' : '';
  return `latchkey role grant ${endOfOptions}${shellWord(role)} ${kind} ${shellWord(pattern)}`;
}
