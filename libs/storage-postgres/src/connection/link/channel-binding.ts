import { Client, type ClientConfig } from 'pg';
import { connectionOf } from '../pg-internals.js';

const BOUND_MECHANISM = 'SCRAM-SHA-256-PLUS';

/**
 * The client for `channel_binding=require`. node-postgres binds a login to the TLS channel only if the server offers
 * that. This refuses any other login, as libpq does, before the password is sent.
 */
export class BoundClient extends Client {
  constructor(config?: string | ClientConfig) {
    super(config);
    const connection = connectionOf(this);
    let isProven = false;
    const refuse = (): void => {
      // The rest of the server's message has already arrived.
      connection.removeAllListeners('readyForQuery');
      connection.stream.destroy(new Error('the server offers no channel binding'));
    };
    connection
      .on('authenticationCleartextPassword', refuse)
      .on('authenticationMD5Password', refuse)
      .on('authenticationSASL', ({ mechanisms }: { mechanisms: string[] }) => {
        if (!mechanisms.includes(BOUND_MECHANISM)) refuse();
      })
      .on('authenticationSASLFinal', () => (isProven = true))
      .on('authenticationOk', () => isProven || refuse());
  }
}
