import { inspect } from 'node:util';
import type { ClientCore } from '../client-core.js';
import type { JobLog } from './job-logger.js';

const MAX_STORED_CHARACTERS = 200;

export function logError(log: JobLog, what: string, error: unknown): void {
  log.error(`${what}: ${textOf(error)}`, error instanceof Error ? error.stack : undefined);
}

/** An application's error as other processes may see it. Once a secret has been revealed, any message could quote it. */
export function storedError(core: ClientCore, error: unknown): string {
  if (!core.config.readers.hasSeenSecrets) return textOf(error).slice(0, MAX_STORED_CHARACTERS);
  return `${error instanceof Error ? error.name : 'Error'} (see the instance's log; the message could quote a secret)`;
}

/** Whether the error is only how a function stopped when its signal aborted. */
export const isCausedBy = (signal: AbortSignal, error: unknown): boolean =>
  signal.aborted && (error === signal.reason || /^(Abort|Canceled)Error$/.test(Object(error).name));

function textOf(error: unknown): string {
  try {
    return String(error);
  } catch {
    return inspect(error);
  }
}
