import { MergedLayers } from '@latchkey/config/rules';
import type { WireEvent, WireRange, WireRecord } from '@latchkey/contracts';
import { microtasksDone } from '../../../../test/support/virtual-clock.js';
import type { SourcedSetting } from '../config/live/config-feed.js';
import { fromJsonBytes, toJsonBytes } from '../kv/text-codec.js';
import { Subscription, type SubscriptionOptions } from '../watch/subscription.js';
import type { WatchHub } from '../watch/watch-hub.js';
import { track } from './client-world.js';
import { refused } from './lease-world.js';
import { ManualRequests, openPromise, type OpenPromise } from './manual-requests.js';

/** A stored secret. Revealing it gives `secret of <namespace>/<key>`. */
export const SEALED: Uint8Array = Buffer.from('latchkey:secret:6fe6033a9d53554e:…');

const MAX_ROUNDS = 50;
const HOST = { open: () => undefined, openLater: () => undefined, shut: () => undefined, ended: () => undefined };

function isIn(range: WireRange, key: string): boolean {
  if ('key' in range) return key === range.key;
  return 'prefix' in range ? key.startsWith(range.prefix) : key >= range.from && key < range.to;
}

/** The fields that all feeds give a setting. */
export const sourced = (settings: readonly SourcedSetting[] = []): readonly SourcedSetting[] =>
  settings.map(({ namespace, key, value }) => ({ namespace, key, value })).toSorted((a, b) => (a.key < b.key ? -1 : 1));

/** Every revision of some settings, behind reads and watches that move only when the test says so. */
export class StoredSettings {
  readonly requests: ManualRequests = new ManualRequests();
  readonly history: { epoch: number } = { epoch: 3 };
  readonly pauses: OpenPromise<void>[] = [];
  readonly watched: { readonly options: SubscriptionOptions; readonly subscription: Subscription }[] = [];
  readonly watches: WatchHub = Object({
    history: this.history,
    pause: () => this.pauses.at(this.pauses.push(openPromise()) - 1)?.promise,
    subscribe: (options: SubscriptionOptions) => {
      const subscription = new Subscription(options, HOST);
      this.watched.push({ options, subscription });
      return subscription;
    },
  });
  readonly #revisions = [{ records: new Map<string, WireRecord>(), events: new Map<string, WireEvent>() }];

  get revision(): number {
    return this.#revisions.length - 1;
  }

  get openWatches(): readonly Subscription[] {
    return this.watched.map(({ subscription }) => subscription).filter(({ wantsEvents }) => wantsEvents);
  }

  /** One transaction. A key starts with its namespace, and `undefined` deletes it. */
  write(changes: Readonly<Record<string, unknown>>): void {
    const revision = this.revision + 1;
    const [records, events] = [new Map(this.#revisions.at(-1)?.records), new Map<string, WireEvent>()];
    for (const [name, given] of Object.entries(changes)) {
      const key = `config/${name}`;
      if (given === undefined) {
        if (records.delete(key)) events.set(key, { type: 'delete', key, revision, previous: null });
        continue;
      }
      const value = given === SEALED ? SEALED : toJsonBytes(given);
      const times = { createRevision: revision, modRevision: revision, updatedAtMs: 0 };
      const record = { key, value, lease: null, version: 1, ...times };
      records.set(key, record);
      events.set(key, { type: 'put', record, previous: null });
    }
    this.#revisions.push({ records, events });
  }

  /** What a reader of the path must see. It is merged from the whole namespaces, without a feed's ranges and filters. */
  viewAt(revision: number, namespaces: readonly string[], path: string): readonly SourcedSetting[] {
    const all = this.#recordsAt(revision).map((record) => {
      const [, namespace = '', ...names] = record.key.split('/');
      return { namespace, key: names.join('/'), value: fromJsonBytes(record.value) };
    });
    const layers = all.filter(({ namespace }) => namespaces.includes(namespace));
    return sourced(new MergedLayers(layers, namespaces).parts(path));
  }

  /** Responds to the oldest request, if there is one. */
  async serve(): Promise<void> {
    const request = this.requests.sent.find(({ isOpen }) => isOpen)?.request;
    if (request?.op === 'range') {
      const { range, revision = this.revision } = request;
      const records = this.#recordsAt(revision).filter(({ key }) => isIn(range, key));
      await this.requests.respond('range', { revision: this.revision, records });
    } else if (request?.op === 'configReveal') {
      const secrets = request.secrets.map(({ key }) => ({
        value: toJsonBytes(`secret of ${request.namespace}/${key}`),
      }));
      await this.requests.respond('configReveal', { secrets });
    }
  }

  /** Accepts an open watch, and gives it all that it has missed. */
  async deliver(subscription: Subscription | undefined): Promise<void> {
    const options = this.watched.find((each) => each.subscription === subscription)?.options;
    if (subscription === undefined || options === undefined) return;
    if ((options.historyEpoch ?? this.history.epoch) !== this.history.epoch) subscription.end(refused('COMPACTED'));
    subscription.receive({ type: 'created', revision: this.revision });
    const missed = this.#revisions.slice((subscription.receivedThrough ?? 0) + 1).flatMap(({ events }) => [...events]);
    const events = missed.filter(([key]) => isIn(options.range, key)).map(([, event]) => event);
    subscription.receive({ type: 'events', revision: this.revision, events });
    await microtasksDone();
  }

  /** Serves all reads and watches, until the client asks for nothing more. */
  async settle(): Promise<void> {
    await microtasksDone();
    for (let round = 0; round < MAX_ROUNDS; round += 1) {
      const watchCount = this.watched.length;
      for (const subscription of this.openWatches) await this.deliver(subscription);
      if (this.requests.open.length === 0 && this.watched.length === watchCount) return;
      await this.serve();
    }
    throw new Error('the client does not come to rest');
  }

  /** @throws Error if the work waits for something other than the cluster */
  async finish<Result>(work: Promise<Result>): Promise<Result> {
    const outcome = track(work);
    await this.settle();
    if (outcome.state === 'pending') throw new Error('the work has not finished');
    return work;
  }

  #recordsAt(revision: number): readonly WireRecord[] {
    return [...(this.#revisions[revision]?.records.values() ?? [])].toSorted((a, b) => (a.key < b.key ? -1 : 1));
  }
}
