import type { Blocker } from '@latchkey/contracts';
import type { Attributes, Context, Span, Tracer } from '@opentelemetry/api';
import { LOCK_HOLD, LOCK_WAIT } from '../diagnostics/channels.js';
import type { LockHoldEvent, LockWaitEvent } from '../diagnostics/events.js';
import type { Meters } from './meters.js';
import { context, isSpanContextValid, trace } from './peer.js';
import { endSpan, errorType } from './spans.js';
import { hasCode } from '../errors/latchkey-error.js';

const WAIT_OUTCOMES: Readonly<Record<string, string>> = {
  LOCK_HELD: 'held',
  LOCK_WAIT_TIMEOUT: 'timeout',
  DEADLOCK: 'deadlock',
  CLIENT_CLOSED: 'cancelled',
};
/** The outcomes that are not errors, because the caller asked for them, as with `tryAcquire` on a busy lock. */
const EXPECTED_OUTCOMES = new Set(['acquired', 'held', 'cancelled']);
const NO_ERROR = {};

export function followLocks(tracer: Tracer, meters: Meters): readonly (() => void)[] {
  /** The parent of the hold that follows each wait. */
  const parents = new WeakMap<LockWaitEvent, Context>();
  const stopWaits = LOCK_WAIT.follow((wait) => {
    const active = context.active();
    const span = tracer.startSpan('latchkey.lock.wait', { attributes: lockAttributes(wait) }, active);
    // The hold must be in the trace that waiters link to, also if the caller has none.
    parents.set(wait, trace.getSpan(active) === undefined ? trace.setSpan(active, span) : active);
    const ids = span.spanContext();
    if (isSpanContextValid(ids)) wait.traceparent = `00-${ids.traceId}-${ids.spanId}-0${ids.traceFlags & 1}`;
    const startMs = performance.now();
    return () => {
      const outcome = outcomeOfWait(wait);
      meters.waited((wait.failedAtMs ?? performance.now()) - startMs, wait.mode, outcome);
      endWait(span, wait, outcome);
    };
  });
  const stopHolds = LOCK_HOLD.follow((hold) => {
    const attributes = lockAttributes(hold.wait);
    attributes['latchkey.lock.fencing_token'] = hold.fencingToken;
    const span = tracer.startSpan('latchkey.lock.hold', { attributes }, parents.get(hold.wait));
    hold.around = (work) => context.with(trace.setSpan(context.active(), span), work);
    const startMs = performance.now();
    return () => {
      const outcome = outcomeOfHold(hold);
      if (hold.remainingMs !== undefined) span.setAttribute('latchkey.lock.remaining_ms', hold.remainingMs);
      meters.held(performance.now() - startMs, hold.wait.mode, outcome);
      if (outcome === 'lost') meters.lost(hold.wait.mode, errorType(hold.error));
      endSpan(span.setAttribute('latchkey.lock.outcome', outcome), outcome === 'lost' ? hold : NO_ERROR);
    };
  });
  return [stopWaits, stopHolds];
}

function lockAttributes({ names, mode, ttlMs }: LockWaitEvent): Attributes {
  const attributes: Attributes = { 'latchkey.lock.name': names[0], 'latchkey.lock.mode': mode };
  if (names.length > 1) attributes['latchkey.lock.names'] = [...names];
  if (ttlMs !== undefined) attributes['latchkey.lock.ttl_ms'] = ttlMs;
  return attributes;
}

function outcomeOfWait(wait: LockWaitEvent): string {
  if (!('error' in wait)) return 'acquired';
  const type = errorType(wait.error);
  // `AbortSignal.timeout` gives a TimeoutError. Any other reason is the caller's own, even if it is an error of Latchkey.
  if (wait.isAborted === true) return type === 'TimeoutError' ? 'timeout' : 'cancelled';
  return WAIT_OUTCOMES[type] ?? 'error';
}

function outcomeOfHold(hold: LockHoldEvent): string {
  if (!('error' in hold)) return 'released';
  // A timed hold is meant to be released by another process, and the client cannot tell that from a forced release.
  if (hasCode(hold.error, 'LOCK_NOT_HELD') && hold.error.details['reason'] === 'ended') return 'ended_elsewhere';
  return errorType(hold.error) === 'CLIENT_CLOSED' ? 'closed' : 'lost';
}

function endWait(span: Span, wait: LockWaitEvent, outcome: string): void {
  span.setAttribute('latchkey.lock.outcome', outcome);
  if (wait.fencingToken !== undefined) span.setAttribute('latchkey.lock.fencing_token', wait.fencingToken);
  for (const blocker of wait.waitedFor) {
    const [, traceId, spanId, flags = '0'] = blocker.traceparent?.split('-') ?? [];
    if (traceId === undefined || spanId === undefined) continue;
    const linked = { traceId, spanId, traceFlags: Number.parseInt(flags, 16), isRemote: true };
    span.addLink({ context: linked, attributes: holderAttributes(blocker) });
  }
  // On the span too, because the holder may have no trace, or one that is not sampled.
  const last = wait.waitedFor.at(-1);
  if (last !== undefined) span.setAttributes(holderAttributes(last));
  endSpan(span, EXPECTED_OUTCOMES.has(outcome) ? NO_ERROR : wait, wait.failedAtMs);
}

const holderAttributes = ({ lease, fencingToken, instance }: Blocker): Attributes => ({
  'latchkey.holder.lease': lease,
  'latchkey.holder.fencing_token': fencingToken,
  ...(instance !== null && {
    'latchkey.holder.name': instance.name,
    'latchkey.holder.host': instance.host,
    'latchkey.holder.pid': instance.pid,
  }),
});
