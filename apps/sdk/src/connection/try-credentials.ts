import type { ErrorBody } from '@latchkey/contracts';
import { NodeConnection, type NodeConnectionParts } from './node-connection.js';
import { errorFromBody, unanswered } from '../errors/latchkey-error.js';

/** Renews the session over a new connection, which proves that its credentials are valid and belong to the session's identity. */
export function tryCredentials(parts: NodeConnectionParts, session: string, timeoutMs: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const settle = (failure: ErrorBody | string | null): void => {
      timer.cancel();
      connection.close();
      if (failure === null) resolve();
      else if (typeof failure === 'string') reject(unanswered('cannot check the new credentials', failure));
      else reject(errorFromBody(failure));
    };
    const timer = parts.clock.setTimer(timeoutMs, () =>
      settle(connection.isOpen ? `no response within ${timeoutMs} ms` : connection.describeWait()),
    );
    const connection = new NodeConnection(parts, {
      opened: () => connection.send([0, null, [[1, { op: 'leaseKeepAlive', id: session }]]]),
      announced: () => undefined,
      watch: () => undefined,
      responses: ([response]) =>
        settle(response?.[1] === 0 && response[2].code !== 'LEASE_NOT_FOUND' ? response[2] : null),
      closed: ({ error, message }) => settle(error ?? message),
    });
    connection.start();
  });
}
