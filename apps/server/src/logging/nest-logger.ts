import type { LoggerService } from '@nestjs/common';
import type { PartLogger } from '@latchkey/node-service';

/**
 * Passes Nest's own messages to the node's log. Routine ones are logged at trace level, because they do not matter to
 * an operator.
 */
export class NestLogger implements LoggerService {
  constructor(private readonly logger: PartLogger) {}

  log(message: unknown): void {
    this.logger.trace(String(message));
  }
  error(message: unknown, ...more: unknown[]): void {
    this.logger.error(String(message), { details: more.map(String).join(' ') });
  }
  fatal(message: unknown): void {
    this.logger.fatal(String(message));
  }
  warn(message: unknown): void {
    this.logger.warn(String(message));
  }
}
