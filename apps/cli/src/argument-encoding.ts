import { isUtf8 } from 'node:buffer';
import { existsSync, readFileSync } from 'node:fs';
import { usageError } from './cli-error.js';

const RAW_ARGUMENTS = '/proc/self/cmdline';

/** Node replaces invalid UTF-8 in arguments with U+FFFD, which would change a key or value silently. Only Linux can tell. */
export function assertUtf8Arguments(argv: readonly string[]): void {
  const at = argv.slice(2).findIndex((word) => word.includes('\ufffd'));
  if (at === -1 || !existsSync(RAW_ARGUMENTS) || isUtf8(readFileSync(RAW_ARGUMENTS))) return;
  throw usageError(`argument ${at + 1} is not valid UTF-8; convert it, or pipe a binary value to "kv put <key> -"`);
}
