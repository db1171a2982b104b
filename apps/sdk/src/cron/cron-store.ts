import { CronKeys, type CronJobRecord, type CronReplicaRecord, type CronRunRecord } from '@latchkey/contracts';
import type { ClientCore } from '../client-core.js';
import { CORES } from '../client-internals.js';
import { hasCode, LockNotHeldError } from '../errors/latchkey-error.js';
import { checkJobAccess } from '../jobs/access.js';
import { storedError } from '../jobs/failures.js';
import { isOutage } from '../jobs/problems.js';
import { jsonOf, putJson, whileHeld } from '../jobs/records.js';
import { withdraw, withSession } from '../jobs/session-scope.js';
import { whenAborted } from '../jobs/waiting.js';
import { compare } from '../kv/comparison.js';
import { KvClient } from '../kv/kv-client.js';
import { operation } from '../kv/operation.js';
import { enclosingEntries } from '../locks/call-chain.js';
import type { KeptLease } from '../session/kept-lease.js';
import type { CronDefinition, CronHost } from './cron-definition.js';
import { timeOf } from './missed-runs.js';

const RETRY_DELAY_MS = 1_000;

export type Claim = { readonly fireMs: number; readonly revision: number };
/** Records how a run has ended. Never rejects. */
type RecordOutcome = (outcome: CronRunRecord['outcome'], error?: unknown) => Promise<void>;

/** The keys of one job. Only the claim decides whether a fire time has started; the others serve `catchUp` and operators. */
export class CronStore {
  readonly keys: CronKeys;
  /** Undefined if a test has replaced the client, which then sees only the claim. */
  readonly #core: ClientCore | undefined;
  #lease: KeptLease | null = null;

  constructor(
    private readonly host: CronHost,
    private readonly job: CronDefinition,
  ) {
    this.keys = new CronKeys(job.name);
    this.#core = CORES.get(host.client);
  }

  get #kv(): KvClient {
    // The application's tests may spy on `client.kv`, and expect only their own calls.
    return this.#core === undefined ? this.host.client.kv : new KvClient(this.#core.requests, this.#core.watches);
  }

  async checkAccess(): Promise<void> {
    if (this.#core !== undefined) await checkJobAccess(this.#core, 'job', this.job.name);
  }

  async lastClaim(): Promise<Claim> {
    const entry = await this.#kv.get(this.keys.claim);
    if (entry === null) return { fireMs: -Infinity, revision: 0 };
    const fireMs = Date.parse(entry.text());
    if (Number.isNaN(fireMs))
      throw new Error(`the key ${this.keys.claim} holds no fire time; delete it or rename the job`);
    return { fireMs, revision: entry.modRevision };
  }

  async lastRun(): Promise<CronRunRecord | null> {
    return jsonOf(await this.#kv.get(this.keys.run));
  }

  /** Raises the claim from `revision`, and records the start in the same transaction. Call it under the job's lock. */
  async claim(
    revision: number,
    run: Pick<CronRunRecord, 'fireTimeMs' | 'attempt' | 'fencingToken'>,
  ): Promise<RecordOutcome> {
    const { keys } = this;
    const core = this.#core;
    const entry = core && enclosingEntries(core.queues).at(-1);
    if (core === undefined || entry === undefined) {
      await this.#kv.put(keys.claim, timeOf(run.fireTimeMs), { ifRevision: revision });
      return () => Promise.resolve();
    }
    const record: CronRunRecord = {
      ...run,
      startedAtMs: Date.now(),
      endedAtMs: null,
      outcome: 'running',
      error: null,
      instance: core.instance,
    };
    const claimed = await this.#kv
      .txn()
      .if(...whileHeld(entry), compare(keys.claim).modRevision.equals(revision))
      .then(operation.put(keys.claim, timeOf(run.fireTimeMs)), putJson(keys.run, record))
      .commit();
    if (!claimed.succeeded) throw new LockNotHeldError(`${keys.claim} was lost or changed before the run could start`);
    return (outcome, error) =>
      this.#finish(core, claimed.revision, {
        ...record,
        outcome,
        endedAtMs: Date.now(),
        error: error === undefined ? null : storedError(core, error),
      });
  }

  /** Outlasts an outage, because a run without an outcome counts as crashed. */
  async #finish(core: ClientCore, ifRevision: number, record: CronRunRecord): Promise<void> {
    do {
      try {
        return void (await this.#kv.put(this.keys.run, JSON.stringify(record), { ifRevision }));
      } catch (error) {
        if (hasCode(error, 'REVISION_MISMATCH', 'CLIENT_CLOSED')) return;
        if (!isOutage(error))
          return this.host.log.warn(`${this.job.name} could not record its outcome: ${String(error)}`);
      }
    } while (await core.config.sleeps.sleep(RETRY_DELAY_MS));
  }

  /** Stores the schedules if they are new, and returns since when the job has had them. */
  async define(nowMs: number): Promise<number> {
    if (this.#core === undefined) return nowMs;
    const { schedules } = this.job;
    const stored = jsonOf<CronJobRecord>(await this.#kv.get(this.keys.job));
    if (stored !== null && JSON.stringify(stored.schedules) === JSON.stringify(schedules)) return stored.sinceMs;
    // Replicas before 0.5 stored only the claim.
    const claim = stored === null ? await this.lastClaim() : null;
    const sinceMs = claim !== null && claim.revision > 0 ? Math.min(claim.fireMs, nowMs) : nowMs;
    await this.#kv.put(this.keys.job, JSON.stringify({ schedules, sinceMs } satisfies CronJobRecord));
    return sinceMs;
  }

  /** Shows this replica in `latchkey jobs`, under each new session until the job stops. */
  async announce(attempted: () => void): Promise<void> {
    const core = this.#core;
    if (core === undefined) return attempted();
    const { stopping } = this.host;
    const record: CronReplicaRecord = { schedules: this.job.schedules, instance: core.instance };
    while (!stopping.aborted && !core.closing.aborted) {
      try {
        await withSession(core, stopping, async (lease, signal) => {
          await this.define(Date.now());
          signal.throwIfAborted();
          this.#lease = lease;
          await this.#kv.put(this.keys.replicas + lease.id, JSON.stringify(record), { lease: lease.id });
          attempted();
          await whenAborted(signal);
        });
      } catch {
        // A refusal also stops the next fire time, which reports it.
        attempted();
        await core.config.sleeps.sleep(RETRY_DELAY_MS, stopping);
      }
    }
    attempted();
  }

  /** Undoes `announce`, for a client that outlives the job. */
  async withdraw(): Promise<void> {
    if (this.#core !== undefined && this.#lease !== null)
      await withdraw(this.#core, this.#lease, [this.keys.replicas + this.#lease.id]);
  }
}
