import { MAX_VALUE_BYTES, type CronReplicaRecord } from '@latchkey/contracts';
import { hasSchedule, type JobView } from '@latchkey/job-status';
import { hasCode, InvalidArgumentError } from '../errors/latchkey-error.js';
import { withdraw, withSession } from '../jobs/session-scope.js';
import { RETRY_DELAY_MS } from '../waiting/backoff.js';
import { childController } from '../waiting/races.js';
import type { KeptLease } from '../session/kept-lease.js';
import { checkByWrite } from './clock-checks.js';
import type { FullStorage } from './full-storage.js';
import { scheduleChange } from './record-changes.js';

/** How often a replica tries again to write records that it has no grant for. */
const GRANT_CHECK_MS = 60_000;

/** Whether the last replica with the stored schedule has gone, as after a deploy that was rolled back half way. */
const isScheduleStale = ({ known, schedules }: JobView): boolean =>
  !known.some((each) => each.untilMs === null && hasSchedule(schedules, each));

/** Tells the cluster that this replica has the job, and with which schedules. */
export class CronPresence {
  #lease: KeptLease | null = null;
  #definedUnder: KeptLease | null = null;
  #withdrawn: Promise<void> | undefined;
  #stuckFireTimeMs: number | null = null;
  /** Aborts when the replica's record must be written again. */
  #shown = new AbortController();

  /** @throws InvalidArgumentError if no cluster could store the schedule, from which a backlog is counted. Other jobs fire without it */
  constructor(readonly store: FullStorage) {
    if (store.job.runsAll && Buffer.byteLength(JSON.stringify(this.#record)) > MAX_VALUE_BYTES)
      throw new InvalidArgumentError(
        `the schedule of the job ${store.job.name} is too long for catchUp 'all': its record exceeds ${MAX_VALUE_BYTES / 1_024} KiB`,
        { details: { field: 'expression' } },
      );
  }

  get #record(): CronReplicaRecord {
    const { schedules, catchUp, runsAll, compactHistory } = this.store.job;
    return {
      schedules,
      instance: this.store.core.instance,
      obeysControls: true,
      catchUp,
      ...(runsAll && { runsAll }),
      ...(compactHistory && { compactHistory }),
      ...(this.#stuckFireTimeMs !== null && { stuckFireTimeMs: this.#stuckFireTimeMs }),
    };
  }

  /** Stores this replica's schedules as the job's. With a lease, it shows the replica in the same transaction. */
  async define(nowMs: number, lease?: KeptLease): Promise<void> {
    const { store } = this;
    const record = this.#record;
    const own = lease ? [{ key: store.keys.replicas + lease.id, value: JSON.stringify(record), isLeased: true }] : [];
    for (;;) {
      const view = await store.readRecords();
      if (store.host.stopping.aborted || lease?.isLive === false) return;
      this.#lease = lease ?? this.#lease;
      // An old replica that only updates its record must not take the job back from a new schedule.
      const isUpdate = this.#definedUnder === lease && own.some(({ key }) => view.records.has(key));
      const { ifRevisions = {}, writes = [] } = (isUpdate ? null : scheduleChange(view, store.job, nowMs)) ?? {};
      if (writes.length + own.length === 0) return;
      if (await store.commit(view, { ifRevisions, writes: [...writes, ...own] })) return;
    }
  }

  /** Shows which run this replica waits for, or with null that it runs the job again. */
  showStuck(fireTimeMs: number | null): void {
    this.#stuckFireTimeMs = fireTimeMs;
    this.#shown.abort();
  }

  /** Writes again what an operator has deleted, or a replica with another schedule has left behind. */
  async repair(view: JobView): Promise<void> {
    const lease = this.#lease?.isLive ? this.#lease : undefined;
    const isMissing = lease !== undefined && !view.records.has(view.keys.replicas + lease.id);
    if (isMissing || (isScheduleStale(view) && (this.store.job.catchUp || view.known.length > 0)))
      await this.define(this.store.host.clock.nowMs(), isMissing ? lease : undefined);
  }

  /** Shows this replica in `latchkey jobs`, under each new session until the job stops. */
  async announce(attempted: () => void): Promise<void> {
    const { store } = this;
    const { core } = store;
    const { stopping, clock } = store.host;
    // A fire time that passes while the cluster is out of reach belongs to the job already.
    let startMs: number | null = clock.nowMs();
    while (!stopping.aborted && !core.closing.aborted) {
      try {
        await withSession(core, stopping, async (lease, session) => {
          const { signal } = (this.#shown = childController(session));
          await this.define(startMs ?? clock.nowMs(), lease);
          this.#definedUnder = lease;
          startMs = null;
          store.mayRecord = true;
          attempted();
          while (store.mayRecord && !signal.aborted && (await core.sleeps.sleep(GRANT_CHECK_MS, signal)))
            await checkByWrite(core, store.keys);
        });
      } catch (error) {
        if (hasCode(error, 'TOO_LARGE'))
          store.warnOnce(
            `the schedule of ${store.job.name} is too long to store, so "latchkey jobs" cannot show or run it: ${error.message}`,
            'size',
          );
        // Any other refusal also stops the next fire time, which reports it.
        if (hasCode(error, 'PERMISSION_DENIED') && !store.job.catchUp) store.stopRecording(error);
        attempted();
        await core.sleeps.sleep(store.mayRecord ? RETRY_DELAY_MS : GRANT_CHECK_MS, stopping);
      }
    }
    attempted();
    if (!core.closing.aborted) await this.withdraw();
  }

  /** Undoes `announce`, because the client may outlive the job. */
  async withdraw(): Promise<void> {
    const { core, keys, mayRecord } = this.store;
    if (this.#lease !== null && mayRecord)
      await (this.#withdrawn ??= withdraw(core, this.#lease, [keys.replicas + this.#lease.id]));
  }
}
