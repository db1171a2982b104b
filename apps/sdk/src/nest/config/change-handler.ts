import type { ConfigChange } from '../../config/config-watch.js';
import type { LayeredChange } from '../../config/layers/layered-config.js';
import { appliedBy } from '../../config/live/hook-results.js';
import { DEFAULT_HOOK_TIMEOUT_MS } from '../../config/live/hooks.js';
import { isWithin } from '../../config/live/settings-object.js';
import { RETRY_DELAY_MS } from '../../waiting/backoff.js';
import { sleep } from '../../waiting/sleeps.js';
import type { WatchStream } from '../../watch/watch-stream.js';
import { isOutage } from '../../jobs/problems.js';
import { logFailure } from '../logging.js';
import type { Task, TaskHost } from '../task.js';
import { untilAborted } from '../../waiting/races.js';
import { configOf, type Namespaces, type OpenLiveConfig } from './config-source.js';

type Change = ConfigChange | LayeredChange;
type Handler = {
  readonly label: string;
  readonly namespace: Namespaces;
  readonly prefix: string;
  readonly reveal: boolean;
  readonly call: (change: Change) => unknown;
};

/** Delivers the changes for one `@OnConfigChange` method, one at a time. */
export class ChangeHandler implements Task {
  readonly label: string;
  #changes: WatchStream<Change> | null = null;

  constructor(
    private readonly host: TaskHost,
    private readonly handler: Handler,
  ) {
    this.label = handler.label;
  }

  /** Opens the watch, which keeps the changes that come before `run`. */
  async prepare(): Promise<void> {
    const { problems } = this.host;
    const changes = this.#watch((error) => problems.recover(this, error, () => this.#check()));
    await changes.opened;
    this.#changes = changes;
  }

  async run(): Promise<void> {
    const { stopping, problems } = this.host;
    if (this.#changes === null) await problems.untilPassing(this, () => this.prepare());
    while (this.#changes !== null && !stopping.aborted) {
      const next = await untilAborted(this.#changes.next(), stopping);
      if (next?.done !== false) return;
      await untilAborted(this.#syncLiveConfigs(next.value), stopping);
      if (stopping.aborted) return;
      try {
        await appliedBy(this.handler.call(next.value), DEFAULT_HOOK_TIMEOUT_MS, this.label);
      } catch (error) {
        logFailure(`${this.label} failed`, error);
      }
    }
  }

  #watch(onError?: (error: unknown) => Promise<void>): WatchStream<Change> {
    const { client, stopping: signal } = this.host;
    const { namespace, prefix, reveal } = this.handler;
    return configOf(client, namespace).watch(prefix, { signal, reveal, ...(onError && { onError }) });
  }

  async #check(): Promise<void> {
    await using changes = this.#watch();
    await changes.opened;
    const { namespace, prefix, reveal } = this.handler;
    if (reveal) await configOf(this.host.client, namespace).getAll(prefix, { reveal });
  }

  /**
   * Waits until the affected live objects have this change. Each has its own watch and validates asynchronously, so it
   * may be behind this one.
   */
  async #syncLiveConfigs(change: Change): Promise<void> {
    const { liveConfigs, stopping } = this.host;
    for (const { live } of liveConfigs.filter((each) => this.#isAffected(each, change))) {
      // After any other refusal the live object is stale, which it reports itself.
      const isSettled = (): Promise<boolean> =>
        live.sync(change.revision).then(
          () => true,
          (error) => !isOutage(error),
        );
      while (!(await isSettled()) && !stopping.aborted) await sleep(RETRY_DELAY_MS, stopping);
    }
  }

  #isAffected({ namespace, path }: OpenLiveConfig, { type, key }: Change): boolean {
    const watched = [this.handler.namespace].flat();
    if (![namespace].flat().some((each) => watched.includes(each))) return false;
    return type === 'reset' || isWithin(path, key) || isWithin(key, path);
  }
}
