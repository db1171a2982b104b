import { setMaxListeners } from 'node:events';
import { Inject, Injectable } from '@nestjs/common';
import { ModuleRef } from '@nestjs/core';
import { CORES } from '../../client-internals.js';
import type { ReaderRegistry } from '../../config/readers/reader-registry.js';
import { Latchkey } from '../../latchkey.js';
import type { OpenLiveConfig } from '../config/config-source.js';
import { GLOBAL_CLOCK, type JobClock } from '../../waiting/job-clock.js';
import { jobClockOf } from '../../jobs/corrected-clock.js';
import type { JobLog } from '../../jobs/job-logger.js';
import { Problems } from '../../jobs/problems.js';
import { Campaign } from '../leader/campaign.js';
import type { TransactionSource } from '../locks/transaction-source.js';
import { logger } from '../logging.js';
import { LATCHKEY_OPTIONS, waitsForClientWork, type LatchkeyModuleOptions } from '../module-options.js';
import { SHUTDOWN_WAIT_MS, shuttingDown } from '../../locks/lock-waits.js';
import { StartedWork } from '../../work/started-work.js';
import { RunningWork } from '../../work/running-work.js';
import { ClientFactory } from './client-factory.js';

/** The state that the decorated methods of one application share. */
@Injectable()
export class LatchkeyRuntime {
  readonly work: RunningWork;
  readonly problems: Problems;
  readonly log: JobLog = logger;
  readonly clock: JobClock;
  readonly isUnitTest: boolean;
  /** The objects of `forFeature`. */
  readonly liveConfigs: OpenLiveConfig[] = [];
  /** False once the providers' `onModuleDestroy` hooks may have begun. */
  areProvidersUp = true;
  /** The providers that know of an open database transaction. */
  transactionSources: readonly TransactionSource[] = [];
  readonly #warnings = new Set<string>();
  readonly #campaigns = new Map<string, Campaign>();
  readonly #stop = new AbortController();
  readonly #stopWaiting = new AbortController();

  constructor(
    @Inject(Latchkey) readonly client: Latchkey,
    @Inject(LATCHKEY_OPTIONS) readonly options: LatchkeyModuleOptions,
    @Inject(ClientFactory) private readonly factory: ClientFactory,
    @Inject(ModuleRef) readonly moduleRef: ModuleRef,
  ) {
    const register = CORES.get(client)?.work ?? new StartedWork();
    const waitsForClient = waitsForClientWork(options);
    this.work = new RunningWork(register, (facts) => facts.endsAtShutdown ?? (waitsForClient && !facts.stop));
    register.ending.signal.addEventListener('abort', () => this.stop());
    if (!this.runsJobs) this.readers?.withdraw();
    const core = CORES.get(client);
    this.clock = core ? jobClockOf(core) : GLOBAL_CLOCK;
    this.isUnitTest = factory.hasTestBackend;
    setMaxListeners(0, this.#stop.signal, this.#stopWaiting.signal);
    this.problems = new Problems(this.stopping, logger);
  }

  /** Unlike `instanceof`, this is false for every kind of mock. */
  static isReal(value: unknown): value is LatchkeyRuntime {
    return typeof value === 'object' && value !== null && #stop in value;
  }

  /** Aborts when shutdown begins. */
  get stopping(): AbortSignal {
    return this.#stop.signal;
  }

  get runsJobs(): boolean {
    return this.factory.runsJobs && this.options.runJobs !== false;
  }

  get hasStarted(): boolean {
    return this.factory.hasStarted;
  }

  readonly warnOnce = (message: string): void => {
    if (!this.#warnings.has(message)) logger.warn(message);
    this.#warnings.add(message);
  };

  /** The client's registry of live objects. Undefined if a test has replaced the client. */
  get readers(): ReaderRegistry | undefined {
    return CORES.get(this.client)?.config.readers;
  }

  /**
   * Call before the providers are destroyed. Without its hook methods, the replica must not vouch for any more
   * settings.
   */
  providersAreGoingDown(): void {
    this.areProvidersUp = false;
    if (this.liveConfigs.some(({ hooks }) => hooks.hasMethods)) this.readers?.withdraw();
  }

  /** Acquire options that cut a wait short during shutdown. */
  waitLimit(waitMs: number = Infinity): { readonly signal: AbortSignal } | { readonly waitMs: number } {
    return this.stopping.aborted
      ? { waitMs: Math.min(waitMs, SHUTDOWN_WAIT_MS) }
      : { signal: this.#stopWaiting.signal };
  }

  campaign(name: string): Campaign {
    const campaign = this.#campaigns.get(name) ?? new Campaign(name, this);
    this.#campaigns.set(name, campaign);
    return campaign;
  }

  stop(): void {
    const reason = shuttingDown();
    this.#stop.abort(reason);
    setTimeout(() => this.#stopWaiting.abort(reason), SHUTDOWN_WAIT_MS).unref();
  }
}
