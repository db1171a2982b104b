import type { Command } from 'commander';
import { usageError } from './cli-error.js';

/** Node replaces invalid UTF-8 in arguments with U+FFFD, which would change a key or value silently. */
export function assertUtf8Arguments(argv: readonly string[]): void {
  const at = argv.slice(2).findIndex((word) => word.includes('\ufffd'));
  if (at === -1) return;
  throw usageError(
    `argument ${at + 1} is not valid UTF-8, or contains U+FFFD; convert it, pipe a value to "kv put <key> -", or give a name with --encoded`,
  );
}

/** `$(cat file)` keeps the byte order mark and the CR of a file from Windows. They are invisible in a name or behind a mask. */
export function assertCleanOperands(command: Command): void {
  const childIndex = command.registeredArguments.findIndex((each) => each.variadic && each.name() === 'command');
  const at = command.args.findIndex((word) => /^\ufeff|^[^\n]*\r(?:\n\r)*$/.test(word));
  if (at === -1 || (childIndex !== -1 && at >= childIndex)) return;
  const name = (command.registeredArguments[at] ?? command.registeredArguments.at(-1))?.name();
  throw usageError(
    `<${name}> begins with a byte order mark or ends with a carriage return; save the script or file that it comes from as UTF-8 with LF line ends, or use --encoded if you mean it`,
  );
}
