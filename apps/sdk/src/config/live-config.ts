import { EventHub, warnOfListener } from '../client-events.js';
import { CONFIG_LIVE } from '../diagnostics/channels.js';
import type { ConfigLiveEvent } from '../diagnostics/events.js';
import { brandError } from '../errors/error-brand.js';
import { hasCode } from '../errors/latchkey-error.js';
import { checked, KEY_PART, oneOf } from '../options/option-checks.js';
import { warnOnce } from '../options/option-warnings.js';
import { listenForAbort, stopListening } from '../waiting/shared-signal.js';
import type { Valid } from './live/applied-value.js';
import { CandidateViews } from './live/candidate-views.js';
import { ChangeListeners } from './live/change-listeners.js';
import { contentOf, isLater, type ConfigFeed, type FeedState } from './live/config-feed.js';
import { Freshness } from './live/freshness.js';
import { DEFAULT_HOOK_TIMEOUT_MS, type Hooks } from './live/hooks.js';
import type { LastKnownGoodFile } from './live/last-known-good.js';
import { ListenerOutcomes } from './live/listener-outcomes.js';
import type { LiveConfigParts } from './live/live-options.js';
import type { LiveSource } from './live/live-source.js';
import { LiveValue } from './live/live-value.js';
import type { LostSettings } from './live/lost-settings.js';
import { ReaderStanding } from './live/reader-standing.js';
import { folderOf, namespaceOf } from './live/settings-object.js';
import { REGISTRATION_WAIT_MS, type Registration } from './readers/reader-registry.js';
import type { ReaderReport } from './readers/reader.js';

export type LiveStart<Value extends object> = {
  /** The first value, which has been validated and applied. */
  readonly first: FeedState & { readonly value: Value };
  readonly isFromFile: boolean;
  /** When the first value was known to be current, in the time of `ClusterContact`. */
  readonly provenAtMs: number;
  readonly isClusterUp: boolean;
  readonly source: LiveSource;
  readonly hooks: Hooks<Value>;
  readonly feed: ConfigFeed;
  readonly file: LastKnownGoodFile | null;
  readonly lost: LostSettings;
};
type LiveEvents<Value> = { change: { readonly value: Value; readonly revision: number }; error: unknown };

const EVENT_NAME = oneOf<keyof LiveEvents<object>>({ change: true, error: true });
/** How long a stale object waits for a proof before it shows a value, so that the application does not take a new one for old. */
const PROOF_WAIT_MS = 1_000;
const REVISION = { wanted: 'a number', fits: Number.isFinite };

/** Reported as `error` when a `change` listener throws or rejects. `value` has changed, but the instance counts as rejecting it. `cause` is what it threw. */
export class ListenerError extends Error {
  override readonly name = 'ListenerError';
}
brandError(ListenerError, 'ListenerError');

/**
 * The value at `<path>` and the settings below `<path>/` as one object:
 * `limits/max` is `value.max`, `limits/http/rate` is `value.http.rate`. Each change makes a new object that shares nothing
 * with the previous one.
 */
export class LiveConfig<Value extends object> implements Disposable {
  readonly #events = new EventHub<Pick<LiveEvents<Value>, 'error'>>();
  readonly #changes: ChangeListeners<LiveEvents<Value>['change']>;
  readonly #onAbort = (): void => this.close();
  readonly #label: string;
  readonly #published: ConfigLiveEvent;
  readonly #source: LiveSource;
  readonly #value: LiveValue<Value>;
  readonly #views: CandidateViews<Value>;
  readonly #standing: ReaderStanding;
  readonly #listeners: ListenerOutcomes;
  readonly #registration: Registration | null;
  readonly #freshness: Freshness;
  readonly #stopProving: () => void;
  #feed: ConfigFeed;
  #isFeedOpen: boolean;
  #lastFed: FeedState;
  /** How many states of the feed are neither in use nor rejected yet. */
  #unsettledCount = 0;
  /** While the stored settings are not in use, the last proof from before that. */
  #staleSinceMs: number | null;
  /** Resolves when the listeners that were busy at the last change have had their turn. */
  #announced: Promise<unknown> = Promise.resolve();
  #closed = false;

  constructor(
    private readonly parts: LiveConfigParts<Value>,
    start: LiveStart<Value>,
    opened: () => void,
  ) {
    const { options, readers, sleeps, watches } = parts;
    const { first, isFromFile, provenAtMs, source, hooks } = start;
    this.#label = `${parts.namespaces.join()}/${parts.path}`;
    hooks.started();
    this.#source = source;
    this.#feed = start.feed;
    this.#isFeedOpen = !isFromFile;
    this.#lastFed = first;
    this.#staleSinceMs = isFromFile ? provenAtMs : null;
    const isAtRest = (): boolean => this.#feed.isAtRest && this.#unsettledCount === 0;
    this.#freshness = new Freshness({ contact: watches.contact, source, isAtRest }, first, provenAtMs);
    this.#standing = new ReaderStanding({ judged: first, content: contentOf(first), accepted: first, reason: null });
    this.#changes = new ChangeListeners(sleeps, options.hookTimeoutMs ?? DEFAULT_HOOK_TIMEOUT_MS);
    this.#listeners = new ListenerOutcomes({
      sleeps,
      history: watches.history,
      standing: this.#standing,
      updated: () => this.#registration?.update(),
    });
    const value = (this.#value = this.#createValue(start));
    const candidateFailed = (error: unknown): void => this.#candidateFailed(error);
    const announced = (): Promise<unknown> => this.#announced;
    this.#views = new CandidateViews({ source, hooks, value, sleeps, candidateFailed, announced }, first);
    const reader = { report: () => this.#report(), participant: this.#views, close: this.#onAbort };
    this.#registration = options.report === false ? null : readers.add(reader, this.#label);
    this.#published = { namespaces: parts.namespaces, path: parts.path, staleMs: () => this.staleMs };
    this.#stopProving = watches.contact.follow(() => void (this.#isFeedOpen && this.#freshness.renew()));
    CONFIG_LIVE.start(this.#published);
    listenForAbort(options.signal, this.#onAbort);
    if (options.signal?.aborted === true) this.close();
    void this.#start(start.isClusterUp, opened);
  }

  get value(): Value {
    return this.#value.current.value;
  }

  /** The revision at which `value` was read. */
  get revision(): number {
    return this.#value.current.revision;
  }

  /** The roll-outs whose changes `value` includes because this instance is their canary. Empty while it has the stored settings. */
  get rolloutIds(): readonly number[] {
    return this.#value.current.candidates.map(({ id }) => id);
  }

  /**
   * 0 while `value` follows the cluster, which has confirmed it within the last 5 s. Otherwise the time since the last confirmation:
   * after an outage, a pause of this process, an invalid update, or a start from the last-known-good file.
   */
  get staleMs(): number {
    if (this.#staleSinceMs === null && this.#freshness.isFresh) return 0;
    const sinceMs = this.#staleSinceMs ?? this.#freshness.provenAtMs;
    return Math.max(1, Math.ceil(this.parts.watches.contact.nowMs() - sinceMs));
  }

  /** The namespace that a setting came from; null if there is no such setting. `key` is relative to the path: `http/rate`. */
  sourceOf(key: string): string | null {
    const { path, namespaces } = this.parts;
    return namespaceOf(
      folderOf(path) + checked('live.sourceOf', 'key', KEY_PART, key),
      this.#value.current.settings,
      namespaces,
    );
  }

  /**
   * - `change`: with the new object. Changes that arrive together make one event; `watch` reports each of them. An async listener
   *   gets the newest one when its previous call has ended, or has taken `hookTimeoutMs`.
   * - `error`: an update was invalid, a hook failed, or the settings cannot be followed at the moment. The last good value stays, and
   *   following resumes by itself. A `change` listener that throws is reported here too, as a `ListenerError`.
   */
  on<Name extends keyof LiveEvents<Value>>(name: Name, listener: (event: LiveEvents<Value>[Name]) => void): () => void {
    const adders: {
      [Each in keyof LiveEvents<Value>]: (added: (event: LiveEvents<Value>[Each]) => void) => () => void;
    } = {
      change: (added) => this.#changes.add(added),
      error: (added) => this.#events.on('error', added),
    };
    checked('live.on', 'name', EVENT_NAME, name);
    return adders[name](listener);
  }

  /**
   * Resolves when `value` includes the write with this revision, or that write has been reported as invalid.
   * @throws UnavailableError, and the other errors of a read
   */
  async sync(revision: number): Promise<void> {
    checked('live.sync', 'revision', REVISION, revision);
    const { clock, history } = this.parts.watches;
    // The watch has usually delivered the write by then, which saves the read.
    await new Promise<void>((resolve) => clock.defer(resolve));
    if (!this.#closed && !this.#views.hasSeen({ revision, historyEpoch: history.epoch })) {
      const views = await this.#source.read();
      this.#views.stored(await views([]), false);
    }
    await this.#views.settled();
    if (!this.#freshness.isFresh && this.#isFeedOpen) await this.#awaitProof();
  }

  /** Stops following, and calls no more hooks or listeners. A canary's `value` returns to the stored settings. */
  close(): void {
    if (!this.#closed) CONFIG_LIVE.end(this.#published);
    this.#closed = true;
    this.#staleSinceMs ??= this.#freshness.provenAtMs;
    this.#stopProving();
    stopListening(this.parts.options.signal, this.#onAbort);
    this.#feed.stop();
    this.#changes.clear();
    this.#value.close();
    this.#views.dropAll();
    this.#registration?.end();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #createValue({ first, isFromFile, hooks, file, lost }: LiveStart<Value>): LiveValue<Value> {
    const { history } = this.parts.watches;
    return new LiveValue(
      {
        hooks,
        sleeps: this.parts.sleeps,
        changed: (current) => {
          // A return to the last good value, as after a roll-out, makes it no fresher.
          if (current.candidates.length === 0 && this.#standing.isBefore(current)) {
            this.#staleSinceMs = null;
            if (!isLater(this.#lastFed, current)) this.#freshness.reached(this.#lastFed);
          }
          this.#emitChange(current, hooks);
        },
        lost,
        accepted: (stored) =>
          void file?.save(stored, this.staleMs, stored.historyEpoch === history.epoch ? history.id : null),
        failed: (error) => this.#failed(error),
        candidateFailed: (error) => this.#candidateFailed(error),
        settled: (standing) => {
          this.#standing.update(standing);
          this.#staleSinceMs = standing.reason === null ? null : (this.#staleSinceMs ?? this.#freshness.provenAtMs);
          this.#registration?.update();
        },
      },
      first,
      !isFromFile,
    );
  }

  /**
   * Starts following the settings, but only once the caller has the object, so that it can listen for the first errors.
   */
  async #start(isClusterUp: boolean, opened: () => void): Promise<void> {
    const attempted = isClusterUp ? this.#registration?.attempted : undefined;
    await (attempted && this.parts.sleeps.outlasts(attempted, REGISTRATION_WAIT_MS));
    if (!this.#freshness.isFresh && this.#isFeedOpen) await this.#awaitProof();
    opened();
    this.#views.opened();
    await this.#follow();
  }

  async #follow(): Promise<void> {
    for (let isReopened = false; !this.#closed; isReopened = true) {
      try {
        if (isReopened) await this.#reopen();
        for (let state = await this.#feed.next(); state !== null; state = await this.#feed.next())
          await this.#take(state, state.isOverridden !== true);
        return this.close();
      } catch (error) {
        if (hasCode(error, 'CLIENT_CLOSED')) return this.close();
        this.#feed.stop();
        this.#isFeedOpen = false;
        // The caller of `live` has not had the chance to listen to an error that comes at once.
        await new Promise<void>((resolve) => this.parts.watches.clock.setTimer(0, resolve));
        this.#failed(error);
      }
      await this.parts.watches.pause();
    }
  }

  async #reopen(): Promise<void> {
    this.#feed = this.#source.feed();
    const state = await this.#feed.next();
    if (state !== null) await this.#take(state, false);
    if (this.#standing.isCurrent && !this.#closed) this.#staleSinceMs = null;
  }

  /**
   * Takes a new state and updates the report. The cluster compares revisions, so the report follows even a write that
   * changes nothing, or that a read has overtaken.
   */
  async #take(state: FeedState, isWrite: boolean): Promise<void> {
    this.#isFeedOpen = true;
    if (!this.#freshness.isFresh) await this.#awaitProof();
    this.#lastFed = state;
    this.#views.stored(state, isWrite);
    void this.#countWhenSettled(state);
    await this.#value.idle;
    this.#standing.written(state);
    this.#registration?.update();
  }

  /** A canary reads the settings again before it uses them, which must not hold up the feed. */
  async #countWhenSettled(state: FeedState): Promise<void> {
    this.#unsettledCount += 1;
    await this.#views.settled();
    this.#unsettledCount -= 1;
    this.#freshness.reached(state);
  }

  async #awaitProof(): Promise<void> {
    if (!this.#closed) await this.parts.sleeps.outlasts(this.#freshness.renew(), PROOF_WAIT_MS);
  }

  #report(): ReaderReport {
    const { namespaces, path } = this.parts;
    const layered = this.#source.isMerged ? { layered: true } : {};
    return { namespaces, path, ...layered, ...this.#listeners.revisions() };
  }

  #emitChange({ value, revision, candidates }: Valid<Value>, hooks: Hooks<Value>): void {
    const failed = (error: unknown): string | null => {
      this.#listenerFailed(error);
      const reason = hooks.listenerReason(error);
      // A candidate's failure ends its roll-out, and says nothing of the stored settings.
      for (const candidate of candidates) candidate.fail('applyFailed', reason);
      return candidates.length === 0 ? reason : null;
    };
    const earlier = this.#changes.running;
    const calls = this.#changes.call({ value, revision }).map((call) => call.then(() => null, failed));
    this.#announced = Promise.all(earlier);
    void this.#listeners.follow(calls, earlier);
  }

  #listenerFailed(error: unknown): void {
    if (!this.#events.hasListener('error')) return warnOfListener('change', error);
    this.#events.emit('error', new ListenerError(`a "change" listener failed: ${String(error)}`, { cause: error }));
  }

  #failed(error: unknown): void {
    this.#staleSinceMs ??= this.#freshness.provenAtMs;
    this.#emitError(error, 'LATCHKEY_STALE_CONFIG', 'keeps its last good value');
  }

  #candidateFailed(error: unknown): void {
    this.#emitError(error, 'LATCHKEY_CANARY_FAILED', 'failed as a canary');
  }

  #emitError(error: unknown, warningCode: string, what: string): void {
    if (this.#closed) return;
    if (this.#events.hasListener('error')) this.#events.emit('error', error);
    else warnOnce(warningCode, `${this.#label} ${what}: ${String(error)}`);
  }
}
