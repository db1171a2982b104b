import type { ListedInstance, RolloutSummary, StatusResult, WireLock } from '@latchkey/contracts';
import type { ClientCore } from './client-core.js';
import type { ClientEvents } from './client-events.js';
import { CORES } from './client-internals.js';
import { ConfigClient } from './config/config-client.js';
import { LayeredConfig } from './config/layers/layered-config.js';
import type { TlsOptions } from './ports/credentials.js';
import { InvalidArgumentError } from './errors/latchkey-error.js';
import { readTls, readToken } from './credentials/read-credentials.js';
import type { CronFunction } from './cron/cron-definition.js';
import {
  cronStarter,
  type CronCallOptions,
  type CronJob,
  type CronOptions,
  type CronStarter,
} from './cron/cron-job.js';
import { JobHandle } from './cron/job-handle.js';
import { ElectionHandle } from './elections/election-handle.js';
import type { FencedClient } from './fencing/connections.js';
import type { SqlRunner } from './fencing/sql-runner.js';
import { KvClient } from './kv/kv-client.js';
import { Lease } from './leases/lease.js';
import type { AcquireOptions, LockHandle, SemaphoreAcquireOptions } from './locks/lock-handle.js';
import {
  exclusiveLock,
  multiLock,
  readWriteLock,
  semaphore,
  type LockOptions,
  type ReadWriteLock,
  type SemaphoreOptions,
} from './locks/lock-kinds.js';
import type { RunOnceResult } from './once/once-result.js';
import { OnceRunner, type RunOnceContext, type RunOnceOptions } from './once/run-once.js';
import { checked, CHECKED_LATER, isPlainObject, oneOf, optionCheck, refuseOptions } from './options/option-checks.js';
import { PartitionGroup } from './partitions/partition-group.js';
import type { PartitionOptions } from './partitions/partition-options.js';
import { CONSISTENCY_RULES, consistencyField, type ConsistencyOptions } from './requests/read-consistency.js';
import { TimedLockHandle, type TimedLockOptions } from './locks/timed/timed-lock-handle.js';
import { ClientShutdown, type ShutdownOptions, type ShutdownResult } from './shutdown/client-shutdown.js';

const checkLease = optionCheck<{ readonly ttlMs: number }>('lease', { ttlMs: CHECKED_LATER });
const checkList = optionCheck<ConsistencyOptions>('listLocks', CONSISTENCY_RULES);
const EVENT_NAME = oneOf<keyof ClientEvents>({
  sessionJeopardy: true,
  sessionLost: true,
  historyChanged: true,
  connected: true,
  disconnected: true,
});

export type ClientStatus = {
  /** The status of the connected node, or null if no node responds in time. */
  readonly node: StatusResult | null;
  /** Why `node` is null. */
  readonly error?: Error;
  readonly endpoint: string | null;
  /** The session's lease; null while a lost one is being replaced. */
  readonly session: { readonly id: string; readonly remainingMs: number } | null;
  readonly heartbeat: 'worker' | 'main';
};

/**
 * A client of a Latchkey cluster: one connection, one session, any number of locks, watches and calls. Made by `connect`. It keeps the
 * process alive until `shutdown()` or `close()`.
 */
export class Latchkey implements AsyncDisposable {
  /** Raw keys, transactions and watches. */
  readonly kv: KvClient;
  private readonly startCron: CronStarter;
  private readonly onceRunner: OnceRunner;

  constructor(private readonly core: ClientCore) {
    this.kv = new KvClient(core.requests, core.watches);
    this.startCron = cronStarter(this, core);
    this.onceRunner = new OnceRunner(core, this.kv);
    CORES.set(this, core);
  }

  /** An exclusive lock. */
  lock<Sql extends SqlRunner = SqlRunner>(
    name: string,
    options: LockOptions<Sql> = {},
  ): LockHandle<AcquireOptions, FencedClient<Sql>> {
    return exclusiveLock(this.core, name, options);
  }

  /** Any number of readers or one writer, in order of arrival. `lock(name)` counts as a writer. */
  rwLock<Sql extends SqlRunner = SqlRunner>(
    name: string,
    options: LockOptions<Sql> = {},
  ): ReadWriteLock<FencedClient<Sql>> {
    return readWriteLock(this.core, name, options);
  }

  /** Admits holders, in order of arrival, while their weights fit into `permits`. */
  semaphore(name: string, options: SemaphoreOptions): LockHandle<SemaphoreAcquireOptions> {
    return semaphore(this.core, name, options);
  }

  /** Up to 256 exclusive locks, granted together under one fencing token. `name`, `inspect` and `history` refer to the first. */
  lockAll<Sql extends SqlRunner = SqlRunner>(
    names: readonly string[],
    options: LockOptions<Sql> = {},
  ): LockHandle<AcquireOptions, FencedClient<Sql>> {
    return multiLock(this.core, names, options);
  }

  /**
   * An exclusive lock, or up to 256 together, whose hold lasts for `ttlMs` whatever happens to this client. It shares its queue
   * and its fencing tokens with `lock(name)`, which is the usual choice.
   */
  timedLock<Sql extends SqlRunner = SqlRunner>(
    names: string | readonly string[],
    options: TimedLockOptions<Sql>,
  ): TimedLockHandle<FencedClient<Sql>> {
    return new TimedLockHandle(this.core, names, options);
  }

  /**
   * The locks that are held or waited for and whose names begin with `prefix`. `more` is set if the list was cut at
   * 10,000 locks or 3 MiB.
   */
  async listLocks(
    prefix: string = '',
    options: ConsistencyOptions = {},
  ): Promise<{ readonly locks: readonly WireLock[]; readonly more?: true }> {
    return this.core.requests.call({ op: 'lockList', space: 'locks', prefix, ...consistencyField(checkList(options)) });
  }

  /** The connected SDK clients, this one included: those of its identity, or all for an administrator. */
  async instances(): Promise<readonly ListedInstance[]> {
    const all: ListedInstance[] = [];
    for (;;) {
      const after = all.at(-1)?.lease;
      const page = await this.core.requests.call({ op: 'instanceList', ...(after === undefined ? {} : { after }) });
      all.push(...page.instances);
      if (!page.more) return all;
    }
  }

  /** The election with this name. */
  election(name: string): ElectionHandle {
    refuseOptions(
      'election',
      arguments[1],
      'pass waitMs and signal to campaign() or run(), and fence writes with fencedWrite()',
    );
    return new ElectionHandle(name, this.core);
  }

  /** A group of partitions, which its members share among themselves. Costs nothing until it is used. */
  partitions(group: string, options: PartitionOptions = {}): PartitionGroup {
    return new PartitionGroup(group, this.core, options);
  }

  /**
   * Calls `work` unless a success is recorded under the name, and waits while another caller runs it. Every caller gets the
   * recorded result, which is stored as JSON of up to 64 KiB. Any other result reaches only the caller that ran `work`. A throw or a crash records nothing, so the next caller runs it.
   * @throws the error of `work`; LockNotHeldError if the lock was lost during the run; OutcomeUnknownError if `work`
   * has run and no node confirmed its record; LockHeldError when `waitMs` is over; DeadlockError; the signal's reason
   */
  runOnce<Result>(
    name: string,
    work: (context: RunOnceContext) => Promise<Result> | Result,
    options: RunOnceOptions = {},
  ): Promise<RunOnceResult<Result>> {
    // All callers of a name are expected to pass the same function.
    return this.onceRunner.run(name, work, options) as Promise<RunOnceResult<Result>>;
  }

  /** The same as the next signature, for options that are shared with `@CronOnce`: `disabled` may be a function, which is called once, and `catchUp` may be `'all'`. */
  cron(name: string, schedule: string, work: CronFunction, options?: CronCallOptions): Promise<CronJob>;
  /**
   * Calls `work` at each fire time, on one of the replicas that schedule a job of this name.
   * @param schedule a cron expression of five fields, or six with seconds first; or an interval, such as `@every 90s`
   * @throws InvalidArgumentError; PermissionDeniedError; UnavailableError
   */
  // oxlint-disable-next-line typescript/unified-signatures -- programs derive types from the last signature
  cron(name: string, schedule: string, work: CronFunction, options?: CronOptions): Promise<CronJob>;
  cron(name: string, schedule: string, work: CronFunction, options: CronCallOptions = {}): Promise<CronJob> {
    return this.startCron(name, schedule, work, options);
  }

  /** The state, history and controls of a cron job, whichever replicas run it. */
  job(name: string): JobHandle {
    return new JobHandle(name, this.core);
  }

  /**
   * The settings of one namespace.
   * @throws InvalidArgumentError for a namespace that is empty or has a slash
   */
  config(namespace: string): ConfigClient {
    return new ConfigClient(namespace, this.core.config);
  }

  /** Several namespaces as one view; later ones override earlier ones. */
  layers(namespaces: readonly string[]): LayeredConfig {
    return new LayeredConfig(namespaces, this.core.config);
  }

  /** The running and recent roll-outs of all namespaces that the caller may read, newest first. */
  async rollouts(): Promise<readonly RolloutSummary[]> {
    return (await this.core.requests.call({ op: 'rolloutList' })).rollouts;
  }

  /** Grants a lease that is separate from the session, and renews it until it is revoked. */
  async lease(options: { readonly ttlMs: number }): Promise<Lease> {
    checkLease(options);
    const starting = this.core.heartbeatStarter.startForLease(options.ttlMs, this.core.deadlineMs());
    if (starting !== null) await starting;
    const lease = await this.core.granter.grant(options.ttlMs, this.core.deadlineMs(), () => undefined);
    return new Lease(lease, this.core.granter);
  }

  /**
   * Switches to another token of the same identity, keeping the session, locks and watches. Revoke the old token after this resolves.
   * @throws InvalidArgumentError for a malformed token; UnauthenticatedError; PermissionDeniedError for another identity;
   * UnavailableError. The old token then stays in use
   */
  async setToken(token: string): Promise<void> {
    if (this.core.platform.signIn !== undefined)
      throw new InvalidArgumentError('a client with idToken renews its token itself');
    await this.core.changeCredentials({ token: readToken(token) });
  }

  /** Like `setToken`, for renewed certificates. Replaces the whole `tls` option. */
  async setTls(tls: TlsOptions): Promise<void> {
    const renewed = readTls(tls);
    await this.core.changeCredentials({ tls: renewed });
    this.core.platform.signIn?.setTls(renewed);
  }

  /** The state of the connection, the session and the connected node. */
  async status(): Promise<ClientStatus> {
    // The caller learns the session's id, and may attach keys to it.
    const { heartbeatStarter } = this.core;
    const isFirstUse = !heartbeatStarter.isStarted;
    const deadlineMs = this.core.deadlineMs();
    heartbeatStarter.start();
    const response = await this.core.requests.call({ op: 'status' }).then(
      ({ nowMs: _nowMs, ...node }) => ({ node }),
      (error: Error) => ({ node: null, error }),
    );
    const { node } = response;
    if (isFirstUse && node !== null && node.leaderId !== null) await heartbeatStarter.sessionReplaced(deadlineMs);
    const { session, endpoint, heartbeat } = this.core;
    return {
      ...response,
      endpoint,
      session: session === null ? null : { id: session.id, remainingMs: session.remainingMs },
      heartbeat,
    };
  }

  /**
   * Adds a listener, and returns a function that removes it.
   * - `sessionJeopardy`: no renewal has succeeded for half of the TTL; the locks are still held.
   * - `sessionLost`: all locks of this client are lost, and their signals have aborted. A new session is being made.
   * - `historyChanged`: the cluster was recreated or restored. Discard the revisions that you have kept.
   * - `connected`, `disconnected`: the main connection opened or closed; calls are retried automatically.
   */
  on<Name extends keyof ClientEvents>(name: Name, listener: (event: ClientEvents[Name]) => void): () => void {
    checked('on', 'name', EVENT_NAME, name);
    if (name === 'sessionLost' || name === 'sessionJeopardy') this.core.heartbeatStarter.start();
    return this.core.events.on(name, listener);
  }

  /**
   * Stops schedules and campaigns, asks leaders and partitions to finish, and closes the client when every running function has
   * returned and every lock, except a timed one, has been released. After `timeoutMs`, it aborts the rest and returns;
   * a lock then stays held until its work or the process ends. A second call joins the first. Inside a locked function, it waits only for the others.
   */
  shutdown(options: ShutdownOptions = {}): Promise<ShutdownResult> {
    return ClientShutdown.of(this.core).inOrder(options);
  }

  /**
   * Aborts every signal, waits up to 20 s for the functions that run under a lock and for writes, and ends the session. That frees the holds from `acquire()`,
   * except timed ones. A function that runs on keeps its lock. May be called again. To let work finish, use `shutdown()`.
   */
  close(): Promise<void> {
    // As a listener, it gets a signal's name or an event.
    if (isPlainObject(arguments[0]))
      refuseOptions('close', arguments[0], 'for a time limit, use shutdown({ timeoutMs })');
    return ClientShutdown.of(this.core).atOnce();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
