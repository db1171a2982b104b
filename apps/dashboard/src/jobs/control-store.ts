import type { ControlStore, KeyChange, RangeReader } from '@latchkey/job-status';
import { ApiError, request } from '../api/request.js';
import { clusterClock } from './cluster-clock.js';

/** A browser may fire a hidden tab's timers only once a minute. */
const LEASE_TTL_MS = 90_000;
const RENEW_MS = 10_000;

/** A node that does not respond counts as `UNAVAILABLE`, which the wait for a run outlasts. */
export const read: RangeReader = async (query) => {
  try {
    return await request('kv', { query });
  } catch (error) {
    throw error instanceof ApiError ? error : Object.assign(Object(error), { code: 'UNAVAILABLE' });
  }
};

type Lease = { readonly id: string; readonly revoke: () => void };

/** Runs a control of `job-status` over HTTP. Its leased keys end with it, or with the page. */
export async function withControlStore<Result>(
  author: string,
  control: (store: ControlStore) => Promise<Result>,
): Promise<Result> {
  let lease: Lease | undefined;
  try {
    return await control({
      read,
      commit: async (change) => {
        if (change.writes.some(({ isLeased }) => isLeased)) lease ??= await grantLease();
        return commit(change, lease?.id);
      },
      // Read anew, because a control stores what follows from it.
      nowMs: await clusterClock(0),
      sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
      author,
    });
  } finally {
    lease?.revoke();
  }
}

/** If a renewal or the revocation fails, the lease expires. A control that still waits then reports that its request is gone. */
async function grantLease(): Promise<Lease> {
  const { id } = await request<Pick<Lease, 'id'>>('leases', {
    method: 'POST',
    body: JSON.stringify({ ttlMs: LEASE_TTL_MS }),
  });
  const renew = (): void => void request(`leases/${id}/keepalive`, { method: 'PUT' }).catch(() => undefined);
  const renewing = setInterval(renew, RENEW_MS);
  const revoke = (): void => {
    clearInterval(renewing);
    removeEventListener('pagehide', revoke);
    void request(`leases/${id}`, { method: 'DELETE', keepalive: true }).catch(() => undefined);
  };
  addEventListener('pagehide', revoke);
  return { id, revoke };
}

async function commit(
  { ifRevisions, ifNoneNewer, writes }: KeyChange,
  lease: string | undefined,
): Promise<number | null> {
  const target = 'modRevision';
  const compare = [
    ...Object.entries(ifRevisions).map(([key, operand]) => ({ key, target, result: 'equal', operand })),
    ...(ifNoneNewer ? [{ prefix: ifNoneNewer.prefix, target, result: 'less', operand: ifNoneNewer.revision + 1 }] : []),
  ];
  const success = writes.map(({ key, value, isLeased }) =>
    value === null ? { op: 'delete', key } : { op: 'put', key, value, ...(isLeased && { lease }) },
  );
  const body = JSON.stringify({ compare, success });
  const { succeeded, revision } = await request<{ succeeded: boolean; revision: number }>('txn', {
    method: 'POST',
    body,
  });
  return succeeded ? revision : null;
}
