import type { CronRunRecord, WireComparison } from '@latchkey/contracts';
import { isOffSchedule, type JobView, type KeyChange, type RunEnd } from '@latchkey/job-status';
import { withEndpoints } from '@latchkey/text';
import type { ClientCore } from '../client-core.js';
import { hasCode } from '../errors/latchkey-error.js';
import { storedError } from '../jobs/failures.js';
import { isOutage } from '../jobs/problems.js';
import { jsonOf, whileHeld } from '../jobs/records.js';
import { commitChange } from '../jobs/sdk-control-store.js';
import { toBytes } from '../kv/text-codec.js';
import type { HeldEntry } from '../locks/held-entry.js';
import { CheckpointWriter } from '../jobs/checkpoint-writer.js';
import type { RequestPort } from '../requests/request-port.js';
import { RETRY_DELAY_MS } from '../waiting/backoff.js';
import type { ClaimStorage } from './claim-storage.js';
import type { CronDefinition, CronHost } from './cron-definition.js';
import type { Start } from './decision.js';
import { MAX_INTERRUPTIONS, streakOf } from './interruptions.js';
import type { StoredRun } from './job-storage.js';
import { timeOf } from './missed-runs.js';
import { afterWrites, checkpointKey, endChange, resumesCheckpoint, startChange } from './record-changes.js';
import { withRetry } from './retries.js';
import { endOf } from './run-machine.js';

type RunNote = Omit<RunEnd, 'outcome'>;
type Records = Readonly<{ host: CronHost; job: CronDefinition; core: ClientCore; claims: ClaimStorage }> & {
  readRecords(): Promise<JobView>;
  commit(view: JobView, change: KeyChange, conditions?: readonly WireComparison[]): Promise<JobView | null>;
  warnOnce(message: string): void;
};

const throughOutages = ({ requests, sleeps }: ClientCore, signal: AbortSignal): Pick<RequestPort, 'call'> => ({
  call: async (request, options) => {
    // A try that has timed out may still be in flight, and must not overwrite a later checkpoint.
    for (let used = options; ; used = { ...options, afterAllEarlier: true }) {
      try {
        return await requests.call(request, used);
      } catch (error) {
        if (!isOutage(error) || !(await sleeps.sleep(RETRY_DELAY_MS, signal))) throw error;
      }
    }
  },
});

/** What one run stores: its start, its checkpoints and its outcome. */
export class RunRecord implements StoredRun {
  checkpoint: unknown;
  saves: Promise<unknown> | undefined;
  #record: CronRunRecord;
  #writer: CheckpointWriter | undefined;
  #noted: Promise<void> | undefined;

  constructor(
    private readonly store: Records,
    private readonly hold: HeldEntry,
    private view: JobView,
    private readonly start: Start,
  ) {
    const { host, job, core } = store;
    const { fireTimeMs, attempt, lostLocks, request, failures = 0 } = start;
    this.#record = {
      fireTimeMs,
      attempt,
      fencingToken: hold.fencingToken,
      startedAtMs: host.clock.nowMs(),
      endedAtMs: null,
      outcome: 'running',
      error: null,
      instance: core.instance,
      catchUp: job.catchUp,
      ...(job.runsAll && { runsAll: true }),
      // The caller of a requested run waits for its outcome, and decides what comes next.
      ...(job.retry && !request && { retry: { attempt: failures + 1, attempts: job.retry.attempts } }),
      ...(job.timeoutMs !== undefined && { timeoutMs: job.timeoutMs }),
      ...(lostLocks > 0 && { lostLocks }),
      ...(request && { request }),
      ...(start.slot === 'extra' && isOffSchedule(view, fireTimeMs, host.clock.nowMs()) && { isOffSchedule: true }),
    };
  }

  async begin(): Promise<this | null> {
    const { view, start, store, hold } = this;
    const { kv } = store.claims.client;
    const saved = resumesCheckpoint(view, start) ? await kv.get(checkpointKey(view, start.fireTimeMs)) : null;
    this.checkpoint = saved === null ? undefined : jsonOf(saved);
    const unfinished = start.reason === 'unfinished' ? view[start.slot] : null;
    const streak = streakOf(unfinished, JSON.stringify(this.checkpoint));
    if (unfinished !== null && (streak.interruptions ?? 0) >= MAX_INTERRUPTIONS) return this.#giveUp(unfinished);
    this.#record = { ...this.#record, ...streak };
    const started = await store
      .commit(view, startChange(view, start, this.#record), whileHeld(hold))
      .catch((error: unknown) => {
        // If the start was stored, it must not look like a crash.
        if (hasCode(error, 'OUTCOME_UNKNOWN')) void this.end(endOf('startCutShort'), error, null);
        throw error;
      });
    if (started === null) return null;
    this.view = started;
    hold.signal.addEventListener('abort', this.#noteRelease);
    return this;
  }

  /** Stores the last run as `failed`. The replicas and the tools of every release show that outcome, and do not repeat it. */
  async #giveUp({ interruptedBy: _cause, ...unfinished }: CronRunRecord): Promise<null> {
    const { host, job } = this.store;
    const why = `its run was interrupted ${MAX_INTERRUPTIONS} times in a row without a new checkpoint`;
    const end = { endedAtMs: unfinished.endedAtMs ?? host.clock.nowMs(), error: `given up: ${why}` };
    const change = endChange(this.view, this.start.slot, { ...unfinished, ...end, ...endOf('givenUp') });
    if (change !== null && (await this.store.commit(this.view, change, whileHeld(this.hold))) !== null)
      host.log.error(
        `${job.name} gives up on ${timeOf(unfinished.fireTimeMs)}: ${why}. Check whether the run makes its process restart, as by failing a liveness probe`,
      );
    return null;
  }

  /** It retries through an outage until the run's signal aborts, because a run that throws is not repeated. */
  save(checkpoint: unknown, signal: AbortSignal): Promise<void> {
    const { job, core } = this.store;
    const warning = `${job.name} saves checkpoints, but without catchUp only "latchkey jobs --run" resumes a run`;
    if (!job.catchUp && !job.retry) this.store.warnOnce(warning);
    this.#writer ??= new CheckpointWriter(throughOutages(core, signal));
    const saving = this.#writer.save(this.hold, checkpointKey(this.view, this.start.fireTimeMs), checkpoint);
    this.saves = Promise.allSettled([this.saves, saving]).then(() => undefined);
    return saving;
  }

  /** Only a timeout replaces a note. */
  note(note: RunNote): Promise<void> {
    if (this.#noted === undefined) return (this.#noted = this.#putNote(note));
    return note.timedOutAtMs === undefined ? this.#noted : this.#noted.then(() => this.#putNote(note));
  }

  async #putNote(note: RunNote): Promise<void> {
    const { core } = this.store;
    const { lease } = this.hold.parts;
    const key = this.view.keys[this.start.slot];
    const { modRevision: ifRevision = 0, value: before = '' } = this.view.records.get(key) ?? {};
    const value = JSON.stringify({ ...this.#record, ...note }).padEnd(before.length);
    do {
      try {
        // The session is named, and nothing is awaited first, so that the note is sent even if `close()` has begun.
        const session = lease.isLive ? { session: lease.id } : {};
        const { revision } = await core.requests.call({ op: 'put', key, value: toBytes(value), ifRevision }, session);
        return void (this.view = afterWrites(this.view, [{ key, value }], revision));
      } catch (error) {
        if (!isOutage(error)) return;
      }
    } while (await core.sleeps.sleep(RETRY_DELAY_MS));
  }

  end(end: RunEnd, error: unknown, known: JobView | null = this.view): Promise<void> {
    const { core, host, job } = this.store;
    this.hold.signal.removeEventListener('abort', this.#noteRelease);
    const text = error === undefined ? null : storedError(core, error);
    const record = { ...this.#record, ...end, endedAtMs: host.clock.nowMs(), error: text };
    return this.#store(withRetry(record, job, host.log), known);
  }

  /**
   * It retries through an outage, because a run without an outcome counts as crashed.
   * @param known null if the start's outcome is unknown. It can then still be stored, until the cluster has ended the hold.
   */
  async #store(record: CronRunRecord, known: JobView | null): Promise<void> {
    const { core, host, job } = this.store;
    let mayStartLate = known === null;
    for (let view = known; ; view = null) {
      try {
        view ??= await this.store.readRecords();
        const change = endChange(view, this.start.slot, record);
        if (change === null && mayStartLate) {
          mayStartLate = (await commitChange(core, { ifRevisions: {}, writes: [] }, whileHeld(this.hold))) !== null;
          if (mayStartLate && !(await core.sleeps.sleep(RETRY_DELAY_MS))) return;
        } else if (change === null || (await this.store.commit(view, change))) return;
      } catch (error) {
        if (hasCode(error, 'CLIENT_CLOSED')) return;
        if (hasCode(error, 'QUOTA_EXCEEDED') && record.error !== null)
          return this.#store({ ...record, error: null }, view);
        if (!isOutage(error) && !hasCode(error, 'COMPACTED'))
          return host.log.warn(`${job.name} could not record its outcome: ${withEndpoints(String(error), error)}`);
        if (!(await core.sleeps.sleep(RETRY_DELAY_MS))) return;
      }
    }
  }

  /** The signal aborts before a release is sent, so the next holder finds this key and does not take the run for crashed. */
  readonly #noteRelease = (): void => {
    const { client, keys } = this.store.claims;
    const { isReleased, fencingToken, parts } = this.hold;
    if (isReleased) client.kv.put(keys.released, `${fencingToken}`, { lease: parts.lease.id }).catch(() => undefined);
  };
}
