import type { Server, ServerResponse } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { INestApplication, INestApplicationContext } from '@nestjs/common';
import { refuseOptions } from '../../options/option-checks.js';

/** With the default `shutdownTimeoutMs`, these fit the 30 s that most platforms allow. */
export const REQUESTS_WAIT_MS = 7_000;
const CONNECTIONS_WAIT_MS = 25_000;
const POLL_MS = 100;

/**
 * At SIGINT or SIGTERM, stops listening, waits up to 7 s for the accepted requests, closes the application and ends the process.
 * Call it before `listen()`, in place of `enableShutdownHooks()`. It also takes a microservice or an application context.
 */
export function enableGracefulShutdown(app: INestApplicationContext): void {
  refuseOptions('enableGracefulShutdown', arguments[1], 'set shutdownTimeoutMs in LatchkeyModule.forRoot()');
  const finishRequests = hasServer(app) ? followRequests(app.getHttpServer()) : async () => undefined;
  const stop = async (): Promise<void> => {
    await Promise.race([finishRequests(), sleep(REQUESTS_WAIT_MS)]);
    await app.close();
    process.exit();
  };
  let stopped: Promise<void> | undefined;
  // A signal can come twice, and would end the process at once without a listener.
  for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => void (stopped ??= stop()));
}

const hasServer = (app: INestApplicationContext): app is INestApplication<Server> => 'getHttpServer' in app;

/** Returns a function that closes the server. It waits for requests, because a connection can stay open for ever. */
function followRequests(server: Server): () => Promise<void> {
  const running = new Set<ServerResponse>();
  server.prependListener('request', (_request, response) => {
    running.add(response);
    response.on('close', () => running.delete(response));
  });
  return async () => {
    server.close();
    const deadlineMs = performance.now() + CONNECTIONS_WAIT_MS;
    while (running.size > 0 && performance.now() < deadlineMs) {
      for (const each of running) if (!each.headersSent) each.setHeader('Connection', 'close');
      await sleep(POLL_MS);
    }
    // An HTTP/2 server has no such method.
    server.closeAllConnections?.();
  };
}
