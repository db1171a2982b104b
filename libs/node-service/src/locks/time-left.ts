import type { WireQueueEntry } from '@latchkey/contracts';
import { ReplicaError } from '@latchkey/replica';
import { leaseId } from '@latchkey/state-machine';
import type { LeaseClient } from '../leases/lessor/index.js';

/**
 * Adds `remainingMs` to the timed holds among the entries of a new response, in place, and returns that response. Only the
 * leader counts their time; if it does not respond, the entries stay as they are.
 */
export function withTimeLeft<Response>(
  leases: Pick<LeaseClient, 'askRemainingOfAll'>,
  response: Response,
  entries: readonly Pick<WireQueueEntry, 'holdId' | 'remainingMs'>[],
): Response | Promise<Response> {
  const ids = new Set(entries.flatMap(({ holdId }) => (holdId === undefined ? [] : leaseId(holdId))));
  if (ids.size === 0) return response;
  return leases.askRemainingOfAll([...ids]).then(
    (times) => {
      for (const entry of entries) {
        const remainingMs = times.get(entry.holdId ?? '');
        if (remainingMs !== undefined) Object.assign(entry, { remainingMs });
      }
      return response;
    },
    (error: unknown) => {
      if (error instanceof ReplicaError) return response;
      throw error;
    },
  );
}
