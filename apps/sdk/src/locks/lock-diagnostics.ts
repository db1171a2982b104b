import { isTraceparent, MAX_BLOCKERS, type Blocker, type InstanceInfo } from '@latchkey/contracts';
import { LOCK_HOLD, LOCK_WAIT } from '../diagnostics/channels.js';
import type { LockHoldEvent, LockWaitEvent } from '../diagnostics/events.js';
import { hasCode } from '../errors/latchkey-error.js';
import { warnOnce } from '../option-warnings.js';
import type { Clock } from '../ports/clock.js';
import { namesOf, type EntryRequest, type EntryTrace } from './entry-request.js';
import type { HeldEntry } from './held-entry.js';

/** How long no trace context is sent after a node before 0.3 has refused one. */
const REFUSAL_MS = 60_000;
const NONE: readonly Blocker[] = [];

/** A plain lock that callers of this client wait for or hold. They take turns in the client, so no node sees them wait. */
type LocalLock = { userCount: number; holdCount: number; isHeld: boolean; readonly lastHolds: Blocker[] };

/** Publishes the waits and holds of one client. */
export class LockDiagnostics {
  readonly #locals = new Map<string, LocalLock>();
  #refusedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly clock: Clock,
    private readonly instance: InstanceInfo | null,
  ) {}

  get hasSubscribers(): boolean {
    return LOCK_WAIT.hasSubscribers || LOCK_HOLD.hasSubscribers;
  }

  async observe(request: EntryRequest, acquire: (traced: EntryRequest) => Promise<HeldEntry>): Promise<HeldEntry> {
    const wait: LockWaitEvent = { names: namesOf(request), mode: request.kind?.mode ?? 'exclusive', waitedFor: NONE };
    LOCK_WAIT.start(wait);
    const { space, name, waitMs, signal, owner, kind } = request;
    const local = kind === undefined ? this.#join(name) : null;
    const holdsBefore = local === null ? 0 : local.holdCount - Number(local.isHeld);
    const end = (): void => {
      if (local !== null && local.holdCount > holdsBefore)
        addBlockers(wait, local.lastHolds.slice(holdsBefore - local.holdCount));
      LOCK_WAIT.end(wait);
    };
    try {
      const entry = await acquire({ space, name, waitMs, signal, owner, kind, trace: this.#traceOf(wait) });
      wait.fencingToken = entry.fencingToken;
      end();
      this.#hold(entry, wait, local);
      return entry;
    } catch (error) {
      wait.error = error;
      end();
      if (local !== null) this.#leave(name, local);
      throw error;
    }
  }

  #traceOf(wait: LockWaitEvent): EntryTrace | undefined {
    const traceparent = checkedTraceparent(wait);
    if (traceparent === null || this.clock.nowMs() < this.#refusedUntilMs) return undefined;
    const trace: EntryTrace = {
      traceparent,
      granted: (waitedFor) => addBlockers(wait, waitedFor),
      failed: (error) => {
        if (hasCode(error, 'LOCK_HELD', 'LOCK_WAIT_TIMEOUT')) addBlockers(wait, error.details['waitedFor']);
        if (!hasCode(error, 'INVALID_ARGUMENT') || error.details['field'] !== 'traceparent') return false;
        this.#refusedUntilMs = this.clock.nowMs() + REFUSAL_MS;
        trace.traceparent = undefined;
        return true;
      },
    };
    return trace;
  }

  #hold(entry: HeldEntry, wait: LockWaitEvent, local: LocalLock | null): void {
    const { fencingToken, lease, name } = entry.parts;
    if (local !== null) {
      const traceparent = wait.traceparent ?? null;
      local.lastHolds.push({ lease: lease.id, fencingToken, instance: this.instance, traceparent });
      if (local.lastHolds.length > MAX_BLOCKERS) local.lastHolds.shift();
      local.holdCount += 1;
      local.isHeld = true;
    }
    const hold: LockHoldEvent = { wait, fencingToken };
    LOCK_HOLD.start(hold);
    entry.around = hold.around;
    entry.whenEnded((loss) => {
      if (local !== null) {
        local.isHeld = false;
        this.#leave(name, local);
      }
      if (loss !== null) hold.error = loss;
      LOCK_HOLD.end(hold);
    });
  }

  #join(name: string): LocalLock {
    const local = this.#locals.get(name) ?? { userCount: 0, holdCount: 0, isHeld: false, lastHolds: [] };
    if (local.userCount === 0) this.#locals.set(name, local);
    local.userCount += 1;
    return local;
  }

  #leave(name: string, local: LocalLock): void {
    local.userCount -= 1;
    if (local.userCount === 0) this.#locals.delete(name);
  }
}

/** A subscriber's mistake must not fail the lock. */
function checkedTraceparent({ traceparent }: LockWaitEvent): string | null {
  if (isTraceparent(traceparent)) return traceparent;
  if (traceparent !== undefined)
    warnOnce(
      'LATCHKEY_TRACEPARENT',
      'a subscriber has set a traceparent that is not of W3C version 00; it is not sent',
    );
  return null;
}

/** A call may ask the cluster several times, and hear of the same holder again. */
function addBlockers(wait: LockWaitEvent, blockers: unknown): void {
  if (!Array.isArray(blockers)) return;
  const all: readonly Blocker[] = [...wait.waitedFor, ...blockers];
  const distinct = [...new Map(all.map((each) => [each.fencingToken, each])).values()];
  wait.waitedFor = distinct.sort((one, other) => one.fencingToken - other.fencingToken).slice(-MAX_BLOCKERS);
}
