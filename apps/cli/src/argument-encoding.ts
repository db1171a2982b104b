import { usageError } from './cli-error.js';

/** Node replaces invalid UTF-8 in arguments with U+FFFD, which would change a key or value silently. */
export function assertUtf8Arguments(argv: readonly string[]): void {
  const at = argv.slice(2).findIndex((word) => word.includes('\ufffd'));
  if (at === -1) return;
  throw usageError(
    `argument ${at + 1} is not valid UTF-8, or contains U+FFFD; convert it, pipe a value to "kv put <key> -", or give a name with --encoded`,
  );
}
