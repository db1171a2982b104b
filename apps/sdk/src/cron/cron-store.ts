import { CronKeys, type WireComparison } from '@latchkey/contracts';
import { readJobView, viewOf, type JobView, type KeyChange } from '@latchkey/job-status';
import type { ClientCore } from '../client-core.js';
import { CORES } from '../client-internals.js';
import { hasCode, type LatchkeyError } from '../errors/latchkey-error.js';
import { checkJobAccess, checkKeyAccess } from '../jobs/access.js';
import { addGrantCommands } from '../jobs/grant-commands.js';
import { commitChange, rangeReaderOf } from '../jobs/sdk-control-store.js';
import { KvClient } from '../kv/kv-client.js';
import type { CronDefinition, CronHost } from './cron-definition.js';
import { readForFireTime } from './fire-time-read.js';
import { HistoryRoom, shortened } from './history-room.js';
import { timeOf } from './missed-runs.js';
import { afterWrites } from './record-changes.js';

/** Reads and writes the keys of one job. Without a grant on its records, the claim alone is enough to run it. */
export class CronStore {
  readonly keys: CronKeys;
  /** The client's core. Undefined if a test has replaced the client, whose double then sees only the claim. */
  readonly core: ClientCore | undefined;
  mayRecord = true;
  readonly #warned = new Set<string>();

  constructor(
    private readonly host: CronHost,
    private readonly job: CronDefinition,
  ) {
    this.keys = new CronKeys(job.name);
    this.core = CORES.get(host.client);
  }

  get kv(): KvClient {
    // The application's tests may spy on `client.kv`, and expect only their own calls.
    return this.core === undefined ? this.host.client.kv : new KvClient(this.core.requests, this.core.watches);
  }

  warnOnce(topic: string, message: string): void {
    if (!this.#warned.has(topic)) this.host.log.warn(message);
    this.#warned.add(topic);
  }

  async checkAccess(): Promise<void> {
    if (this.core === undefined) return;
    await checkJobAccess(this.core, 'job', this.job.name);
    await checkKeyAccess(this.core, this.keys.records).catch((error: unknown) => {
      if (!hasCode(error, 'PERMISSION_DENIED')) throw error;
      if (!this.job.catchUp) return this.stopRecording(error);
      addGrantCommands(error, [{ kind: 'job', name: this.job.name }]);
      throw error;
    });
  }

  /** Stops using the records after a refusal. A role from before 0.5 has only the claim and the lock. */
  stopRecording(refusal: LatchkeyError): void {
    const { name } = this.job;
    this.mayRecord = false;
    addGrantCommands(refusal, [{ kind: 'job', name }]);
    this.warnOnce('grant', `"latchkey jobs" will show only the last fire time of ${name}: ${refusal.message}`);
  }

  /** A view that has nothing but the claim. */
  async readClaim(): Promise<JobView> {
    const key = this.keys.claim;
    const entry = await this.kv.get(key);
    const records =
      entry === null ? [] : [{ key, value: entry.text(), createRevision: 0, modRevision: entry.modRevision }];
    return withCheckedClaim(viewOf(this.job.name, records, 0));
  }

  /** All records, or only the claim if they are out of reach or if `unlessClaimedMs` is the claimed fire time. */
  async read(unlessClaimedMs: number | null = null): Promise<JobView> {
    if (this.core === undefined || !this.mayRecord) return this.readClaim();
    try {
      if (unlessClaimedMs === null) return await this.readRecords(this.core);
      return withCheckedClaim(await readForFireTime(this.core, this.job.name, unlessClaimedMs));
    } catch (error) {
      if (this.job.catchUp || !hasCode(error, 'PERMISSION_DENIED')) throw error;
      const view = await this.readClaim();
      this.stopRecording(error);
      return view;
    }
  }

  async readRecords(core: ClientCore): Promise<JobView> {
    return withCheckedClaim(await readJobView(rangeReaderOf(core), this.job.name));
  }

  async claimWithoutRecord({ records }: JobView, fireTimeMs: number): Promise<void> {
    const key = this.keys.claim;
    await this.kv.put(key, timeOf(fireTimeMs), { ifRevision: records.get(key)?.modRevision ?? 0 });
  }

  /**
   * Returns the view after the change, or null if a condition did not hold. A job matters more than its history, so a
   * change for which the cluster has no room is sent again without that, and then without the summary.
   */
  async commit(
    core: ClientCore,
    view: JobView,
    change: KeyChange,
    conditions?: readonly WireComparison[],
  ): Promise<JobView | null> {
    try {
      const writes = this.#fitted(core, change.writes);
      const revision = await commitChange(core, { ...change, writes }, conditions);
      return revision === null ? null : afterWrites(view, writes, revision);
    } catch (error) {
      const optional: readonly string[] = [this.keys.history, this.keys.summary];
      const present = optional.filter((each) => change.writes.some(({ key }) => key === each));
      if (present.length === 0 || !hasCode(error, 'QUOTA_EXCEEDED', 'TOO_LARGE')) throw error;
      this.warnOnce(error.code, `the history of ${this.job.name} may lack entries: ${error.message}`);
      // At the quota both wait, so that a later writer enters the run in both.
      const dropped = error.code === 'TOO_LARGE' ? present.slice(0, 1) : present;
      const writes = change.writes.filter(({ key }) => !dropped.includes(key));
      return this.commit(core, view, { ...change, writes }, conditions);
    }
  }

  #fitted(core: ClientCore, writes: KeyChange['writes']): KeyChange['writes'] {
    const room = HistoryRoom.of(core);
    room.refresh();
    return writes.map((write) => {
      if (write.key !== this.keys.history || write.value === null) return write;
      const value = shortened(write.value, room.maxBytes);
      if (value !== write.value)
        this.warnOnce(
          'room',
          `${this.job.name} keeps a shorter history, because little of the cluster's quota is free`,
        );
      return { ...write, value };
    });
  }
}

/** Replicas accept any text that `Date` can read, as when an operator has set the claim by hand. */
function withCheckedClaim(view: JobView): JobView {
  const text = view.records.get(view.keys.claim)?.value;
  const claimMs = text === undefined ? -Infinity : Date.parse(text);
  if (Number.isNaN(claimMs))
    throw new Error(`the key ${view.keys.claim} holds no fire time; delete it or rename the job`);
  return { ...view, claimMs };
}
