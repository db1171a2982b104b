import { PartitionKeys, type MemberRecord, type WireRecord } from '@latchkey/contracts';
import { inBackground } from '../waiting/background.js';
import type { ClientCore } from '../client-core.js';
import { PARTITION_MEMBER } from '../diagnostics/channels.js';
import type { PartitionMemberEvent, PartitionState } from '../diagnostics/events.js';
import { LockNotHeldError } from '../errors/latchkey-error.js';
import { checkJobAccess } from '../jobs/access.js';
import type { JobLog } from '../jobs/job-logger.js';
import type { Problems } from '../jobs/problems.js';
import { jsonOf, putJson } from '../jobs/records.js';
import { withdraw, withSession } from '../jobs/session-scope.js';
import { childController, whenAborted } from '../waiting/races.js';
import { toText } from '../kv/text-codec.js';
import { Transaction } from '../kv/transaction.js';
import type { KeptLease } from '../session/kept-lease.js';
import { CheckpointWriter } from '../jobs/checkpoint-writer.js';
import { RunningWork } from '../work/running-work.js';
import { coordinate } from './coordinator.js';
import { admit } from './count-guard.js';
import { followRange, Wakeup } from './follow-range.js';
import { namesIn } from './group-view.js';
import type { PartitionHandler } from './partition-context.js';
import { invalid, type PartitionSettings } from './partition-options.js';
import { PartitionRunner, type RunnerScope } from './partition-runner.js';
import { Probation } from './probation.js';
import { Retrier } from './retrier.js';
import { watchUncaughtErrors } from '../jobs/uncaught-errors.js';

const DEFAULT_MAX_STALL_MS = 60_000;
/** How long the handlers of a leaving member go on while the coordinator chooses their successors. */
const SUCCESSOR_WAIT_MS = 500;
/**
 * The delay before a member reports trouble. Failures often come for many partitions at once, and then share one write.
 */
const REPORT_DELAY_MS = 250;
/** A client that closes sooner counts as a death, as it may have closed because of a partition. */
const CLOSED_HAND_OVER_MS = 1_000;
const MAX_REPORTED_ERRORS = 20;
/** A member that leaves this soon after an uncaught error has crashed, although it shuts down in good order. */
const CRASH_SHUTDOWN_MS = 30_000;

const MEMBERS = new WeakMap<ClientCore, Map<string, Member>>();

export const memberOf = (core: ClientCore, group: string): Member | undefined => MEMBERS.get(core)?.get(group);

type MemberParts = {
  readonly core: ClientCore;
  readonly group: string;
  readonly settings: PartitionSettings;
  readonly handler: PartitionHandler;
  readonly log: JobLog;
  readonly problems: Problems;
};

/**
 * One client's membership of a group. The assignment only says which locks to ask for, so a wrong or outdated one can cost
 * balance or availability, but never exclusion.
 */
export class Member {
  readonly label: string;
  readonly runners: Map<string, PartitionRunner> = new Map();
  readonly #scope: RunnerScope;
  readonly #work = new RunningWork();
  readonly #recordChanged = new Wakeup();
  readonly #probation: Probation;
  /** Called when it has left. */
  onLeft: () => void = () => undefined;
  #life: AbortController | null = null;
  #candidacy: AbortController | null = null;
  #lease: KeptLease | null = null;
  #settledLease: KeptLease | null = null;
  #refusal: string | null = null;
  #isReportDue = false;
  #uncaughtAtMs = -Infinity;
  #isHandingOver = false;
  #left: Promise<void> | null = null;
  #onRelieved: () => void = () => undefined;
  #onRegistered: () => void = () => undefined;
  #onRegistrationFailed: (error: unknown) => void = () => undefined;

  constructor({ group, problems, ...parts }: MemberParts) {
    const { core, settings } = parts;
    if (settings.count === null && settings.names === null)
      throw invalid('count', `or names must be given to join the partition group ${group}`);
    this.label = `partition group ${group}`;
    const troubleChanged = (): void => void this.#reportSoon();
    const retrier = new Retrier(core.sleeps, (refusal) => {
      this.#refusal = refusal === null ? null : String(Object(refusal).message);
      if (refusal === null) problems.clear(this);
      else problems.report(this, refusal);
      troubleChanged();
    });
    this.#probation = new Probation(core, this.runners, troubleChanged, parts.settings.workingAfterMs);
    this.#scope = {
      ...parts,
      keys: new PartitionKeys(group),
      retrier,
      checkpoints: new CheckpointWriter(core.requests),
      crashRecords: new CheckpointWriter(core.requests),
      failureRecords: new CheckpointWriter(core.requests),
      troubleChanged,
      beginProbation: (cause) => this.#probation.begin(cause, this.#life?.signal ?? core.closing),
      isOnProbation: () => this.#probation.record !== null,
    };
  }

  /** Rejects if the cluster would refuse this member. Changes nothing. */
  async prepare(): Promise<void> {
    const { core, keys, settings } = this.#scope;
    await checkJobAccess(core, 'partitions', keys.group);
    await admit(core.requests, keys, settings.count);
  }

  /**
   * Joins, and stays a member through any failure until `leave`. The promise settles with the outcome of the first
   * attempt.
   */
  start(): Promise<void> {
    const { core, keys, retrier } = this.#scope;
    core.closing.throwIfAborted();
    const members = MEMBERS.get(core) ?? new Map<string, Member>();
    if (members.has(keys.group))
      throw invalid(
        'group',
        `${keys.group} has this client as a member already; await leave() first, or use another client`,
      );
    MEMBERS.set(core, members.set(keys.group, this));
    core.limitStalls(DEFAULT_MAX_STALL_MS);
    const { signal } = (this.#life = childController(core.closing));
    watchUncaughtErrors(signal, () => (this.#uncaughtAtMs = core.platform.clock.nowMs()));
    const event: PartitionMemberEvent = { group: keys.group, countOf: (state) => this.#in(state).length };
    PARTITION_MEMBER.start(event);
    return new Promise((resolve, reject) => {
      [this.#onRegistered, this.#onRegistrationFailed] = [resolve, reject];
      signal.addEventListener('abort', () => {
        PARTITION_MEMBER.end(event);
        reject(signal.reason);
      });
      void inBackground(() => retrier.repeat(signal, () => withSession(core, signal, this.#serve.bind(this))));
    });
  }

  /** Resolves when every handler has ended. */
  leave(): Promise<void> {
    return (this.#left ??= this.#leave());
  }

  async #leave(): Promise<void> {
    const { core, keys } = this.#scope;
    // After a crash, it keeps its assignment to the end, so that the coordinator counts a death.
    this.#isHandingOver = core.platform.clock.nowMs() - this.#uncaughtAtMs > CRASH_SHUTDOWN_MS;
    this.#recordChanged.trigger();
    const relieved = new Promise<void>((resolve) => (this.#onRelieved = resolve));
    if (this.#isHandingOver && this.runners.size > 0) await core.sleeps.outlasts(relieved, SUCCESSOR_WAIT_MS);
    this.#candidacy?.abort();
    this.#follow([]);
    // The key stays until then: it shows a stuck handler, and keeps the count from changing under it.
    await this.#work.settled();
    this.#life?.abort();
    const lease = this.#lease;
    const prefixes = this.#isHandingOver ? [keys.members, keys.assigned] : [keys.members];
    if (lease !== null)
      await withdraw(
        core,
        lease,
        prefixes.map((prefix) => prefix + lease.id),
      );
    MEMBERS.get(core)?.delete(keys.group);
    this.onLeft();
  }

  /** Takes part in the group under one session. With each new session it is a new member, without partitions. */
  async #serve(lease: KeptLease, signal: AbortSignal): Promise<void> {
    const { core, keys, settings, retrier } = this.#scope;
    this.#lease = lease;
    try {
      await this.#publish(lease, signal, undefined);
    } catch (error) {
      this.#onRegistrationFailed(error);
      throw error;
    }
    this.#onRegistered();
    void core.sleeps.sleep(settings.settleMs, signal).then((hasElapsed) => {
      if (hasElapsed) this.#settledLease = lease;
      this.#recordChanged.trigger();
    });
    const own = { range: { key: keys.members + lease.id }, signal, wakeup: this.#recordChanged };
    void retrier.repeat(signal, () => followRange(core, own, ([record]) => this.#publish(lease, signal, record)));
    const assigned = { range: { key: keys.assigned + lease.id }, signal };
    void retrier.repeat(signal, () => followRange(core, assigned, ([record]) => this.#follow(namesIn(record))));
    this.#candidacy = childController(signal);
    if (this.#left === null) void coordinate(this.#scope, this.#candidacy.signal);
    await whenAborted(signal);
    // A waiting acquire would queue again under the next session.
    for (const runner of this.runners.values()) runner.stop(signal.reason);
    // A closed client keeps its session while one of its functions runs. Its other partitions must move meanwhile.
    if (!core.closing.aborted || !(await core.sleeps.sleep(CLOSED_HAND_OVER_MS))) return;
    if (!lease.isLive || this.#left !== null) return;
    this.#isHandingOver = true;
    await this.#publish(lease, new AbortController().signal, undefined).catch(() => undefined);
  }

  #follow(names: readonly string[]): void {
    const wanted = new Set(names);
    const reason = new LockNotHeldError('the partition is no longer assigned to this member');
    for (const [name, runner] of this.runners) if (!wanted.has(name)) runner.stop(reason);
    if (wanted.size === 0) this.#onRelieved();
    if (this.#left !== null) return;
    for (const name of wanted) {
      this.runners.get(name)?.resume();
      if (this.runners.has(name)) continue;
      const runner = new PartitionRunner(this.#scope, name);
      this.runners.set(name, runner);
      void this.#work.track(
        name,
        runner.run(() => this.runners.delete(name)),
      );
    }
  }

  async #publish(lease: KeptLease, signal: AbortSignal, stored: WireRecord | undefined): Promise<void> {
    const { core, keys, settings } = this.#scope;
    this.#probation.stored(jsonOf<MemberRecord>(stored)?.probation);
    if (stored?.lease === lease.id && toText(stored.value) === JSON.stringify(this.#record(lease))) return;
    for (;;) {
      const { conditions, writes } = await admit(core.requests, keys, settings.count);
      signal.throwIfAborted();
      const put = putJson(keys.members + lease.id, this.#record(lease), { lease: lease.id });
      if (
        (
          await new Transaction(core.requests)
            .if(...conditions)
            .then(...writes, put)
            .commit()
        ).succeeded
      )
        return;
    }
  }

  #record(lease: KeptLease): MemberRecord {
    const { core, settings } = this.#scope;
    const namesOf = (state: PartitionState): string[] => this.#in(state).map(({ name }) => name);
    const probation = this.#probation.record;
    return {
      instance: core.instance,
      // The coordinator does not balance towards an unsettled member.
      settled: (settings.settleMs === 0 || this.#settledLease === lease) && probation?.limit !== 0,
      leaving: this.#isHandingOver,
      max: settings.max,
      failing: namesOf('failing'),
      stuck: namesOf('stuck'),
      delayed: namesOf('delayed'),
      errors: this.#in('failing')
        .slice(0, MAX_REPORTED_ERRORS)
        .map(({ name, streak }) => ({ name, message: streak.error })),
      refusal: this.#refusal,
      passesOn: true,
      probation,
    };
  }

  #in(state: PartitionState): readonly PartitionRunner[] {
    return [...this.runners.values()].filter((runner) => runner.state === state);
  }

  async #reportSoon(): Promise<void> {
    if (this.#isReportDue) return;
    this.#isReportDue = true;
    await this.#scope.core.sleeps.sleep(REPORT_DELAY_MS);
    this.#isReportDue = false;
    this.#recordChanged.trigger();
  }
}
