import { Client, type ClientConfig } from 'pg';
import { connectionOf } from '../pg-internals.js';
import { invalidAddress } from './connection-string.js';

const BOUND_MECHANISM = 'SCRAM-SHA-256-PLUS';
/** Those of `require_auth`. `none` is a login for which the server asks nothing. */
const METHODS = ['password', 'md5', 'scram-sha-256', 'gss', 'sspi', 'oauth', 'none'];

export type LoginRules = { readonly needsBinding: boolean; readonly requireAuth: string | undefined };

/**
 * The client for `channel_binding=require` and `require_auth`. node-postgres logs in however the server asks. This
 * refuses a login that the address does not allow, as libpq does, before the password is sent.
 * @throws LogStoreError
 */
export function checkedClient({ needsBinding, requireAuth }: LoginRules): typeof Client {
  const allowed = requireAuth === undefined ? METHODS : allowedMethods(requireAuth);
  return class CheckedClient extends Client {
    constructor(config?: string | ClientConfig) {
      super(config);
      const connection = connectionOf(this);
      let method = 'none';
      let isProven = false;
      const refuse = (message: string): void => {
        // The rest of the server's message has already arrived.
        connection.removeAllListeners('readyForQuery');
        connection.stream.destroy(new Error(message));
      };
      const check = (asked: string, isBound = false): void => {
        method = asked;
        if (needsBinding && !isBound) refuse('the server offers no channel binding');
        else if (!allowed.includes(asked)) refuse(`the server's login method, ${asked}, does not meet require_auth`);
      };
      connection
        .on('authenticationCleartextPassword', () => check('password'))
        .on('authenticationMD5Password', () => check('md5'))
        .on('authenticationSASL', ({ mechanisms }: { mechanisms: string[] }) =>
          check('scram-sha-256', mechanisms.includes(BOUND_MECHANISM)),
        )
        .on('authenticationSASLFinal', () => (isProven = true))
        // A server that breaks off a SCRAM exchange has proved nothing.
        .on('authenticationOk', () => check(method === 'scram-sha-256' && !isProven ? 'none' : method, isProven));
    }
  };
}

function allowedMethods(requireAuth: string): readonly string[] {
  const isNegated = requireAuth.startsWith('!');
  const listed = requireAuth.split(',').map((each) => (isNegated ? /^!(.*)/.exec(each)?.[1] : each) ?? '');
  if (!listed.every((each) => METHODS.includes(each)))
    throw invalidAddress(`has an invalid require_auth; list some of ${METHODS.join(', ')}, all or none with "!"`);
  return METHODS.filter((each) => listed.includes(each) !== isNegated);
}
