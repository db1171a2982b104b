import type { InstanceInfo } from '../instance.js';
import { MAX_KEEPALIVE_TOKENS, MAX_LEASE_TTL_MS, MIN_LEASE_TTL_MS } from '../limits.js';
import type { AcceptedRevisions } from '../rollout.js';
import { checkAccepted } from '../validation/check-rollout.js';
import { checkFencingTokens, checkInteger, checkLeaseId, checkPositive } from '../validation/field-checks.js';
import { idempotentWrite, optional, read, type NoFields } from './operation.js';

const TTLS_MS = { min: MIN_LEASE_TTL_MS, max: MAX_LEASE_TTL_MS };

export type LeaseResult = {
  readonly revision: number;
  /** @pattern ^[0-9a-f]{16}$ */
  readonly id: string;
  readonly ttlMs: number;
  readonly remainingMs: number;
};

type OfLease = {
  /** @pattern ^[0-9a-f]{16}$ */
  readonly id: string;
};
/** As in `WireQueueEntry`. */
type WithInstance = { readonly instance?: InstanceInfo | null };

export const LEASE_OPERATIONS = {
  /** `id`: 16 hex digits chosen at random by the client, so that a repeated grant is recognised; absent = the node chooses. */
  leaseGrant: idempotentWrite<{ readonly id?: string; readonly ttlMs: number }, LeaseResult>({
    id: optional(checkLeaseId),
    ttlMs: (value, field) => checkInteger(value, field, TTLS_MS),
  }),
  leaseRevoke: idempotentWrite<OfLease, { readonly revision: number }>({ id: checkLeaseId }),
  /** Lets a lease that its client has lost expire now. Unlike a revocation, this starts lock delays. */
  leaseAbandon: idempotentWrite<OfLease, { readonly revision: number }>({ id: checkLeaseId }),
  leaseKeepAlive: idempotentWrite<
    OfLease & { readonly holding?: readonly number[]; readonly accepted?: AcceptedRevisions },
    LeaseResult & {
      /** The tokens of `holding` that the lease does not hold. */
      readonly lost?: readonly number[];
    }
  >({
    id: checkLeaseId,
    holding: optional((value, field) => checkFencingTokens(value, field, MAX_KEEPALIVE_TOKENS)),
    accepted: optional(checkAccepted),
  }),
  /**
   * Renews a lease through the log, and changes its TTL if one is given. With `unchangedSince`, the lease must be that of a timed
   * hold, and an extension after that revision causes REVISION_MISMATCH.
   *
   * A process that is loading its store responds to such a request with `unlogged`. `complete`: the hold has that TTL already, and
   * was renewed. `pending`: nothing has changed, so repeat the request, but the hold lasts for `remainingMs`.
   */
  leaseRetime: idempotentWrite<
    OfLease & { readonly ttlMs?: number; readonly unchangedSince?: number },
    LeaseResult & { readonly unlogged?: 'complete' | 'pending' }
  >({
    id: checkLeaseId,
    ttlMs: optional((value, field) => checkInteger(value, field, TTLS_MS)),
    unchangedSince: optional(checkPositive),
  }),
  leaseInfo: read<OfLease, LeaseResult & WithInstance & { readonly keys: readonly string[] }>({ id: checkLeaseId }),
  leaseList: read<NoFields, { readonly leases: readonly (OfLease & WithInstance & { readonly ttlMs: number })[] }>({}),
};
