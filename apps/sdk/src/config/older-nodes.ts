import { hasCode } from '../errors/latchkey-error.js';
import type { RequestPort } from '../requests/request-port.js';
import { runsReleaseBefore } from '../requests/node-version.js';
import { isSecretValue } from './secrets/secret-value.js';

type Written = { readonly revision: number };

/** The first cluster version at which a 0.2 node can roll back a key. */
const ROLLBACK_CLUSTER_VERSION = 5;

/**
 * A 0.1 node has no rollback, and a 0.2 node would delete a key whose old value was on a lease. For these, the SDK writes the value itself.
 * @returns null if the node has to do it
 */
export async function rollBackOnOlderNode(
  requests: RequestPort,
  key: string,
  toRevision: number,
): Promise<Written | null> {
  const status = await requests.call({ op: 'status' });
  if (!runsReleaseBefore(status, 3)) return null;
  const { record } = await requests.call({ op: 'get', key });
  if (record !== null && isSecretValue(record.value)) return null;
  return restoreByPut(requests, key, toRevision).catch((error: unknown) => {
    // Only the node can tell a setting that did not exist yet from one whose versions are gone.
    if (hasCode(error, 'COMPACTED') && (status.clusterVersion ?? 0) >= ROLLBACK_CLUSTER_VERSION) return null;
    throw error;
  });
}

async function restoreByPut(requests: RequestPort, key: string, toRevision: number): Promise<Written> {
  const history = await requests.call({ op: 'history', key, beforeRevision: toRevision + 1 });
  const version = toRevision <= history.revision ? history.versions.at(-1) : undefined;
  const { record } = version ?? (await requests.call({ op: 'get', key, revision: toRevision }));
  return record === null
    ? requests.call({ op: 'delete', range: { key } })
    : requests.call({ op: 'put', key, value: record.value });
}
