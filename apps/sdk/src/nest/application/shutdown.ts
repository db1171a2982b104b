import { Inject, Injectable } from '@nestjs/common';
import type { ClientCore } from '../../client-core.js';
import { CORES } from '../../client-internals.js';
import { SHUTDOWN_WAIT_MS, shuttingDown } from '../../locks/lock-waits.js';
import { ClientShutdown, DEFAULT_SHUTDOWN_TIMEOUT_MS, type HoldFilter } from '../../shutdown/client-shutdown.js';
import { RunningWork } from '../../work/running-work.js';
import { logFailure, logger } from '../logging.js';
import { waitsForClientWork } from '../module-options.js';
import { TIMED_OUT, withTimeout } from '../../waiting/races.js';
import { ClientFactory } from './client-factory.js';
import { LatchkeyRuntime } from './latchkey.runtime.js';

/** Enough for a hand-over. It is short, because such work may end only when its provider's `onModuleDestroy` tells it to. */
const CLIENT_JOBS_WAIT_MS = 2_000;

/** Ends the decorated methods and then the client, in four steps around the shutdown hooks of the application's providers. */
@Injectable()
export class Shutdown {
  private readonly steps: readonly (() => Promise<void>)[] = [
    () => this.beforeProvidersAreDestroyed(),
    // Database modules close their pools in `onApplicationShutdown`, which comes next.
    () => this.unlessCaller(this.drain()),
    // Servers and queue workers may have started more calls since.
    () => this.unlessCaller(this.drainBeforePoolsClose()),
    () => this.close(),
  ];
  private readonly stepsByHook = new Map<string, Promise<void> | undefined>();
  private deadline: Promise<void> = Promise.resolve();
  private deadlineTimer: NodeJS.Timeout | undefined;
  private deadlineMs = 0;
  private isOverdue = false;
  /** The labels of the client's jobs and groups that go on during the hooks. */
  private readonly kept: string[] = [];
  private isOfStart: HoldFilter = () => false;

  constructor(
    @Inject(LatchkeyRuntime) private readonly runtime: LatchkeyRuntime,
    @Inject(ClientFactory) private readonly factory: ClientFactory,
  ) {}

  /** What a provider takes during the start and keeps, it releases in a shutdown hook. So the hooks must not wait for that. */
  noteHoldsOfStart(): void {
    const queues = this.awaitedClient?.queues;
    if (queues === undefined) return;
    const [held, waits] = [[...queues.held], [...queues.waits.all]];
    this.isOfStart = (hold) => held.includes(hold) || waits.some(({ granted }) => granted === hold);
  }

  /**
   * Called from two hooks of two modules, whose order depends on the version of Nest. A hook that is called again waits for its step:
   * a signal and `close()`, or the parts of a hybrid application, can each run all hooks at the same time.
   */
  async advance(hook: string): Promise<void> {
    const { stepsByHook } = this;
    if (!stepsByHook.has(hook)) stepsByHook.set(hook, this.steps[stepsByHook.size]?.());
    await stepsByHook.get(hook);
  }

  private async beforeProvidersAreDestroyed(): Promise<void> {
    const { runtime } = this;
    const timeoutMs = runtime.options.shutdownTimeoutMs ?? DEFAULT_SHUTDOWN_TIMEOUT_MS;
    this.deadlineMs = performance.now() + timeoutMs;
    // On a timer of its own, because a provider's hook may be waiting for a method that ends only when its lock is lost.
    this.deadline = new Promise<void>((resolve) => (this.deadlineTimer = setTimeout(resolve, timeoutMs))).then(() => {
      this.isOverdue = true;
      const advice = `; if the hook waits for ${this.kept.join(', ')}, set clientJobsAtShutdown: 'stop'`;
      // The client stays open for the hooks that are still to come, if any: Nest 10 and 11 skip them all after one has thrown.
      if (runtime.work.labels.length === 0)
        logger.warn(
          `shutdownTimeoutMs has passed, but a shutdown hook is slow or has thrown; the client stays open until the last has run${this.kept.length > 0 ? advice : ''}`,
        );
      return this.abandonWork();
    });
    runtime.stop();
    const clientJobs = new RunningWork();
    const stopped = Promise.all([runtime.work.settled(), this.stopClientJobs(clientJobs, timeoutMs / 2)]);
    // Not the whole time: a method may end only when its provider's `onModuleDestroy` tells it to.
    const isLate = (await withTimeout(this.unlessCaller(stopped), timeoutMs / 2)) === TIMED_OUT;
    const labels = [...(isLate ? runtime.work.labels : []), ...clientJobs.labels];
    if (labels.length > 0) logger.warn(`destroying providers although ${labels.join(', ')} is still running`);
    runtime.providersAreGoingDown();
    // Hooks and accepted requests may need locks. The last quarter of the time is for their functions to finish.
    this.awaitedClient?.queues.waits.limit(() => Math.min(SHUTDOWN_WAIT_MS, this.remainingMs - timeoutMs / 4));
  }

  /** They are kept apart from the decorated methods, so that the deadline does not close the client under a hook that awaits one. */
  private async stopClientJobs(stopping: RunningWork, limitMs: number): Promise<void> {
    const core = CORES.get(this.runtime.client);
    if (core === undefined) return;
    if (this.awaitedClient !== undefined) return ClientShutdown.of(core).drain(limitMs, limitMs, this.precedesHooks);
    const mode = this.runtime.options.clientJobsAtShutdown ?? 'keep';
    core.work.shutdown.abort(shuttingDown());
    for (const { facts } of core.work.all) {
      if (facts.stop === undefined) continue;
      // Any hook may wait for a provider's run or use its partitions, so stopping them now takes the option.
      if (mode === 'keep') this.kept.push(facts.name);
      else
        stopping
          .track(facts.name, facts.stop(mode))
          .catch((error: unknown) => logFailure(`${facts.name} did not stop`, error));
    }
    await (mode === 'wait' ? stopping.settled() : core.sleeps.outlasts(stopping.settled(), CLIENT_JOBS_WAIT_MS));
  }

  private get awaitedClient(): ClientCore | undefined {
    return waitsForClientWork(this.runtime.options) ? CORES.get(this.runtime.client) : undefined;
  }

  /** A unit test takes a lock to make it busy, and its cluster ends with the module. */
  private get awaitsHolds(): boolean {
    return this.awaitedClient !== undefined && !this.runtime.isUnitTest;
  }

  private readonly precedesHooks: HoldFilter = (hold) =>
    this.awaitsHolds && (this.runtime.options.waitForClientWork === true || !this.isOfStart(hold));

  /** A locked method that closes the application must not wait for itself. */
  private async unlessCaller(wait: Promise<unknown>): Promise<void> {
    const core = CORES.get(this.runtime.client);
    await (core === undefined ? wait : ClientShutdown.of(core).unlessCaller(wait));
  }

  private get remainingMs(): number {
    return Math.max(0, Math.round(this.deadlineMs - performance.now()));
  }

  private async drain(): Promise<void> {
    if (this.isOverdue) return this.abandonWork();
    await Promise.race([this.runtime.work.settled(), this.deadline]);
  }

  /** With `waitForClientWork`, no lock is granted from now on, because its function would lose its pool. */
  private drainBeforePoolsClose(): Promise<void> {
    const core = this.awaitedClient;
    return core === undefined ? this.drain() : ClientShutdown.of(core).drain(this.remainingMs, 0, this.precedesHooks);
  }

  private async abandonWork(): Promise<void> {
    const { work, client } = this.runtime;
    if (work.labels.length === 0) return;
    logger.warn(
      `shutdownTimeoutMs has passed; aborting ${work.labels.join(', ')}, whose locks stay held until the work ends`,
    );
    work.abandon();
    await (CORES.has(client) ? client.shutdown({ timeoutMs: 0 }) : client.close());
  }

  private async close(): Promise<void> {
    const { client } = this.runtime;
    if (this.awaitedClient === undefined) await this.unlessCaller(this.drainLateCalls());
    clearTimeout(this.deadlineTimer);
    const core = CORES.get(client);
    if (core === undefined) await client.close();
    else if (!this.awaitsHolds) await ClientShutdown.of(core).atOnce(this.remainingMs);
    else await client.shutdown({ timeoutMs: this.remainingMs });
    await this.factory.clientClosed();
  }

  private async drainLateCalls(): Promise<void> {
    while (this.runtime.work.labels.length > 0) await this.drain();
  }
}
