// `pg` has no hook before a commit, and reports no error for the COMMIT of a transaction that has failed.
import { refuse } from '../../fencing/lent-client.js';
import type { SqlRunner } from '../../fencing/sql-runner.js';

/** The first word of a statement, after any comments. */
const COMMAND = /^(?:\s|--.*\n|\/\*(?:[^*]|\*(?!\/))*\*\/)*(\w+)/;

/** Sends only a rollback. */
export function refuseStatement<Args extends readonly unknown[]>(
  send: (...args: Args | [string]) => unknown,
  args: Args,
  error: unknown,
): unknown {
  const command = COMMAND.exec(String(Object(args[0]).text ?? args[0]))?.[1]?.toUpperCase();
  if (command === 'ROLLBACK' || command === 'ABORT') return send(...args);
  if (command !== 'COMMIT' && command !== 'END') return refuse(args, error);
  // A commit ends its transaction even if it fails, so the caller may release the client without a rollback.
  return Promise.allSettled([send('ROLLBACK')]).then(() => refuse(args, error));
}

/**
 * Makes the client refuse every statement but a rollback while `assertHeld` throws.
 * @returns the function that ends this
 */
export function guardCommit(client: SqlRunner, assertHeld: () => void): () => void {
  const own = Object.getOwnPropertyDescriptor(client, 'query');
  const send = client.query.bind(client);
  let isGuarding = true;
  const query = (...args: Parameters<SqlRunner['query']>): unknown => {
    try {
      if (isGuarding) assertHeld();
    } catch (error) {
      return refuseStatement(send, args, error);
    }
    return send(...args);
  };
  Object.assign(client, { query });
  return () => {
    isGuarding = false;
    // Another wrapper may have come on top.
    if (Reflect.get(client, 'query') !== query) return;
    if (own === undefined) Reflect.deleteProperty(client, 'query');
    else Object.defineProperty(client, 'query', own);
  };
}
