import type {
  EvaluationContext,
  FlagValue,
  JsonValue,
  Logger,
  OpenFeatureEventEmitter as EventEmitter,
  Provider,
  ResolutionDetails,
} from '@openfeature/server-sdk';
import { messageOf } from '@latchkey/text';
import { inBackground } from '../waiting/background.js';
import type { ConfigClient } from '../config/config-client.js';
import type { LiveConfig } from '../config/live-config.js';
import { hasCode } from '../errors/latchkey-error.js';
import type { Latchkey } from '../latchkey.js';
import { CHECKED_LATER, optionCheck } from '../options/option-checks.js';
import { FlagStorage } from './flag-storage.js';
import { namespaceValidator, type Flags } from './namespace-validator.js';
import { ErrorCode, FlagdCore, OpenFeatureEventEmitter, ProviderEvents, ProviderFatalError } from './peers.js';

export type LatchkeyProviderOptions = {
  /** The namespace of the flags. Every setting in it must be a flag. */
  readonly namespace: string;
  /** Keeps the flags in this file, and starts from it if the cluster gives no valid ones within a second. */
  readonly lastKnownGoodFile?: string;
  /** Asked about once a second while this instance is a canary of a roll-out. False or a throw aborts the roll-out. */
  health?(this: void): boolean | void | Promise<boolean | void>;
};

/** How often staleness is polled, because `live` has no event for losing and regaining the cluster. */
const STALENESS_CHECK_MS = 250;
const START_RETRY_MS = 2_000;

const checkOptions = optionCheck<LatchkeyProviderOptions>('LatchkeyProvider', {
  namespace: CHECKED_LATER,
  lastKnownGoodFile: CHECKED_LATER,
  health: CHECKED_LATER,
});

/**
 * An OpenFeature server provider. Each setting of the namespace is one flag in flagd's format. The flags are kept in memory, so an
 * evaluation makes no network call. Closing the provider leaves the client open.
 */
export class LatchkeyProvider implements Provider {
  readonly metadata: { readonly name: string } = { name: 'latchkey' };
  readonly runsOn = 'server';
  readonly events: EventEmitter = new OpenFeatureEventEmitter();
  readonly #config: ConfigClient;
  readonly #liveOptions: Omit<LatchkeyProviderOptions, 'namespace'>;
  readonly #storage = new FlagStorage();
  readonly #evaluator = new FlagdCore(this.#storage);
  #live: LiveConfig<Flags> | null = null;
  #run = new AbortController();
  #timer: NodeJS.Timeout | undefined;
  /** Why the flags are stale, as last reported; null if they are not. */
  #staleMessage: string | null = null;

  /** @throws InvalidArgumentError for a namespace that is missing, is empty or has a slash */
  constructor(latchkey: Pick<Latchkey, 'config'>, options: LatchkeyProviderOptions) {
    this.#config = latchkey.config(options?.namespace);
    checkOptions(options);
    const { lastKnownGoodFile, health } = options;
    this.#liveOptions = {
      ...(lastKnownGoodFile !== undefined && { lastKnownGoodFile }),
      ...(health !== undefined && { health }),
    };
  }

  /** Called by OpenFeature. If it fails, the provider keeps trying and emits `Ready` once it has the flags. */
  async initialize(): Promise<void> {
    this.#stop();
    this.#run = new AbortController();
    await this.#start(this.#run.signal);
  }

  async onClose(): Promise<void> {
    this.#stop();
  }

  async resolveBooleanEvaluation(
    key: string,
    defaultValue: boolean,
    context: EvaluationContext,
    logger?: Logger,
  ): Promise<ResolutionDetails<boolean>> {
    return this.#canEvaluate()
      ? this.#evaluator.resolveBooleanEvaluation(key, defaultValue, context, logger)
      : notReady(defaultValue);
  }

  async resolveStringEvaluation(
    key: string,
    defaultValue: string,
    context: EvaluationContext,
    logger?: Logger,
  ): Promise<ResolutionDetails<string>> {
    return this.#canEvaluate()
      ? this.#evaluator.resolveStringEvaluation(key, defaultValue, context, logger)
      : notReady(defaultValue);
  }

  async resolveNumberEvaluation(
    key: string,
    defaultValue: number,
    context: EvaluationContext,
    logger?: Logger,
  ): Promise<ResolutionDetails<number>> {
    return this.#canEvaluate()
      ? this.#evaluator.resolveNumberEvaluation(key, defaultValue, context, logger)
      : notReady(defaultValue);
  }

  async resolveObjectEvaluation<Value extends JsonValue>(
    key: string,
    defaultValue: Value,
    context: EvaluationContext,
    logger?: Logger,
  ): Promise<ResolutionDetails<Value>> {
    return this.#canEvaluate()
      ? this.#evaluator.resolveObjectEvaluation(key, defaultValue, context, logger)
      : notReady(defaultValue);
  }

  /** Also updates the status, because the first evaluation after a pause of the process may come before any timer. */
  #canEvaluate(): boolean {
    if (this.#live !== null) this.#reportStaleness(this.#live);
    return this.#live !== null;
  }

  async #start(signal: AbortSignal): Promise<void> {
    try {
      const live = await this.#config.live('', { ...this.#liveOptions, validate: namespaceValidator, signal });
      if (!signal.aborted) this.#follow(live);
    } catch (error) {
      if (hasCode(error, 'CLIENT_CLOSED'))
        throw new ProviderFatalError('the Latchkey client is closed', { cause: error });
      if (!signal.aborted)
        this.#timer = setTimeout(() => void inBackground(() => this.#retry(signal)), START_RETRY_MS).unref();
      throw error;
    }
  }

  /**
   * Retries the start and emits its outcome. OpenFeature has reported the first failure, and does not call `initialize`
   * again.
   */
  async #retry(signal: AbortSignal): Promise<void> {
    try {
      await this.#start(signal);
      if (!signal.aborted) this.events.emit(ProviderEvents.Ready);
    } catch (error) {
      if (error instanceof ProviderFatalError && !signal.aborted)
        this.events.emit(ProviderEvents.Error, { message: error.message, errorCode: error.code });
    }
  }

  #follow(live: LiveConfig<Flags>): void {
    live.on('change', ({ value, revision }) => {
      const flagsChanged = this.#storage.replace(value);
      this.#reportStaleness(live);
      if (flagsChanged.length > 0)
        this.events.emit(ProviderEvents.ConfigurationChanged, { flagsChanged, metadata: { revision } });
    });
    live.on('error', (error) => this.#reportStaleness(live, messageOf(error)));
    this.#storage.replace(live.value);
    this.#live = live;
    this.#timer = inBackground(() => setInterval(() => this.#reportStaleness(live), STALENESS_CHECK_MS).unref());
  }

  #reportStaleness(live: LiveConfig<Flags>, cause?: string): void {
    const message =
      live.staleMs === 0 ? null : (cause ?? this.#staleMessage ?? 'the flags are not confirmed by the cluster');
    if (message === this.#staleMessage) return;
    this.#staleMessage = message;
    if (message === null) this.events.emit(ProviderEvents.Ready);
    else this.events.emit(ProviderEvents.Stale, { message });
  }

  #stop(): void {
    this.#run.abort();
    clearTimeout(this.#timer);
    this.#live = null;
    this.#staleMessage = null;
  }
}

function notReady<Value extends FlagValue>(value: Value): ResolutionDetails<Value> {
  return { value, reason: 'ERROR', errorCode: ErrorCode.PROVIDER_NOT_READY, errorMessage: 'the flags are not loaded' };
}
