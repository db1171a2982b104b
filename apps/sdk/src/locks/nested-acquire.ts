import { hasCode } from '../errors/latchkey-error.js';
import { namesOf, type ClaimPlace, type ClaimRequest } from './claim-request.js';
import type { Claim } from './claim.js';
import type { Claims } from './claims.js';

/** As many as a node accepts. */
const MAX_HELD_TOKENS = 64;

/** Whether holding `held` gives everything that `wanted` asks for. */
export function covers(held: ClaimPlace, wanted: ClaimPlace): boolean {
  const names = namesOf(held);
  if (!namesOf(wanted).every((name) => names.includes(name))) return false;
  const { mode = 'exclusive', permits, weight = 1 } = held.kind ?? {};
  if (mode === 'exclusive') return true;
  return mode === wanted.kind?.mode && permits === wanted.kind.permits && weight >= (wanted.kind.weight ?? 1);
}

/** Acquires inside other locks' `run`, and tells the cluster what stays held meanwhile so that it can detect a deadlock. */
export async function acquireNested(claims: Claims, request: ClaimRequest, chain: readonly Claim[]): Promise<Claim> {
  // `lock(name)` queues behind its own chain: the outer call may not be awaiting it.
  const blocked = request.kind?.mode === undefined ? chain.filter(({ parts }) => !covers(parts, request)) : chain;
  const holding = blocked.slice(-MAX_HELD_TOKENS).map(({ fencingToken }) => fencingToken);
  if (request.kind !== undefined) return claims.acquire({ ...request, kind: { ...request.kind, holding } });

  const untilMs = claims.nowMs() + (request.waitMs ?? Number.POSITIVE_INFINITY);
  const leftMs = (): number => Math.max(1, untilMs - claims.nowMs());
  try {
    // A free lock closes no cycle, and is acquired the same way on every cluster version.
    if (!claims.hasTurnTaken(request)) return await claims.acquire({ ...request, waitMs: 0 });
  } catch (error) {
    const mayRecover = hasCode(error, 'UNAVAILABLE', 'OVERLOADED') && claims.nowMs() < untilMs;
    if (!mayRecover && !hasCode(error, 'LOCK_HELD', 'LOCK_WAIT_TIMEOUT')) throw error;
  }
  try {
    return await claims.acquire({ ...request, waitMs: leftMs(), kind: { caller: claims.newCaller(), holding } });
  } catch (error) {
    if (!hasCode(error, 'UPGRADE_REQUIRED')) throw error;
    return claims.acquire({ ...request, waitMs: leftMs() });
  }
}
