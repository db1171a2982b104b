import type { CronKeys, WireComparison, WireOperation } from '@latchkey/contracts';
import { despiteCompaction, readJobView, viewOf, type JobView, type KeyChange } from '@latchkey/job-status';
import type { ClientCore } from '../client-core.js';
import { hasCode, type LatchkeyError } from '../errors/latchkey-error.js';
import { checkJobAccess, checkKeyAccess } from '../jobs/access.js';
import { addGrantCommands } from '../jobs/grant-commands.js';
import { commitChange, rangeReaderOf } from '../jobs/sdk-control-store.js';
import { compare } from '../kv/comparison.js';
import { toText } from '../kv/text-codec.js';
import type { HeldEntry } from '../locks/held-entry.js';
import { withCheckedClaim, type ClaimStorage } from './claim-storage.js';
import { checkByWrite } from './clock-checks.js';
import type { CronDefinition, CronHost } from './cron-definition.js';
import type { Start } from './decision.js';
import { maxHistoryBytes, shortened } from './history-room.js';
import type { JobStorage, StoredRun } from './job-storage.js';
import { timeOf } from './missed-runs.js';
import { afterWrites } from './record-changes.js';
import { RunRecord } from './run-record.js';

/** Reads and writes all keys of one job. Without a grant on its records or room for them, it falls back on the claim. */
export class FullStorage implements JobStorage {
  readonly keys: CronKeys;
  mayRecord = true;
  readonly #warned = new Set<string>();

  constructor(
    readonly host: CronHost,
    readonly job: CronDefinition,
    readonly core: ClientCore,
    readonly claims: ClaimStorage,
  ) {
    this.keys = claims.keys;
  }

  warnOnce(message: string, topic: string = message): void {
    if (!this.#warned.has(topic)) this.host.log.warn(message);
    this.#warned.add(topic);
  }

  async checkAccess(): Promise<void> {
    await checkJobAccess(this.core, 'job', this.job.name);
    await checkKeyAccess(this.core, this.keys.records).catch((error: unknown) => {
      if (!hasCode(error, 'PERMISSION_DENIED')) throw error;
      if (!this.job.catchUp) return this.stopRecording(error);
      addGrantCommands(error, [{ kind: 'job', name: this.job.name }]);
      throw error;
    });
    await checkByWrite(this.core, this.keys);
  }

  /** Stops using the records after a refusal. A role may have only the claim and the lock. */
  stopRecording(refusal: LatchkeyError): void {
    const { name } = this.job;
    this.mayRecord = false;
    addGrantCommands(refusal, [{ kind: 'job', name }]);
    this.warnOnce(`"latchkey jobs" will show only the last fire time of ${name}: ${refusal.message}`, 'grant');
    if (this.job.retry) this.warnOnce(`${name} is not retried until its role has the keys ${this.keys.records}`);
  }

  async read(unlessClaimedMs: number | null = null): Promise<JobView> {
    if (!this.mayRecord) return this.claims.read();
    try {
      return await (unlessClaimedMs === null ? this.readRecords() : this.#readUnlessClaimed(unlessClaimedMs));
    } catch (error) {
      if (this.job.catchUp || !hasCode(error, 'PERMISSION_DENIED')) throw error;
      const view = await this.claims.read();
      this.stopRecording(error);
      return view;
    }
  }

  async readRecords(): Promise<JobView> {
    return withCheckedClaim(await despiteCompaction(() => readJobView(rangeReaderOf(this.core), this.job.name)));
  }

  /** One request, because the identity may have a rate limit. All replicas but one find the fire time claimed. */
  async #readUnlessClaimed(fireTimeMs: number): Promise<JobView> {
    const { claim, job, run, extra, released, pause, request, summary, history, replicas, checkpoints } = this.keys;
    const read = (key: string): WireOperation => ({ op: 'range', range: { key } });
    const { responses, revision } = await this.core.requests.call({
      op: 'txn',
      compare: [compare(claim).value.equals(timeOf(fireTimeMs))],
      success: [read(claim)],
      failure: [
        ...[claim, job, run, extra, released, pause, request, summary, history].map(read),
        { op: 'range', range: { prefix: replicas } },
        { op: 'range', range: { prefix: checkpoints }, keysOnly: true },
      ],
    });
    const found = responses.flatMap((response) => (response.op === 'range' ? response.records : []));
    const records = found.map((record) => ({ ...record, value: toText(record.value) }));
    return withCheckedClaim(viewOf(this.job.name, records, revision));
  }

  async begin(view: JobView, start: Start, entry: HeldEntry): Promise<StoredRun | null> {
    if (!this.mayRecord) return this.claims.begin(view, start);
    try {
      return await new RunRecord(this, entry, view, start).begin();
    } catch (error) {
      if (this.job.catchUp || start.reason !== 'due' || !hasCode(error, 'PERMISSION_DENIED', 'QUOTA_EXCEEDED'))
        throw error;
      // Without a record, a failed run would lose the retries that the job declares.
      if (this.job.retry !== undefined && error.code === 'QUOTA_EXCEEDED') throw error;
      const run = await this.claims.begin(view, start);
      if (error.code === 'PERMISSION_DENIED') this.stopRecording(error);
      return run;
    }
  }

  /**
   * Returns the view after the change, or null if a condition did not hold. A job matters more than its history, so a
   * change for which the cluster has no room is sent again without that, and then without the summary.
   */
  async commit(view: JobView, change: KeyChange, conditions?: readonly WireComparison[]): Promise<JobView | null> {
    try {
      const writes = this.#fitted(change.writes);
      const revision = await commitChange(this.core, { ...change, writes }, conditions);
      return revision === null ? null : afterWrites(view, writes, revision);
    } catch (error) {
      const optional: readonly string[] = [this.keys.history, this.keys.summary];
      const present = optional.filter((each) => change.writes.some(({ key }) => key === each));
      if (present.length === 0 || !hasCode(error, 'QUOTA_EXCEEDED', 'TOO_LARGE')) throw error;
      // Such a start would overwrite the only record of a failure. Its fire time waits in the backlog instead.
      if (this.job.runsAll && conditions && error.code === 'QUOTA_EXCEEDED') throw error;
      this.warnOnce(`the history of ${this.job.name} may lack entries: ${error.message}`, error.code);
      // At the quota both wait, so that a later writer enters the run in both.
      const dropped = error.code === 'TOO_LARGE' ? present.slice(0, 1) : present;
      const writes = change.writes.filter(({ key }) => !dropped.includes(key));
      return this.commit(view, { ...change, writes }, conditions);
    }
  }

  #fitted(writes: KeyChange['writes']): KeyChange['writes'] {
    const maxBytes = maxHistoryBytes(this.core);
    return writes.map((write) => {
      if (write.key !== this.keys.history || write.value === null) return write;
      const value = shortened(write.value, maxBytes);
      if (value !== write.value)
        this.warnOnce(`${this.job.name} keeps a shorter history, because little of the cluster's quota is free`);
      return { ...write, value };
    });
  }
}
