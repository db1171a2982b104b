import { LatchkeyError } from '@latchkey/sdk';
import type { LatchkeyErrorCode } from '@latchkey/sdk';
import { ServiceError } from './client/service-error.js';
import { CliError, messageOf } from './cli-error.js';
import { EXIT_CODE, type ExitCode } from './exit-code.js';

/** A failure, with its message for the user and its codes for scripts. */
export type FailureReport = {
  readonly exitCode: ExitCode;
  /** Without `latchkey:`. One line, unless it has commands to paste. */
  readonly message: string;
  /** For `--json`. */
  readonly code: string;
  readonly details: Readonly<Record<string, unknown>>;
};

const EXIT_BY_CODE: Readonly<Partial<Record<LatchkeyErrorCode, ExitCode>>> = {
  INVALID_ARGUMENT: EXIT_CODE.usage,
  TOO_LARGE: EXIT_CODE.usage,
  UNAVAILABLE: EXIT_CODE.unavailable,
  OVERLOADED: EXIT_CODE.unavailable,
  NOT_FOUND: EXIT_CODE.notFoundOrHeld,
  KEY_NOT_FOUND: EXIT_CODE.notFoundOrHeld,
  LEASE_NOT_FOUND: EXIT_CODE.notFoundOrHeld,
  LOCK_HELD: EXIT_CODE.notFoundOrHeld,
  LOCK_WAIT_TIMEOUT: EXIT_CODE.notFoundOrHeld,
  REVISION_MISMATCH: EXIT_CODE.conditionFailed,
  STRICT_REFUSED: EXIT_CODE.aborted,
  SESSION_LOST: EXIT_CODE.lost,
  SESSION_NOT_FOUND: EXIT_CODE.lost,
  LOCK_NOT_HELD: EXIT_CODE.lost,
  UNAUTHENTICATED: EXIT_CODE.unauthenticated,
  PERMISSION_DENIED: EXIT_CODE.permissionDenied,
  OUTCOME_UNKNOWN: EXIT_CODE.outcomeUnknown,
};

/** For failures that the CLI detects itself. */
const CODE_BY_EXIT: Readonly<Partial<Record<ExitCode, string>>> = {
  [EXIT_CODE.usage]: 'INVALID_ARGUMENT',
  [EXIT_CODE.unavailable]: 'UNAVAILABLE',
  [EXIT_CODE.notFoundOrHeld]: 'NOT_FOUND',
  [EXIT_CODE.conditionFailed]: 'REVISION_MISMATCH',
  [EXIT_CODE.lost]: 'LOCK_NOT_HELD',
  [EXIT_CODE.outcomeUnknown]: 'OUTCOME_UNKNOWN',
  [EXIT_CODE.notExecutable]: 'COMMAND_NOT_EXECUTABLE',
  [EXIT_CODE.commandNotFound]: 'COMMAND_NOT_FOUND',
};

function adviceOn({ code, details }: LatchkeyError | ServiceError): string {
  if (code === 'UNAUTHENTICATED' && details['reason'] === 'missing') return '; set LATCHKEY_TOKEN or pass --token-file';
  return code === 'INVALID_ARGUMENT' && details['field'] === 'op' ? '; the node is too old for this command' : '';
}

export function reportOf(error: unknown): FailureReport {
  if (error instanceof CliError)
    return {
      exitCode: error.exitCode,
      message: messageOf(error),
      code: error.code ?? CODE_BY_EXIT[error.exitCode] ?? 'FAILED',
      details: error.details,
    };
  if (error instanceof LatchkeyError || error instanceof ServiceError) {
    const exitCode = EXIT_BY_CODE[error.code] ?? EXIT_CODE.failure;
    const hasCommands = error.code === 'PERMISSION_DENIED' && error.message.includes('\n  latchkey role grant ');
    const message = hasCommands ? error.message : messageOf(error) + adviceOn(error);
    return { exitCode, message, code: error.code, details: error.details };
  }
  return { exitCode: EXIT_CODE.failure, message: messageOf(error), code: 'FAILED', details: {} };
}
