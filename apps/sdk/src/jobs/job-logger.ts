import { InvalidArgumentError } from '../errors/latchkey-error.js';

/** Receives what goes wrong in the background. `console` and the loggers of Nest, pino and winston all fit. */
export type JobLogger = {
  warn(message: string): unknown;
  error(message: string): unknown;
};

/** The part of Nest's logger that jobs use. */
export type JobLog = {
  log(message: string): void;
  warn(message: string): void;
  error(message: string, stack?: string): void;
};

const STANDARD_ERROR: JobLogger = {
  warn: (message) => process.stderr.write(`latchkey: warning: ${message}\n`),
  error: (message) => process.stderr.write(`latchkey: ${message}\n`),
};

export function logTo(logger: JobLogger = STANDARD_ERROR): JobLog {
  if (typeof logger?.warn !== 'function' || typeof logger.error !== 'function')
    throw new InvalidArgumentError('logger must have the methods warn and error', { details: { field: 'logger' } });
  const write = (level: keyof JobLogger, message: string): void => {
    try {
      logger[level](message);
    } catch {
      // A logger that has been closed must not stop the job.
      STANDARD_ERROR[level](message);
    }
  };
  return {
    log: (message) => write('warn', message),
    warn: (message) => write('warn', message),
    error: (message, stack) => write('error', [message, ...(stack?.match(/^ +at .*/gm) ?? [])].join('\n')),
  };
}
