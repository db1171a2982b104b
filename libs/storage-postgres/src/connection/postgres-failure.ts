import { InvariantViolation } from '@latchkey/raft';
import { LogStoreError } from '@latchkey/replica';
import { codeOf } from '@latchkey/text';
import { isRefusedSetting, setupAdvice } from './link/setup-advice.js';
import { SilenceError, STEPS } from './link/slow-steps.js';

/** The stage at which a call failed. Only a write that may have reached the server has an unknown outcome. */
export type FailureStage = 'reading' | 'writing';

/** What node-postgres gives for an ErrorResponse of the server. */
type ServerError = Error & { readonly severity: string; readonly code: string };

/**
 * SQLSTATEs that indicate corruption: damaged pages or indexes, tables that differ from the schema, and invalid data.
 */
const DAMAGE = /^(XX00[12]|42(P01|703|P10)|22)/;

/** Plain descriptions of common SQLSTATEs. */
const REASONS: readonly { readonly code: RegExp; readonly message?: RegExp; readonly text: string }[] = [
  { code: /^53100$/, text: 'the database disk is full' },
  { code: /^53300$/, text: 'the database has too many connections' },
  { code: /^25006$/, text: 'the database is read-only' },
  { code: /^42501$/, text: 'the database role lacks a privilege' },
  { code: /^57014$/, text: 'statement timeout' },
  { code: /^55P03$/, text: 'lock timeout' },
  { code: /^57P0[123]$/, text: 'the database is stopping or starting' },
  // PgBouncer gives all of its own errors the code of a protocol violation.
  { code: /^08P01$/, message: /query_wait_timeout/, text: `the wait for ${STEPS.queue} timed out` },
  {
    code: /^08P01$/,
    message: /query_timeout|transaction.timeout/,
    text: 'the pooler ended a slow statement or transaction',
  },
  { code: /^08P01$/, message: /client_login_timeout/, text: `${STEPS.login} at the pooler timed out` },
  { code: /^08P01$/, message: /no more connections allowed/, text: 'the pooler has too many connections' },
];

const knownReasonOf = (error: ServerError): string | undefined =>
  REASONS.find(({ code, message }) => code.test(error.code) && (message?.test(error.message) ?? true))?.text;

/** A time-out. Its message says what the call was waiting for. */
class BlockedCall extends Error {}

/** Attaches `finding` to a time-out, for `storeFailure`. Returns other errors unchanged. */
export function blameTimeout(error: unknown, finding: string): unknown {
  const isTimeout = isServerError(error) ? /^(55P03|57014)$/.test(error.code) : error instanceof SilenceError;
  return isTimeout ? new BlockedCall(finding, { cause: error }) : error;
}

/** Converts the error of a database call to a `LogStoreError`. Programming errors are returned unchanged. */
export function storeFailure(
  thrown: unknown,
  place: { readonly stage: FailureStage; readonly database: string },
): Error {
  const error = thrown instanceof BlockedCall ? thrown.cause : thrown;
  if (error instanceof LogStoreError || isBug(error)) return error;
  const advice = thrown instanceof BlockedCall ? thrown.message : setupAdvice(error);
  const text = `${place.database}: ${reasonOf(error)}${advice === null ? '' : `; ${advice}`}`;
  return new LogStoreError(storeCodeOf(error, place.stage), text, { cause: error, summary: summaryOf(error) });
}

function storeCodeOf(error: unknown, stage: FailureStage): 'unavailable' | 'outcomeUnknown' | 'corrupt' {
  if (isServerError(error) && isRefusedSetting(error)) return 'unavailable';
  if (stage === 'reading') return isServerError(error) && DAMAGE.test(error.code) ? 'corrupt' : 'unavailable';
  // An auto-committed statement that ends with ERROR was rolled back. FATAL, PANIC or a lost connection can come after
  // the commit, so the outcome is unknown (FAILURE-MODES 27). Class 08 is also how a pooler reports a lost connection.
  const isRolledBack = isServerError(error) && error.severity === 'ERROR' && !error.code.startsWith('08');
  return isRolledBack ? 'unavailable' : 'outcomeUnknown';
}

function isBug(error: unknown): error is Error {
  return error instanceof InvariantViolation || error instanceof TypeError || error instanceof RangeError;
}

function isServerError(error: unknown): error is ServerError {
  return error instanceof Error && 'severity' in error && 'code' in error && typeof error.code === 'string';
}

function reasonOf(error: unknown): string {
  if (isServerError(error)) {
    const known = knownReasonOf(error);
    return known === undefined ? error.message : `${known} (${error.message})`;
  }
  if (!(error instanceof Error)) return String(error);
  if (isRefusedConnection(error)) return 'connection refused (ECONNREFUSED)';
  if (isFailedLookup(error)) return `${STEPS.lookup} failed (${error.message})`;
  return error instanceof SilenceError ? `the server does not answer: ${error.message}` : error.message;
}

/** Like `reasonOf`, but safe to expose: it omits server and network messages, which can contain private details. */
function summaryOf(error: unknown): string {
  if (isServerError(error)) {
    return knownReasonOf(error) ?? `database error (SQLSTATE ${error.code})`;
  }
  if (isRefusedConnection(error)) return 'the database refused the connection';
  if (isFailedLookup(error)) return `${STEPS.lookup} failed`;
  if (!(error instanceof SilenceError)) return 'there is no connection to the database';
  return `the database does not answer${error.step === 'statement' ? '' : `: ${error.message}`}`;
}

const isFailedLookup = (error: unknown): boolean =>
  error instanceof Error && 'syscall' in error && error.syscall === 'getaddrinfo';

const isRefusedConnection = (error: unknown): boolean => codeOf(error) === 'ECONNREFUSED';
