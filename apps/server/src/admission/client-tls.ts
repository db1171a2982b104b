import type { Server } from 'node:http';
import { errorBody } from '@latchkey/contracts';
import type { PartLogger } from '@latchkey/node-service';
import { eventLoopScheduler } from '@latchkey/scheduler';
import { acceptTls } from '@latchkey/tls';
import { forwardedClientOf } from './forwarded-clients.js';
import type { ListenerTls } from '../settings/tls-settings.js';

export const HANDSHAKE_TIMEOUT_MS = 5_000;
/** The estimated cost of a handshake. It is too low, but a higher estimate would queue handshakes behind long jobs. */
const HANDSHAKE_COST_MS = 0.9;

/** Call it after the connection limits are attached, so that they see the sockets that requests arrive on. */
export function acceptClientTls(server: Server, tls: ListenerTls, log: PartLogger): void {
  acceptTls(server, {
    ...tls,
    timeoutMs: HANDSHAKE_TIMEOUT_MS,
    log,
    relayedCallerOf: forwardedClientOf,
    admit: (start) => eventLoopScheduler.admit(HANDSHAKE_COST_MS, start),
    onRefused: ({ cause, message, address }) => {
      log.debug(`connection refused: ${message}`, { address });
      return cause === 'plaintext'
        ? { status: 400, body: errorBody('INVALID_ARGUMENT', message) }
        : { status: 401, body: errorBody('UNAUTHENTICATED', message) };
    },
  });
}
