import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { writeQueueBytes } from '../sockets/node-internals.js';

const CHECKS_PER_SILENCE = 20;

/**
 * Destroys an ended response once its client has read nothing for so long. `setTimeout` on the response would not do: it takes twice
 * as long, and over TLS it sees no progress within one write, so it also cuts off a client that is still reading.
 */
export function destroyWhenStalled(response: ServerResponse, maxSilenceMs: number): void {
  let unsent = unsentOf(response.socket);
  let idleChecks = 0;
  const timer = setInterval(() => {
    const previous = unsent;
    unsent = unsentOf(response.socket);
    idleChecks = unsent === previous ? idleChecks + 1 : 0;
    if (idleChecks < CHECKS_PER_SILENCE) return;
    clearInterval(timer);
    response.destroy();
  }, maxSilenceMs / CHECKS_PER_SILENCE).unref();
  response.once('close', () => clearInterval(timer));
}

/** Changes whenever the kernel takes more of the response. */
export function unsentOf(socket: Socket | null): number {
  return socket === null ? 0 : socket.writableLength + writeQueueBytes(socket);
}
