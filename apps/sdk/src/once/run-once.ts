import { jobResources, PROBLEM_AFTER_MS, type InstanceInfo } from '@latchkey/contracts';
import type { ClientCore } from '../client-core.js';
import {
  DeadlockError,
  hasCode,
  InvalidArgumentError,
  LatchkeyError,
  LockNotHeldError,
  OutcomeUnknownError,
} from '../errors/latchkey-error.js';
import { checkJobAccess } from '../jobs/access.js';
import { callJob } from '../jobs/call-job.js';
import { isOutage } from '../jobs/problems.js';
import { keyOfEntry, putJson, whileHeld } from '../jobs/records.js';
import type { KvClient } from '../kv/kv-client.js';
import type { KvEntry } from '../kv/kv-entry.js';
import { callFunction, enclosingEntries } from '../locks/call-chain.js';
import type { HeldEntry } from '../locks/held-entry.js';
import { afterRun, afterThrow } from '../locks/interrupted-run.js';
import type { LockContext } from '../locks/lock-handle.js';
import { exclusiveLock } from '../locks/lock-kinds.js';
import { HELD_BY_JOBS } from '../locks/held-by-jobs.js';
import { adviceFor, CHECKED_LATER, DURATION, FUNCTION, optionCheck, SIGNAL } from '../options/option-checks.js';
import { warnOnce } from '../options/option-warnings.js';
import { ExpiredRecords } from './expired-records.js';
import { readOnceRecord, storableResult, type OnceRecord } from './once-record.js';
import { unstoredResult } from './unstored-result.js';

const RETRY_DELAY_MS = 250;
/** A run is late if it takes this many times as long as the previous one. */
const LATE_FACTOR = 3;
const MAX_FOR_MS = 3_650 * 24 * 60 * 60 * 1_000;

export type RunOnceContext = LockContext & {
  /** Call it whenever the work has advanced. `latchkey problems` then takes a long run for a hung one only after a minute without a call. */
  readonly progress: () => void;
};

/** The success that made a call skip its function. */
export type RecordedRun = {
  readonly instance: InstanceInfo | null;
  readonly succeededAt: Date;
  readonly expiresAt: Date | null;
  /** Why its result was not stored, so that this call resolves to an object that throws when it is used. */
  readonly resultError?: string;
};

export type RunOnceOptions = {
  /** How long a success counts, from the end of its run and by the cluster's clock. Default: for ever. */
  readonly forMs?: number | undefined;
  /** How long to wait while another caller runs the function. Default: no limit. */
  readonly waitMs?: number | undefined;
  /** Cancels that wait, and the wait for room if the cluster is at its quota after the run. It does not stop a function that has begun. */
  readonly signal?: AbortSignal | undefined;
  /** Called in place of the function when a success is already recorded. A promise that it returns is awaited. */
  readonly onSkip?: ((run: RecordedRun) => unknown) | undefined;
};

type Work = (context: RunOnceContext) => unknown;
type Outcome = { readonly result?: unknown; readonly skipped?: RecordedRun };

const checkOptions = optionCheck<RunOnceOptions>(
  'runOnce',
  {
    forMs: CHECKED_LATER,
    waitMs: DURATION,
    signal: SIGNAL,
    onSkip: FUNCTION,
  },
  adviceFor(['maxHoldMs', 'timeoutMs', 'durationMs'], 'it cannot end its function, so set a time limit inside that'),
);

/** Runs a function under the lock `once/<name>`, unless the key of that name records a success. */
export class OnceRunner {
  readonly #expired: ExpiredRecords;

  constructor(
    private readonly core: ClientCore,
    private readonly kv: KvClient,
  ) {
    this.#expired = new ExpiredRecords(kv);
  }

  async run(name: string, work: Work, options: RunOnceOptions): Promise<unknown> {
    checkOptions(options);
    checkArguments(name, work, options);
    const { result, skipped } = await this.#outcomeOf(name, work, options);
    // Outside the lock, so that a slow callback delays no other caller.
    if (skipped !== undefined) await options.onSkip?.(skipped);
    return result;
  }

  async #outcomeOf(name: string, work: Work, options: RunOnceOptions): Promise<Outcome> {
    const { core, kv } = this;
    const { key } = jobResources('once', name);
    const { waitMs, signal, forMs = null } = options;
    const ownEntry = (): HeldEntry | undefined => enclosingEntries(core.queues).find(({ parts }) => parts.name === key);
    signal?.throwIfAborted();
    if (ownEntry() !== undefined) throw new DeadlockError(`${key} would wait for the call that encloses it`);
    // Checked first, because the work would otherwise run without being able to record its success.
    await checkJobAccess(core, 'once', name);
    const stored = await kv.get(key);
    if (stored !== null && expiryMs(stored, forMs) === Infinity) return skip(stored, options);
    const runLocked = async (held: LockContext): Promise<Outcome | null> => {
      const entry = ownEntry();
      if (entry === undefined) return null;
      HELD_BY_JOBS.add(entry);
      // The queue entry tells the cluster's time when this caller arrived, so no host's clock matters.
      const [latest, queued] = await Promise.all([kv.get(key), kv.get(keyOfEntry(entry))]);
      if (queued === null || entry.remainingMs === 0) return null;
      const arrivedAtMs = queued.updatedAt.getTime();
      if (latest !== null && (latest.modRevision !== stored?.modRevision || arrivedAtMs < expiryMs(latest, forMs)))
        return skip(latest, options);
      const { result, ...took } = await this.#call(entry, held, work, latest);
      const record: OnceRecord = { runOnce: true, instance: core.instance, forMs, ...took, ...storableResult(result) };
      await this.#store(entry, record, signal).catch((error: Error) => Promise.reject(afterRun(error, { result })));
      if (forMs !== null) await this.#expired.sweepBeside(key, { atMs: arrivedAtMs, revision: queued.modRevision });
      return record.resultError === undefined ? record : { ...record, result };
    };
    const limits = { ...(waitMs !== undefined && { waitMs }), ...(signal !== undefined && { signal }) };
    for (;;) {
      // Null: the lock was lost before the work began.
      const record = await exclusiveLock(core, key, {})
        .run(runLocked, limits)
        .catch(async (error: unknown) => {
          const isBusy = hasCode(error, 'LOCK_HELD', 'LOCK_WAIT_TIMEOUT') && error.details['name'] === key;
          if (!isBusy || stored === null) throw error;
          // The holder may only be finding out that the record still counts.
          const [hold] = await exclusiveLock(core, key, {}).history();
          if (hold === undefined || hold.acquiredAtMs >= expiryMs(stored, forMs)) throw error;
          return skip(stored, options);
        });
      if (record !== null) return record;
    }
  }

  /** Calls the function, and tells the cluster what distinguishes a long run from one that hangs. */
  async #call(
    entry: HeldEntry,
    held: LockContext,
    work: Work,
    previous: KvEntry | null,
  ): Promise<Pick<OnceRecord, 'result' | 'tookMs'>> {
    const { core } = this;
    const { clock } = core.platform;
    const startMs = clock.nowMs();
    let untilMs = previous && startMs + LATE_FACTOR * (readOnceRecord(previous).tookMs ?? 0);
    const progress = (): void => void (untilMs = Math.max(untilMs ?? 0, clock.nowMs() + PROBLEM_AFTER_MS));
    const running = callFunction(core.work, entry.name, entry, () => callJob(work, Object.assign(held, { progress })));
    void core.queues.reports.whileWorking(entry.parts, running, () => untilMs);
    const result = await running.catch((error: unknown) => {
      const loss = entry.checkLoss();
      if (!held.signal.aborted) core.queues.reports.send('failed', entry.parts);
      throw loss === null ? error : afterThrow(error, loss, held.signal);
    });
    const tookMs = Math.round(clock.nowMs() - startMs);
    return { result, ...(LATE_FACTOR * tookMs > PROBLEM_AFTER_MS && { tookMs }) };
  }

  /**
   * Records the success. A function that has lost its lock may have returned only because its signal aborted, so that
   * is not recorded. While the record has to wait, the lock keeps other callers from repeating the work.
   */
  async #store(entry: HeldEntry, record: OnceRecord, cancel: AbortSignal | undefined): Promise<void> {
    const { name: key, lease } = entry.parts;
    const info = { details: { hasRun: true } };
    const unrecorded = `${key} has run, but no success is recorded, so the next caller will run it again`;
    // A function that has released the lock itself has lost nothing.
    const conditions = entry.isReleased ? [] : whileHeld(entry);
    let mayBeStored = false;
    while (entry.isReleased ? lease.isLive : !entry.signal.aborted) {
      try {
        const store = this.kv.txn().if(...conditions);
        if ((await store.then(putJson(key, record)).commit()).succeeded) return;
        break;
      } catch (error) {
        mayBeStored ||= hasCode(error, 'OUTCOME_UNKNOWN');
        if (hasCode(error, 'QUOTA_EXCEEDED') && cancel?.aborted !== true)
          warnOnce(
            'LATCHKEY_RECORD_DELAYED',
            `${key} has run, and waits for room to record that. If this process ends first, the next caller will run it again: ${error.message}`,
          );
        else if (!isOutage(error)) {
          if (mayBeStored) break;
          throw error instanceof LatchkeyError ? withPreface(error, unrecorded, info.details) : error;
        }
        await this.core.sleeps.sleep(RETRY_DELAY_MS);
      }
    }
    const ended = { ...info, cause: entry.signal.reason };
    if (mayBeStored) throw new OutcomeUnknownError(`${key} has run, but no node confirmed its record`, ended);
    throw new LockNotHeldError(`${unrecorded}: its lock was lost`, ended);
  }
}

/**
 * Adds a preface to an error's message, and keeps its class and code. It returns a copy, because several requests can
 * share one error.
 */
function withPreface(error: LatchkeyError, preface: string, details: object): LatchkeyError {
  const info = { details: { ...error.details, ...details }, cause: error };
  const copy = new LatchkeyError(error.code, `${preface}: ${error.message}`, info);
  return Object.assign(Object.setPrototypeOf(copy, Object.getPrototypeOf(error)), { name: error.name });
}

/**
 * When a record expires. The shorter period counts, so that adding `forMs` to a call also limits an existing record.
 */
const expiryMs = (stored: KvEntry, forMs: number | null): number =>
  stored.updatedAt.getTime() + Math.min(forMs ?? Infinity, readOnceRecord(stored).forMs ?? Infinity);

function skip(stored: KvEntry, { forMs }: RunOnceOptions): Outcome {
  const { result, instance, resultError } = readOnceRecord(stored);
  const untilMs = expiryMs(stored, forMs ?? null);
  const expiresAt = untilMs === Infinity ? null : new Date(untilMs);
  const run = { instance, succeededAt: stored.updatedAt, expiresAt };
  if (resultError === undefined) return { result, skipped: run };
  return { result: unstoredResult(stored.key, resultError), skipped: { ...run, resultError } };
}

function checkArguments(name: string, work: Work, options: RunOnceOptions): void {
  const { forMs = 1 } = options;
  if (typeof name !== 'string' || name === '')
    throw new InvalidArgumentError('runOnce() needs a name', { details: { field: 'name' } });
  if (typeof work !== 'function')
    throw new InvalidArgumentError('runOnce() needs a function after the name', { details: { field: 'work' } });
  if (!Number.isInteger(forMs) || forMs < 1 || forMs > MAX_FOR_MS)
    throw new InvalidArgumentError('forMs must be whole milliseconds, from 1 ms to 10 years', {
      details: { field: 'forMs' },
    });
}
