import type { ClientCore } from '../client-core.js';
import { ClientClosedError } from '../errors/latchkey-error.js';
import { readSnapshot } from '../kv/range-reader.js';
import { toJsonBytes } from '../kv/text-codec.js';
import type { EntryRequest } from '../locks/entry-request.js';
import { checked, DURATION, KEY_PART, optionCheck, REQUIRED_FUNCTION, SIGNAL } from '../options/option-checks.js';
import { PROGRESS_TIMEOUT } from '../jobs/progress.js';
import type { WatchStream } from '../watch/watch-stream.js';
import { CandidateInstances } from './candidate-instances.js';
import type { Leader } from './election-observer.js';
import { ElectionView, observeElection } from './election-observer.js';
import { LeaderRun } from './leader-run.js';
import { Leadership, type RunLeadership } from './leadership.js';

export type CampaignOptions = {
  /** Cancels the campaign. It does not make a leader resign. */
  readonly signal?: AbortSignal;
  /** How long to wait to be elected. Default: no limit. */
  readonly waitMs?: number;
};

export type ElectionRunOptions = {
  /** Ends the call as a shutdown does: the campaign stops, and a leader's signal aborts. */
  readonly signal?: AbortSignal;
  /** How long each campaign waits to be elected. Default: no limit. */
  readonly waitMs?: number;
  /** Without a call of `progress()` for this long, the leader's signal aborts, and the next candidate leads. Default: no limit. */
  readonly progressTimeoutMs?: number | undefined;
};

type ObserveOptions = { readonly signal?: AbortSignal };

const checkCampaign = optionCheck<CampaignOptions>('campaign', { waitMs: DURATION, signal: SIGNAL });
const checkRun = optionCheck<ElectionRunOptions>('run', {
  waitMs: DURATION,
  signal: SIGNAL,
  progressTimeoutMs: PROGRESS_TIMEOUT,
});
const checkObserve = optionCheck<ObserveOptions>('observe', { signal: SIGNAL });

/** An election by its name: `latchkey.election('scheduler')`. */
export class ElectionHandle {
  constructor(
    readonly name: string,
    private readonly core: ClientCore,
  ) {
    checked('election', 'name', KEY_PART, name);
  }

  /**
   * Resolves when this client leads; candidates lead in order of arrival. `value` is any JSON, which observers receive.
   * @throws LockHeldError when `waitMs` is over; UnavailableError; ClientClosedError at a shutdown; the signal's reason
   */
  async campaign(value: unknown, options: CampaignOptions = {}): Promise<Leadership> {
    const { queues, requests, work, sleeps } = this.core;
    const request = this.#request(value, checkCampaign(options));
    if (!work.ending.signal.aborted) return new Leadership(this.name, await queues.acquire(request), requests);
    // It waits a moment, so that a caller's loop cannot starve the work that still runs.
    await sleeps.sleep(1);
    throw new ClientClosedError('this client is shutting down');
  }

  /**
   * Campaigns, calls `work` as the leader, and resigns when it has returned. The function must return when its `signal` aborts.
   * After a lost leadership, the call waits for that, and campaigns again.
   * @returns the function's result; at a shutdown, undefined if there is none
   * @throws the error of `work`, unless its signal or a lost leadership caused it; LockHeldError when `waitMs` is over
   */
  async run<Result>(
    value: unknown,
    work: (leadership: RunLeadership) => Promise<Result> | Result,
    options: ElectionRunOptions = {},
  ): Promise<Result | undefined> {
    checked('run', 'work', REQUIRED_FUNCTION, work);
    const { progressTimeoutMs, ...ofCampaign } = checkRun(options);
    const run = new LeaderRun(this.core, this.#request(value, ofCampaign), work, progressTimeoutMs);
    // It passes on the function's result.
    return run.run() as Promise<Result | undefined>;
  }

  /** Yields the current leader, then every change. Yields nothing while there is no leader. */
  observe<Value = unknown>(options: ObserveOptions = {}): WatchStream<Leader<Value>> {
    const { name } = this;
    const { requests, watches } = this.core;
    return observeElection<Value>({ ...checkObserve(options), requests, watches, name, instances: this.#instances() });
  }

  /** Returns the current leader, or null if there is none. */
  async leader<Value = unknown>(): Promise<Leader<Value> | null> {
    const prefix = `elections/${this.name}/`;
    const view = new ElectionView<Value>(prefix);
    view.reset((await readSnapshot(this.core.requests, { prefix })).records);
    const [leader = null] = await this.#instances().named(view.leader === null ? [] : [view.leader]);
    return leader;
  }

  #request(value: unknown, options: CampaignOptions): EntryRequest {
    return { ...options, space: 'elections', name: this.name, value: toJsonBytes(value) };
  }

  #instances(): CandidateInstances {
    return new CandidateInstances(this.core.requests, this.name, () => this.core.queues.nowMs());
  }
}
