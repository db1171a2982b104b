/** A whole fleet connects at once after a failover, and disconnects at once when its proxy restarts. Both are spread over turns. */
import type { EventEmitter } from 'node:events';
import type { IncomingMessage, Server as HttpServer } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Server } from 'socket.io';
import { eventLoopScheduler } from '@latchkey/scheduler';
import { onWebSocket } from './engine-io-internals.js';

/** The time that the libraries take for each step, most of it after the step's own callback. */
const UPGRADE_COST_MS = 0.25;
const HANDSHAKE_COST_MS = 0.4;
const CLOSE_COST_MS = 0.1;

/** Call it after Socket.IO has subscribed. */
export function paceUpgrades(server: HttpServer): void {
  paceListeners(server, 'upgrade', UPGRADE_COST_MS);
  // Node has removed its own listener, and a reset of a waiting socket would end the process.
  server.prependListener('upgrade', (_request: IncomingMessage, socket: Duplex) => socket.on('error', ignore));
}

/** Call it before adding any other middleware. */
export function paceSessions(server: Server): void {
  server.use((_socket, next) => eventLoopScheduler.admit(HANDSHAKE_COST_MS, next));
  onWebSocket(server.engine, (_webSocket, { socket }) => {
    // A TLS socket would otherwise close itself at once. `ws` ends it.
    socket.allowHalfOpen = true;
    paceListeners(socket, 'end', CLOSE_COST_MS);
    paceListeners(socket, 'close', CLOSE_COST_MS);
  });
}

/** The event's present listeners run when the turn has room, in the order of the events. */
function paceListeners(emitter: EventEmitter, event: string, costMs: number): void {
  const listeners = emitter.listeners(event);
  emitter.removeAllListeners(event).on(event, (...args: unknown[]) =>
    eventLoopScheduler.admit(costMs, () => {
      for (const listener of listeners) listener.apply(emitter, args);
    }),
  );
}

function ignore(): void {}
