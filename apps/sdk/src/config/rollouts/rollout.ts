import {
  DEFAULT_ROLLOUT_TIMEOUT_MS,
  PROMOTION_APPLY_TIMEOUT_MS,
  type ConfigNote,
  type Warned,
  type ConfigWarning,
  type RolloutPlan,
  type RolloutStatus,
} from '@latchkey/contracts';
import { brandError } from '../../errors/error-brand.js';
import { LatchkeyError } from '../../errors/latchkey-error.js';
import { optionCheck, SIGNAL, FLAG } from '../../options/option-checks.js';
import { configDiff, type ConfigChangeOptions, type ConfigDifference } from '../config-changes.js';
import type { ConfigParts } from '../config-parts.js';
import { poll } from './poll.js';
import { waitForInstances } from './wait-for-instances.js';

/** How long `progress` and `done` wait for a cluster that does not respond. */
const MAX_OUTAGE_MS = 60_000;

export type RolloutOptions = RolloutPlan & ConfigChangeOptions;

/** Only in the result of a call that had the option `rollout`. Null if there was nothing to change. */
export type StartedRollout = { readonly rollout?: Rollout | null };

/** The signal ends the wait, not the roll-out. */
type FollowOptions = { readonly signal?: AbortSignal };

const checkFollow = optionCheck<FollowOptions>('rollout.progress', { signal: SIGNAL });
const checkPromote = optionCheck<{ readonly force?: boolean }>('rollout.promote', { force: FLAG });
const checkDone = optionCheck<FollowOptions & { readonly applied?: boolean }>('rollout.done', {
  signal: SIGNAL,
  applied: FLAG,
});

/** A roll-out was aborted, and has changed no stored setting. `rollout.abort` has the cause. */
export class RolloutAbortedError extends LatchkeyError {
  override readonly name = 'RolloutAbortedError';

  constructor(readonly rollout: RolloutStatus) {
    const { id, namespace, abort } = rollout;
    // Without the host, because frameworks send a message to the application's callers.
    const reason = abort?.message.replace(` (${abort.instance?.host}, pid ${abort.instance?.pid})`, '');
    super('ROLLOUT_ABORTED', `roll-out ${id} of ${namespace} was aborted: ${reason}`, {
      details: { id, namespace, ...abort },
    });
  }
}
brandError(RolloutAbortedError, 'RolloutAbortedError');

/** A handle of a running or recent roll-out. The cluster drives it, whether or not this client stays. */
export class Rollout {
  /** The warnings that the node knew of when this call started the roll-out. `status` has what the instances find. */
  readonly warnings: readonly ConfigWarning[];
  /** The notes from the call that started the roll-out, if it had any. */
  readonly notes?: readonly ConfigNote[];
  readonly #historyEpoch: number;

  constructor(
    readonly namespace: string,
    readonly id: number,
    private readonly parts: ConfigParts,
    { warnings = [], notes }: Warned = {},
  ) {
    this.warnings = warnings;
    if (notes !== undefined) this.notes = notes;
    this.#historyEpoch = parts.watches.history.epoch;
  }

  /** @throws LatchkeyError with the code NOT_FOUND once the cluster no longer keeps it */
  async status(): Promise<RolloutStatus> {
    const { rollout } = await this.parts.requests.call({ op: 'rolloutStatus', ...this.#address() });
    // The history may have changed while the request was in flight.
    const { id, namespace } = this.#address();
    if (rollout !== null) return rollout;
    throw new LatchkeyError('NOT_FOUND', `roll-out ${id} of ${namespace} is no longer kept`);
  }

  /**
   * The changes that the roll-out tries. Once it has ended, only those of its first 20 keys that fit in 8 KiB are kept.
   * Secrets are masked.
   */
  async changes(): Promise<{ readonly changes: readonly ConfigDifference[]; readonly omittedKeys: readonly string[] }> {
    const { revision, candidate } = await this.parts.requests.call({
      op: 'rolloutStatus',
      ...this.#address(),
      candidate: true,
    });
    const { changes = [], omittedKeys = [] } = candidate ?? {};
    return { changes: configDiff({ revision, changes }).changes, omittedKeys };
  }

  /**
   * The present status, then each one that differs, ending with `promoted` or `aborted`. A short phase may be skipped.
   * @throws UnavailableError after a minute without a response
   */
  async *progress(options: FollowOptions = {}): AsyncGenerator<RolloutStatus, void> {
    const { signal } = checkFollow(options);
    const statuses = poll(this.parts, () => this.status(), { maxOutageMs: MAX_OUTAGE_MS, signal });
    let previous = '';
    for await (const status of statuses) {
      const text = JSON.stringify({ ...status, nowMs: 0 });
      if (text !== previous) yield status;
      if (status.phase === 'promoted' || status.phase === 'aborted') return;
      previous = text;
    }
  }

  /**
   * Resolves with the last status, once the change is stored. With `applied`, only once the running instances have applied it too.
   * @throws RolloutAbortedError; NotAcceptedError; UnavailableError after a minute without a response
   */
  async done(options: FollowOptions & { readonly applied?: boolean } = {}): Promise<RolloutStatus> {
    const { applied = false, signal } = checkDone(options);
    const follow = signal === undefined ? {} : { signal };
    for await (const status of this.progress(follow)) {
      const { phase, revision, timeoutMs } = status;
      if (phase === 'aborted') throw new RolloutAbortedError(status);
      if (revision === null) continue;
      // The default leaves a synchronous `apply` its time.
      const maxSilenceMs = timeoutMs === DEFAULT_ROLLOUT_TIMEOUT_MS ? Infinity : timeoutMs;
      if (applied)
        await waitForInstances(
          this.parts,
          { namespace: this.namespace, revision },
          { ...follow, timeoutMs, maxSilenceMs, allowStarting: true, applyTimeoutMs: PROMOTION_APPLY_TIMEOUT_MS },
        );
      return status;
    }
    throw new LatchkeyError('INTERNAL', `roll-out ${this.id} ended without an outcome`);
  }

  /**
   * Skips the rest of the present stage and all later ones, and stores the change, even if no canary has applied it.
   * @throws LatchkeyError with the code CONFLICT during the check, or after an abort
   * @throws LatchkeyError with the code STRICT_REFUSED if an instance now rejects the change, unless `force` is set
   */
  async promote(options: { readonly force?: boolean } = {}): Promise<{ readonly revision: number }> {
    const { force } = checkPromote(options);
    return this.parts.requests.call({ op: 'rolloutPromote', ...this.#address(), ...(force === true && { force }) });
  }

  /**
   * Returns the canaries to the stored settings.
   * @throws LatchkeyError with the code CONFLICT after the promotion
   */
  async abort(comment?: string): Promise<{ readonly revision: number }> {
    const note = comment === undefined ? {} : { comment };
    return this.parts.requests.call({ op: 'rolloutAbort', ...this.#address(), ...note });
  }

  /**
   * Identifies the roll-out in a request. Throws if the history has changed, because the id may then name another
   * roll-out.
   */
  #address(): { readonly namespace: string; readonly id: number } {
    const { namespace, id } = this;
    if (this.parts.watches.history.epoch === this.#historyEpoch) return { namespace, id };
    throw new LatchkeyError(
      'NOT_FOUND',
      `roll-out ${id} of ${namespace} is gone: the cluster was recreated or restored`,
    );
  }
}
