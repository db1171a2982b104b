// `pg` has no hook before a commit, and reports no error for the COMMIT of a transaction that has failed.
import { guardClient, refuseStatement } from '../../fencing/client-guard.js';
import type { SqlRunner } from '../../fencing/sql-runner.js';
import { commandsOf } from '../../fencing/statement-commands.js';

export function sendOnlyRollback(send: (...args: unknown[]) => unknown, args: unknown[], error: unknown): unknown {
  return commandsOf(args[0])[0]?.startsWith('rollback') === true ? send(...args) : refuseStatement(send, args, error);
}

/**
 * Makes the client refuse every statement but a rollback while `assertHeld` throws.
 * @returns the function that ends this
 */
export const guardCommit = (client: SqlRunner, assertHeld: () => void): (() => void) =>
  guardClient(client, (send, args) => {
    try {
      assertHeld();
    } catch (error) {
      return sendOnlyRollback(send, args, error);
    }
    return send(...args);
  });
