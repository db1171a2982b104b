import { SECRET_MASK } from '@latchkey/contracts';
import type { ClientCore } from '../client-core.js';
import { orUndefined } from '../errors/thrown-values.js';
import { errorText, MAX_MESSAGE_CHARACTERS, shortErrorText, type Mask } from './error-text.js';
import type { JobLog } from './job-logger.js';
import { redacted } from './redaction.js';

const MAX_STORED_CHARACTERS = 200;
const MAX_NAME_CHARACTERS = 100;

/** @param mask applies to the messages of causes, which a program may have wrapped in order to hide them */
export function logError(log: JobLog, what: string, error: unknown, mask?: Mask): void {
  log.error(
    `${what}: ${errorText(error, mask)}`,
    orUndefined(() => stackOf(error)),
  );
}

/** Hides the secret settings that this client has revealed. */
export const maskOf =
  (core: ClientCore): Mask =>
  (text) =>
    core.config.readers.secrets.masked(text) ?? SECRET_MASK;

/** An application's error as other processes may see it. Once a secret has been revealed, any message could quote it. */
export function storedError(core: ClientCore, error: unknown): string {
  if (!core.config.readers.hasSeenSecrets) return shortErrorText(error, MAX_STORED_CHARACTERS);
  const name = orUndefined(
    () => error instanceof Error && redacted(error.name, { maxCharacters: MAX_NAME_CHARACTERS }),
  );
  return `${name || 'Error'} (see the instance's log; the message could quote a secret)`;
}

/** A stack repeats the message. Its frames stay as they are, because `file://` and `@scope` would look like a password. */
function stackOf(error: unknown): string | undefined {
  if (!(error instanceof Error) || error.stack === undefined) return undefined;
  const { stack } = error;
  const start = stack.search(/\n +at |$/);
  const message = redacted(stack.slice(0, start), { maxCharacters: MAX_MESSAGE_CHARACTERS });
  return message + stack.slice(start, start + MAX_MESSAGE_CHARACTERS);
}
