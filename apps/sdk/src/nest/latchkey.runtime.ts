import { setMaxListeners } from 'node:events';
import {
  Inject,
  Injectable,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
  type OnModuleDestroy,
} from '@nestjs/common';
import { UnavailableError } from '../errors/latchkey-error.js';
import { Latchkey } from '../latchkey.js';
import { Campaign } from './leader/campaign.js';
import { logger } from './logging.js';
import { LATCHKEY_OPTIONS, type LatchkeyModuleOptions } from './module-options.js';
import { RunningWork, TIMED_OUT, withTimeout } from './waiting.js';

const DEFAULT_SHUTDOWN_TIMEOUT_MS = 20_000;
/** Long enough for an accepted request to get a free lock, short enough that a busy lock does not hold up shutdown. */
const SHUTDOWN_WAIT_MS = 2_000;

/** The state that the decorated methods of one application share. Closes the client after they have ended. */
@Injectable()
export class LatchkeyRuntime implements OnApplicationBootstrap, OnModuleDestroy, OnApplicationShutdown {
  readonly work: RunningWork = new RunningWork();
  private readonly campaigns = new Map<string, Campaign>();
  private readonly stop = new AbortController();
  private readonly stopWaiting = new AbortController();
  private deadlineMs = Infinity;
  private hasStarted = false;

  constructor(
    @Inject(Latchkey) readonly client: Latchkey,
    @Inject(LATCHKEY_OPTIONS) readonly options: LatchkeyModuleOptions,
  ) {
    setMaxListeners(0, this.stop.signal, this.stopWaiting.signal);
  }

  /** Aborts when shutdown begins. */
  get stopping(): AbortSignal {
    return this.stop.signal;
  }

  /** Acquire options that cut a wait short during shutdown. */
  waitLimit(waitMs: number = Infinity): { readonly signal: AbortSignal } | { readonly waitMs: number } {
    return this.stopping.aborted ? { waitMs: Math.min(waitMs, SHUTDOWN_WAIT_MS) } : { signal: this.stopWaiting.signal };
  }

  campaign(name: string): Campaign {
    const campaign = this.campaigns.get(name) ?? new Campaign(this.client.election(name), this.stopping);
    this.campaigns.set(name, campaign);
    return campaign;
  }

  /** Nest runs no shutdown hooks after a failed start, and an open client keeps the process alive. */
  async closeIfStartFails<Result>(step: () => Promise<Result>): Promise<Result> {
    try {
      return await step();
    } catch (error) {
      // The application outlives a lazily loaded module that fails. Closing later lets this error reach Nest before any that closing causes.
      if (!this.hasStarted) setImmediate(() => void this.client.close());
      throw error;
    }
  }

  onApplicationBootstrap(): void {
    this.hasStarted = true;
  }

  /** Drains in the first shutdown phase, because database modules close their pools in the last. */
  async onModuleDestroy(): Promise<void> {
    const reason = new UnavailableError('the application is shutting down');
    this.deadlineMs = performance.now() + (this.options.shutdownTimeoutMs ?? DEFAULT_SHUTDOWN_TIMEOUT_MS);
    this.stop.abort(reason);
    const timer = setTimeout(() => this.stopWaiting.abort(reason), SHUTDOWN_WAIT_MS);
    await this.drain();
    clearTimeout(timer);
  }

  /** Servers and queue workers may have started more calls since the first phase. */
  async onApplicationShutdown(): Promise<void> {
    while (this.work.labels.length > 0 && performance.now() < this.deadlineMs) await this.drain();
    await this.client.close();
  }

  private async drain(): Promise<void> {
    const remainingMs = Math.max(0, this.deadlineMs - performance.now());
    if ((await withTimeout(this.work.settled(), remainingMs)) === TIMED_OUT) {
      this.deadlineMs = 0;
      logger.warn(`shutdownTimeoutMs has passed; releasing the locks of ${this.work.labels.join(', ')}`);
      await this.client.close();
    }
  }
}
