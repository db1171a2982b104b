import type { WireEvent, WireRange } from '@latchkey/contracts';
import { ClientClosedError, CompactedError, hasCode, UnavailableError } from '../errors/latchkey-error.js';
import { readSnapshot } from '../kv/range-reader.js';
import { awaitingResponses } from '../requests/background-reads.js';
import type { RequestPort } from '../requests/request-port.js';
import { eventRevision } from '../watch/watch-buffer.js';
import type { Subscription } from '../watch/subscription.js';
import type { WatchHub } from '../watch/watch-hub.js';
import type { WatchSource, WatchStream } from '../watch/watch-stream.js';
import { streamFrom } from '../watch/watch-stream.js';
import type { ConfigEntry } from './config-entry.js';
import { configEntry, settingValue } from './config-entry.js';
import { revealEvents, revealRecords } from './secrets/reveal.js';
import { listedEntry, watchedChange, type MaskOptions } from './secrets/withheld.js';

export type ConfigChange<Value = unknown> =
  | {
      readonly type: 'set';
      readonly key: string;
      readonly value: Value;
      readonly secret?: true;
      /** The previous value, or null if there was none. */
      readonly previous: Value | null;
      readonly revision: number;
    }
  | {
      readonly type: 'delete';
      readonly key: string;
      readonly value: null;
      readonly previous: Value | null;
      readonly revision: number;
    }
  /**
   * Changes were missed, because of a compaction or a new history, in which `revision` may be lower than before.
   * Replace everything below `key`, the watched prefix, with `entries`: the state at `revision`. Later changes follow.
   */
  | {
      readonly type: 'reset';
      readonly key: string;
      readonly value: null;
      readonly previous: null;
      readonly revision: number;
      readonly entries: readonly ConfigEntry<Value>[];
    };

type ConfigReset<Value> = Extract<ConfigChange<Value>, { readonly type: 'reset' }>;

export type ResumeOptions = {
  /**
   * Called when the watch is refused, as after a token has expired. Instead of ending, the watch resumes without a gap a second after
   * the returned promise resolves. Throw to end it.
   */
  readonly onError?: (error: unknown) => unknown;
};

export type ConfigWatchOptions = MaskOptions &
  ResumeOptions & {
    /** The first revision to deliver. Default: the next change. */
    readonly fromRevision?: number;
    readonly signal?: AbortSignal;
  };

export type ConfigWatchParts = {
  readonly requests: RequestPort;
  readonly watches: WatchHub;
  /** `config/<namespace>/`. */
  readonly keyPrefix: string;
  /** The prefix to watch, relative to the namespace. */
  readonly prefix: string;
  /** The keys to watch, if not all that begin with `prefix`. */
  readonly range?: WireRange;
  /** The history that `options.fromRevision` belongs to; default: the current one. */
  readonly historyEpoch?: number;
  readonly options: ConfigWatchOptions;
};

type ConfigPart<Value> = WireEvent | ConfigReset<Value>;

/**
 * A watch that recovers by itself: it never has a gap, and never ends because history was compacted (FAILURE-MODES 47)
 * or no node is reachable.
 */
export const watchConfig = <Value>(parts: ConfigWatchParts): WatchStream<ConfigChange<Value>> =>
  streamFrom(configSource<Value>(parts));

/** The source behind `watchConfig`, for a caller that handles each batch of changes as a whole. */
export const configSource = <Value>(
  parts: ConfigWatchParts,
): WatchSource<ConfigPart<Value>, ConfigChange<Value>> & {
  readonly historyEpoch: number;
  readonly isAtRest: boolean;
} => new ConfigSource<Value>(parts);

class ConfigSource<Value> implements WatchSource<ConfigPart<Value>, ConfigChange<Value>> {
  readonly #range: WireRange;
  #historyEpoch: number;
  #subscription: Subscription;
  #isStopped = false;

  constructor(private readonly parts: ConfigWatchParts) {
    this.#range = parts.range ?? { prefix: parts.keyPrefix + parts.prefix };
    this.#historyEpoch = parts.historyEpoch ?? parts.watches.history.epoch;
    this.#subscription = this.#subscribe(parts.options.fromRevision);
  }

  /** The history epoch of the batch that was pulled last. */
  get historyEpoch(): number {
    return this.#historyEpoch;
  }

  get isAtRest(): boolean {
    return this.#subscription.isAtRest;
  }

  opened(): Promise<void> {
    return this.#subscription.opened();
  }

  pull(): Promise<readonly ConfigPart<Value>[] | null> {
    const { onError } = this.parts.options;
    return onError === undefined ? this.#next() : this.#next().catch((error: unknown) => this.#resume(error, onError));
  }

  readonly itemOf = (part: ConfigPart<Value>): ConfigChange<Value> =>
    part.type === 'reset' ? part : watchedChange(configChange<Value>(part, this.parts.keyPrefix), this.parts.options);

  stop(): void {
    this.#isStopped = true;
    this.#subscription.end(null);
  }

  readonly #hasEnded = (): boolean => this.#isStopped || this.parts.options.signal?.aborted === true;

  #reads(): RequestPort {
    return awaitingResponses(this.parts.requests, () => !this.#hasEnded());
  }

  #subscribe(fromRevision?: number): Subscription {
    const { watches, options } = this.parts;
    return watches.subscribe({
      range: this.#range,
      historyEpoch: this.#historyEpoch,
      previous: true,
      ...(options.signal === undefined ? {} : { signal: options.signal }),
      ...(fromRevision === undefined ? {} : { fromRevision }),
    });
  }

  async #next(): Promise<readonly ConfigPart<Value>[] | null> {
    const { parts } = this;
    try {
      const events = await this.#subscription.next();
      if (events === null || parts.options.reveal !== true) return events;
      return await untilAvailable(parts, this.#hasEnded, () => revealEvents(this.#reads(), events));
    } catch (error) {
      if (error instanceof CompactedError) return this.#reset();
      // It was closed while the snapshot was read.
      if (error instanceof ClientClosedError) return null;
      throw error;
    }
  }

  async #reset(): Promise<readonly ConfigReset<Value>[] | null> {
    const { watches, keyPrefix, prefix, options } = this.parts;
    const requests = this.#reads();
    const { receivedThrough } = this.#subscription;
    const snapshotEpoch = watches.history.epoch;
    const snapshot = await readSnapshot(requests, this.#range).catch((error: unknown) => {
      if (error instanceof ClientClosedError) return 'closed';
      if (error instanceof UnavailableError || error instanceof CompactedError) return null;
      throw error;
    });
    if (snapshot === 'closed') return null;
    if (snapshot === null) {
      // A watch of an old history fails without a round trip, which must not become a busy loop.
      if (this.#historyEpoch !== watches.history.epoch) await watches.pause();
      // Reopen the watch at its old position. It leads back here as soon as a node again reports that revision as
      // compacted.
      if (!this.#isStopped) this.#subscription = this.#subscribe((receivedThrough ?? 0) + 1);
      return [];
    }
    const { revision, records } = snapshot;
    this.#historyEpoch = snapshotEpoch;
    if (!this.#isStopped) this.#subscription = this.#subscribe(revision + 1);
    const shown = await untilAvailable(this.parts, this.#hasEnded, () => revealRecords(requests, records, options));
    if (shown === null) return null;
    const entries = shown.map((record) => listedEntry(configEntry<Value>(record, keyPrefix), options));
    return [{ type: 'reset', key: prefix, value: null, previous: null, revision, entries }];
  }

  async #resume(error: unknown, onError: (error: unknown) => unknown): Promise<[] | null> {
    const { watches } = this.parts;
    // With the subscription still open, `onError` itself has thrown this, inside `untilAvailable`.
    if (this.#subscription.wantsEvents) throw error;
    await onError(error);
    await watches.pause();
    if (this.#hasEnded()) return null;
    const { receivedThrough } = this.#subscription;
    if (receivedThrough === null) this.#historyEpoch = watches.history.epoch;
    this.#subscription = this.#subscribe(receivedThrough === null ? undefined : receivedThrough + 1);
    return [];
  }
}

/**
 * Retries `call` through an outage, which must not end the watch between an event and its decryption. Returns null once
 * the watch or the client is closed.
 */
async function untilAvailable<Result>(
  { watches, options }: ConfigWatchParts,
  isStopped: () => boolean,
  call: () => Promise<Result>,
): Promise<Result | null> {
  while (!isStopped()) {
    try {
      return await call();
    } catch (error) {
      if (hasCode(error, 'CLIENT_CLOSED')) break;
      if (!hasCode(error, 'UNAVAILABLE', 'OVERLOADED', 'OUTCOME_UNKNOWN', 'TOO_MANY')) {
        if (options.onError === undefined) throw error;
        await options.onError(error);
      }
    }
    await watches.pause();
  }
  return null;
}

function configChange<Value>(event: WireEvent, keyPrefix: string): ConfigChange<Value> {
  const revision = eventRevision(event);
  const previous = event.previous === null ? null : settingValue<Value>(event.previous).value;
  if (event.type === 'delete') {
    return { type: 'delete', key: event.key.slice(keyPrefix.length), value: null, previous, revision };
  }
  return {
    type: 'set',
    key: event.record.key.slice(keyPrefix.length),
    ...settingValue<Value>(event.record),
    previous,
    revision,
  };
}
