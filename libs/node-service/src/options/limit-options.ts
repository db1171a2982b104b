import { errorBody, type ErrorBody } from '@latchkey/contracts';

/** What each identity may use while authentication is on; 0 = unlimited. Leases and reports count across the cluster, the others per node. */
export type IdentityLimitOptions = {
  readonly connections: number;
  readonly leases: number;
  readonly watches: number;
  /** How many reports of live objects. A large one counts as several. */
  readonly reports?: number;
  /** Requests per second, with bursts of the same size. */
  readonly requestRate: number;
  /** The limit for all unauthenticated callers together. */
  readonly unauthenticatedConnections: number;
};

export const DEFAULT_IDENTITY_LIMITS: Required<IdentityLimitOptions> = {
  connections: 4_000,
  leases: 10_000,
  watches: 20_000,
  reports: 20_000,
  requestRate: 50_000,
  unauthenticatedConnections: 1_000,
};

const DESCRIPTIONS = {
  connections: 'connections to this node (LATCHKEY_IDENTITY_MAX_CONNECTIONS)',
  leases: 'leases (LATCHKEY_IDENTITY_MAX_LEASES)',
  watches: 'watches on this node (LATCHKEY_IDENTITY_MAX_WATCHES)',
  reports: 'reports of live objects (LATCHKEY_IDENTITY_MAX_REPORTS, and an eighth of the quota)',
  requestRate: 'requests per second (LATCHKEY_IDENTITY_MAX_REQUEST_RATE)',
} as const;

export function limitReached(
  identity: string,
  limit: keyof typeof DESCRIPTIONS,
  max: number,
  retryAfterMs: number = 1_000,
): ErrorBody {
  return errorBody('TOO_MANY', `${identity} is at its limit of ${max} ${DESCRIPTIONS[limit]}`, {
    limit,
    max,
    retryAfterMs,
  });
}

export function holdLimitReached(identity: string, max: number): ErrorBody {
  const message = `${identity} is at its limit of ${max} leases for timed locks (90% of LATCHKEY_IDENTITY_MAX_LEASES; sessions count too); release some holds, or raise the limit`;
  return { ...limitReached(identity, 'leases', max), message };
}
