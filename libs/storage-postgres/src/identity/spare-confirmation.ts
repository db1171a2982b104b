// A connection that the network has dropped in silence fails only at its time-out. That is most of a lease's TTL, and a
// sole voter could renew no lease meanwhile. So a confirmation that takes long is also tried on a new connection.
import { sessionName } from '../connection/session-names.js';
import { StoreConnection } from '../connection/store-connection.js';
import type { CopyChecks } from '../copies/copy-checks.js';
import { IDENTITY_TABLE } from '../schema-names.js';

const FIRST_ATTEMPT_AFTER_MS = 500;
/** Each takes a connection of a server that may be overloaded. The delay doubles after each. */
const MAX_ATTEMPTS = 3;

/** Settles as `first` does, unless a spare attempt rejects or confirms before that. */
export function withSpareAttempts(first: Promise<void>, attempt: () => Promise<boolean>): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  return new Promise<void>((resolve, reject) => {
    const attemptLater = (count: number): void => {
      if (count === MAX_ATTEMPTS) return;
      timer = setTimeout(
        () => {
          attemptLater(count + 1);
          attempt().then((isConfirmed) => (isConfirmed ? resolve() : undefined), reject);
        },
        FIRST_ATTEMPT_AFTER_MS * 2 ** count,
      );
    };
    attemptLater(0);
    first.then(resolve, reject);
  }).finally(() => clearTimeout(timer));
}

/**
 * Whether `owner` has the claim; null if the database cannot tell. It commits a write, because the log's connection may
 * hang for a good reason: a primary that has lost its synchronous replica still serves reads.
 */
export async function commitsAsOwner(
  url: string,
  nodeId: string,
  owner: string,
  copies?: CopyChecks,
): Promise<boolean | null> {
  let connection: StoreConnection | null = null;
  try {
    connection = await StoreConnection.open(url, sessionName(nodeId, 'claim'));
    // A stale replica may still name an owner that was replaced on the old primary.
    if ((await copies?.isOriginal(connection.client)) === false) return null;
    const { rowCount } = await connection.client.query(`UPDATE ${IDENTITY_TABLE} SET owner = $1 WHERE owner = $1`, [
      owner,
    ]);
    return rowCount === 1;
  } catch {
    // The log's connection reports the cause.
    return null;
  } finally {
    void connection?.end();
  }
}
