import {
  MAX_WAIT_MS,
  type ClientRequest,
  type LockKindFields,
  type WireBlocker,
  type WireQueueSpace,
} from '@latchkey/contracts';
import type { KeptLease } from '../session/kept-lease.js';
import type { HoldAttempts } from './timed/hold-attempts.js';

/** The trace context of a call, and what the cluster says about the holders that it waited for. */
export type EntryTrace = {
  readonly traceparent: string;
  /** A request is sent. `granted` or `failed` follows, also if the caller has given up by then. */
  readonly asked: () => void;
  readonly granted: (waitedFor: readonly WireBlocker[] | undefined) => void;
  readonly failed: (error: unknown) => void;
};

export type EntryRequest = {
  readonly space: WireQueueSpace;
  readonly name: string;
  /**
   * How long to wait, including the wait inside this client. 0 acquires only a free lock, and undefined has no limit.
   */
  readonly waitMs?: number | undefined;
  /** When to give up on a cluster that does not respond, for one of several requests of a call. Default: from `waitMs`. */
  readonly deadlineMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly owner?: unknown;
  readonly value?: Uint8Array;
  readonly trace?: EntryTrace | undefined;
  /** Set for a timed lock. */
  readonly attempts?: HoldAttempts;
  /**
   * If set, the caller gets a queue entry of its own. Otherwise callers use the session's single entry, one at a time.
   */
  readonly kind?: LockKindFields | undefined;
};

export type EntryTarget = Pick<EntryRequest, 'space' | 'name' | 'kind'>;

export const namesOf = ({ name, kind }: EntryTarget): readonly string[] => [name, ...(kind?.otherNames ?? [])];

export function acquireRequest(
  request: EntryRequest,
  lease: KeptLease,
  leftMs: number,
): ClientRequest & { readonly op: 'acquire' } {
  const { space, name, owner, value, kind } = request;
  const waitMs = request.waitMs === Number.POSITIVE_INFINITY ? undefined : request.waitMs;
  // A repeat of a waiting request never sends 0, which would differ from the request that may already be queued.
  const wait =
    waitMs === undefined ? {} : { waitMs: waitMs === 0 ? 0 : Math.min(MAX_WAIT_MS, Math.max(1, Math.ceil(leftMs))) };
  const wire = {
    op: 'acquire' as const,
    space,
    name,
    lease: lease.id,
    ...wait,
    ...(owner === undefined ? {} : { owner }),
    ...(value === undefined ? {} : { value }),
  };
  const traceparent = request.trace?.traceparent;
  if (traceparent !== undefined) Object.assign(wire, { traceparent });
  if (kind === undefined) return wire;
  return Object.assign(wire, kind, request.attempts && { holdId: request.attempts.id });
}

/** @param hasOverrun A cluster before version 10 refuses that, and a failed release is repeated without it. */
export function releaseRequest(
  { space, name, kind }: EntryTarget,
  { id: lease }: KeptLease,
  hasOverrun = false,
): ClientRequest {
  const caller = kind?.caller;
  if (hasOverrun)
    return { op: 'release', space, name, lease, ...(caller !== undefined && { caller }), endReason: 'maxHoldMs' };
  return caller === undefined ? { op: 'release', space, name, lease } : { op: 'release', space, name, lease, caller };
}
