import { IoAdapter } from '@nestjs/platform-socket.io';
import type { MessageMappingProperties } from '@nestjs/websockets';
import { defer, type Observable } from 'rxjs';

/**
 * Nest's adapter keeps a chain of observables for every event of every connection, which fills the heap before the node reaches its
 * limit of connections. This one keeps a listener. Every handler responds through the acknowledgement.
 */
export class SocketAdapter extends IoAdapter {
  override bindMessageHandlers(
    socket: { on(event: string, listener: (...args: unknown[]) => void): unknown },
    handlers: MessageMappingProperties[],
    transform: (result: unknown) => Observable<unknown>,
  ): void {
    for (const { message, callback } of handlers) {
      socket.on(message, (...args: unknown[]) => {
        const { data, ack } = this.mapPayload(args.length > 1 ? args : args[0]);
        defer(() => transform(callback(data, ack))).subscribe({
          // After an error, the filter has responded and there is no result.
          next: (response) => response !== undefined && ack?.(response),
          error: (error: unknown) => this.logger.error(error),
        });
      });
    }
  }
}
