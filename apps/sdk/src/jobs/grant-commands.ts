import { shellWord, type JobKind } from '@latchkey/contracts';
import type { LatchkeyError } from '../errors/latchkey-error.js';

/** A grant, in the terms of `latchkey role grant <role> <kind> <name>`. */
export type NeededGrant = {
  readonly kind: JobKind | 'lock election' | 'lock lock' | 'read config' | 'reveal config';
  readonly name: string;
};

const ADVICE = '.\nAsk an administrator to run this:';
/**
 * The last line of the advice. Node and loggers append text to a message, which must not end up on the line of a
 * command.
 */
const CLOSING = 'Change the name of the role if another one should get the grant.';

const PLAIN_MESSAGES = new WeakMap<Error, string>();

export const withoutGrantCommands = (error: Error): string => PLAIN_MESSAGES.get(error) ?? error.message;

/** Ends the message of a refusal with the commands that give these grants. */
export function addGrantCommands(error: LatchkeyError, grants: readonly NeededGrant[]): void {
  const { identity, roles } = error.details;
  if (grants.length === 0 || typeof identity !== 'string') return;
  const role = Array.isArray(roles) && !roles.includes(identity) ? String(roles[0] ?? identity) : identity;
  const commands = new Set(grants.map((grant) => grantCommand(role, grant)));
  const { message, stack = '' } = error;
  PLAIN_MESSAGES.set(error, withoutGrantCommands(error));
  error.message = `${[message + ADVICE, ...commands].join('\n  ')}\n${CLOSING}`;
  // The stack has a copy of the message, and is what Node prints.
  error.stack = stack.replace(message, () => error.message);
}

function grantCommand(role: string, { kind, name }: NeededGrant): string {
  // Only a pattern covers a name that is empty or contains an asterisk.
  const pattern = (kind === 'once' ? withoutVersion(name) : name).replace(/^$|\*.*/s, '*');
  const endOfOptions = role.startsWith('-') || name.startsWith('-') ? '-- ' : '';
  return `latchkey role grant ${endOfOptions}${shellWord(role)} ${kind} ${shellWord(pattern)}`;
}

/**
 * Removes the version from a name, because the next release will use another: `migrate/v42/users` gives `migrate`, and
 * `seed-v3` gives `seed-*`.
 */
function withoutVersion(name: string): string {
  if (!name.includes('/')) return name.replace(/(?<=.[-_:.@ ])v?\d.*/s, '*');
  return name.replace(/(?<=.)\/(?:[^/]*\d.*|[^/]*)$/s, '');
}
