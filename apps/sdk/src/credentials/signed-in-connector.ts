import type { ErrorBody, RequestFrame } from '@latchkey/contracts';
import type { Clock } from '../ports/clock.js';
import type { Connection, ConnectionEnd, ConnectionListener, Connector } from '../ports/connector.js';
import type { SignIn } from './sign-in.js';

const isUnauthenticated = (error: ErrorBody | null): boolean => error?.code === 'UNAUTHENTICATED';

const keepingPlaces = ([acknowledged, session, requests]: RequestFrame): RequestFrame => [
  acknowledged,
  session,
  requests.map((each) => (each[1].op === 'acquire' ? [each[0], { ...each[1], signsInAgain: true }] : each)),
];

/**
 * Hides the token's lifetime from the rest of the client. A missing or expired token looks like a lost connection, after
 * which requests are repeated and watches resume. Only a final refusal of the sign-in is passed on.
 */
export function signedInConnector(connector: Connector, signIn: SignIn, clock: Pick<Clock, 'defer'>): Connector {
  const withoutToken = (): ConnectionEnd => {
    signIn.renewSoon();
    const { failure } = signIn;
    // A JWT expires during an outage of its issuer, which then issues a new one.
    const isFinal = failure?.retry === 'never' && !(signIn.isReady && failure.details['check'] === 'expiry');
    return { message: failure?.message ?? 'signing in', error: isFinal ? failure : null };
  };
  return {
    open: (endpoint, listener, credentials) => {
      if (!signIn.isReady) return closedConnection(clock, () => listener.closed(withoutToken()));
      const drop = (): void => {
        connection.close();
        listener.closed(withoutToken());
      };
      const filtered: ConnectionListener = {
        opened: () => listener.opened(),
        announced: (announcement) => listener.announced(announcement),
        responses: (frame) =>
          frame.some((each) => each[1] === 0 && isUnauthenticated(each[2])) ? drop() : listener.responses(frame),
        watch: (frame) =>
          frame.some(([, each]) => each.type === 'ended' && isUnauthenticated(each.error))
            ? drop()
            : listener.watch(frame),
        closed: (end) => listener.closed(isUnauthenticated(end.error) ? withoutToken() : end),
      };
      const connection = connector.open(endpoint, filtered, credentials);
      const send = connection.send.bind(connection);
      // Without a token, authentication is off, and the node may be one that does not know the field.
      if (credentials?.token !== undefined) connection.send = (frame) => send(keepingPlaces(frame));
      return connection;
    },
  };
}

function closedConnection(clock: Pick<Clock, 'defer'>, report: () => void): Connection {
  let isClosed = false;
  clock.defer(() => void (isClosed || report()));
  return { send: () => undefined, close: () => void (isClosed = true) };
}
