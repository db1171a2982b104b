import type { ErrorBody, OperationName } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import { leaseId, type StateReader } from '@latchkey/state-machine';
import { limitReached } from '../options/limit-options.js';

/** The shortest delay that a refusal asks for. It is long enough that a client retries in batches. */
const MIN_RETRY_AFTER_MS = 100;
const SECOND_MS = 1_000;
const PRUNE_INTERVAL_MS = 60_000;

const ESSENTIAL_OPERATIONS: ReadonlySet<unknown> = new Set<OperationName>([
  'leaseKeepAlive',
  'leaseRevoke',
  'leaseAbandon',
  'release',
  'holdRelease',
  'watchHold',
  'cancel',
  'unwatch',
  'watchEvictions',
  'watchRollouts',
  'rolloutHealth',
]);

/** Whether the operation keeps or frees what the caller already holds. No limit per identity refuses it. */
export const isEssential = (op: unknown): boolean => ESSENTIAL_OPERATIONS.has(op);

/** Released SDKs ask for this lease, which no node chooses, to learn that their node has every committed write. */
const PROBED_LEASE = leaseId('7fffffffffffffff');

/** Whether the request is that probe. Idle clients send it, so it does not count, unless a client has granted that lease. */
export function isProbe(request: unknown, reader: Pick<StateReader, 'lease'>): boolean {
  const { op, id }: Record<string, unknown> = Object(request);
  return op === 'leaseInfo' && id === PROBED_LEASE && reader.lease(PROBED_LEASE) === null;
}

type Bucket = { tokens: number; filledAtMs: number; readonly refusal: ErrorBody };

/** A token bucket for each identity that holds one second's worth of requests. */
export class RequestRates {
  private readonly buckets = new Map<string, Bucket>();
  private prunedAtMs = 0;

  constructor(
    private readonly clock: Pick<Clock, 'nowMs'>,
    private readonly perSecond: number,
  ) {}

  /** Counts one request, or returns its refusal. */
  take(identity: string): ErrorBody | null {
    return this.check(identity, 1);
  }

  /** Like `take`, but counts nothing. */
  peek(identity: string): ErrorBody | null {
    return this.check(identity, 0);
  }

  private check(identity: string, cost: number): ErrorBody | null {
    const { perSecond } = this;
    if (perSecond === 0) return null;
    const nowMs = this.clock.nowMs();
    const bucket = this.buckets.get(identity) ?? this.add(identity, nowMs);
    bucket.tokens = Math.min(perSecond, bucket.tokens + ((nowMs - bucket.filledAtMs) * perSecond) / SECOND_MS);
    bucket.filledAtMs = nowMs;
    if (bucket.tokens < 1) return bucket.refusal;
    bucket.tokens -= cost;
    return null;
  }

  private add(identity: string, nowMs: number): Bucket {
    const { buckets, perSecond } = this;
    if (nowMs - this.prunedAtMs > PRUNE_INTERVAL_MS) {
      this.prunedAtMs = nowMs;
      for (const [name, { filledAtMs }] of buckets) if (nowMs - filledAtMs > SECOND_MS) buckets.delete(name);
    }
    const retryAfterMs = Math.max(MIN_RETRY_AFTER_MS, Math.ceil(SECOND_MS / perSecond));
    const bucket = {
      tokens: perSecond,
      filledAtMs: nowMs,
      refusal: limitReached(identity, 'requestRate', perSecond, retryAfterMs),
    };
    buckets.set(identity, bucket);
    return bucket;
  }
}
