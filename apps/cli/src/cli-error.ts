import { messageOf as wholeMessageOf, withEndpoints } from '@latchkey/text';
import { EXIT_CODE, type ExitCode } from './exit-code.js';

/** Ends the command with one line on stderr (`latchkey: <message>`) and the exit code. Never shows a stack. */
export class CliError extends Error {
  override readonly name = 'CliError';

  constructor(
    readonly exitCode: ExitCode,
    message: string,
    /** The `code` in `--json` output, if the exit code does not imply it. */
    readonly code?: string,
    readonly details: Readonly<Record<string, unknown>> = {},
  ) {
    super(message);
  }
}

/** An error for an invalid argument, setting or file. */
export function usageError(message: string): CliError {
  return new CliError(EXIT_CODE.usage, message);
}

export function keyNotFound(key: string): CliError {
  return new CliError(EXIT_CODE.notFoundOrHeld, `key not found: ${key}`, 'KEY_NOT_FOUND');
}

export function failure(message: string): CliError {
  return new CliError(EXIT_CODE.failure, message);
}

/** The message of anything thrown, on one line. */
export function messageOf(error: unknown): string {
  return withEndpoints(wholeMessageOf(error), error)
    .replace(/\s*\n\s*/g, ' ')
    .trim();
}
