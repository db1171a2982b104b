import { Logger } from '@nestjs/common';

export const logger: Logger = new Logger('Latchkey');

export function logFailure(what: string, error: unknown): void {
  logger.error(`${what}: ${String(error)}`, error instanceof Error ? error.stack : undefined);
}
