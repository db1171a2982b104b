import { pino } from 'pino';
import type { LogDetails, Loggers } from '@latchkey/node-service';
import type { LogLevels } from '../settings/settings.js';

export const LOGGERS = Symbol('Loggers');

/** Logged text is cut at this length, because it may come from an untrusted client. */
const MAX_TEXT_CHARACTERS = 1_024;

export function createLoggers(options: {
  readonly nodeId: string;
  readonly levels: LogLevels;
  readonly destination?: { write(line: string): void };
}): Loggers {
  const root = pino(
    { level: options.levels.general, base: { node: options.nodeId }, timestamp: pino.stdTimeFunctions.isoTime },
    // Synchronous: a node that stops at once must not lose the line that says why.
    options.destination ?? pino.destination({ dest: 1, sync: true }),
  );
  return {
    part: (name) => {
      const child = root.child({ part: name }, { level: options.levels.byPart.get(name) ?? options.levels.general });
      const at =
        (level: 'info' | 'warn' | 'error' | 'fatal' | 'debug' | 'trace') =>
        (message: string, details: LogDetails = {}): void =>
          child[level](cut(details), message.slice(0, MAX_TEXT_CHARACTERS));
      return {
        info: at('info'),
        warn: at('warn'),
        error: at('error'),
        fatal: at('fatal'),
        debug: at('debug'),
        trace: at('trace'),
      };
    },
  };
}

function cut(details: LogDetails): LogDetails {
  const shown: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(details)) {
    if (typeof value === 'string') shown[name] = value.slice(0, MAX_TEXT_CHARACTERS);
    else if (value instanceof Error) shown[name] = (value.stack ?? value.message).slice(0, 2 * MAX_TEXT_CHARACTERS);
    else shown[name] = value;
  }
  return shown;
}
