export type LogDetails = Readonly<Record<string, unknown>>;

/** Log of one part of the node. One JSON object per line; control characters are escaped, so no value can forge a line. */
export interface PartLogger {
  info(message: string, details?: LogDetails): void;
  warn(message: string, details?: LogDetails): void;
  error(message: string, details?: LogDetails): void;
  fatal(message: string, details?: LogDetails): void;
  debug(message: string, details?: LogDetails): void;
  trace(message: string, details?: LogDetails): void;
}

export interface Loggers {
  part(name: string): PartLogger;
}
