import type { InstanceInfo, WireEvent, WireRecord } from '@latchkey/contracts';
import { ClientClosedError, CompactedError, UnavailableError } from '../errors/latchkey-error.js';
import { readSnapshot } from '../kv/range-reader.js';
import { awaitingResponses } from '../requests/background-reads.js';
import { fromJsonBytes } from '../kv/text-codec.js';
import type { RequestPort } from '../requests/request-port.js';
import { byRevision } from '../watch/by-revision.js';
import type { Subscription } from '../watch/subscription.js';
import { eventRevision } from '../watch/watch-buffer.js';
import type { WatchHub } from '../watch/watch-hub.js';
import type { WatchStream } from '../watch/watch-stream.js';
import { streamFrom } from '../watch/watch-stream.js';
import type { CandidateInstances } from './candidate-instances.js';

export type Leader<Value = unknown> = {
  /** The value that the leader proclaimed last, or null if it is not JSON. */
  readonly value: Value | null;
  readonly fencingToken: number;
  /** The leader's lease. */
  readonly lease: string;
  /** The leader's process. Null if it has not registered one, or led too briefly to be looked up. The SDK always sets it. */
  readonly instance?: InstanceInfo | null;
  /** The revision of the last proclamation. */
  readonly revision: number;
};

type Unnamed<Value> = Omit<Leader<Value>, 'instance'>;

/** Tracks an election's leader from the keys alone: the oldest key below `elections/<name>/` leads. */
export class ElectionView<Value> {
  readonly #records = new Map<string, WireRecord>();
  #seen = '';

  constructor(private readonly prefix: string) {}

  reset(records: readonly WireRecord[]): void {
    this.#records.clear();
    for (const record of records) this.#put(record);
  }

  /** @param events all events of one revision, because the states between them never existed */
  apply(events: readonly WireEvent[]): void {
    for (const event of events) {
      if (event.type === 'delete') this.#records.delete(event.key);
      else this.#put(event.record);
    }
  }

  get leader(): Unnamed<Value> | null {
    let oldest: WireRecord | null = null;
    for (const record of this.#records.values()) {
      if (oldest === null || record.createRevision < oldest.createRevision) oldest = record;
    }
    if (oldest === null) return null;
    const lease = oldest.key.slice(this.prefix.length);
    const { createRevision: fencingToken, modRevision: revision } = oldest;
    return { value: jsonOrNull<Value>(oldest.value), fencingToken, lease, revision };
  }

  /** Returns the leader if it or its proclamation has changed since the last call, and otherwise null. */
  takeChange(): Unnamed<Value> | null {
    const { leader } = this;
    const state = leader === null ? '' : `${leader.lease}/${leader.fencingToken}/${leader.revision}`;
    if (state === this.#seen) return null;
    this.#seen = state;
    return leader;
  }

  #put(record: WireRecord): void {
    // `elections/a/` also covers the keys of an election named `a/b`.
    // As on the node, only a key that is attached to the lease it names is a candidate.
    const named = record.key.slice(this.prefix.length);
    if (named === record.lease || named === record.lease?.replace(/^0+/, '')) this.#records.set(record.key, record);
    else this.#records.delete(record.key);
  }
}

/** The leader now (if there is one), then every other leader and proclamation. Changes that follow each other at once may be seen as one. */
export function observeElection<Value>(parts: {
  readonly requests: RequestPort;
  readonly watches: WatchHub;
  readonly name: string;
  readonly instances: CandidateInstances;
  readonly signal?: AbortSignal;
}): WatchStream<Leader<Value>> {
  const { requests, watches, name, instances, signal } = parts;
  const range = { prefix: `elections/${name}/` };
  const view = new ElectionView<Value>(range.prefix);
  let subscription: Subscription | null = null;
  let stopped = signal?.aborted === true;

  const reads = awaitingResponses(requests, () => !stopped && signal?.aborted !== true);
  const start = async (): Promise<void> => {
    const { revision, records } = await readSnapshot(reads, range);
    view.reset(records);
    const options = { range, fromRevision: revision + 1, ...(signal === undefined ? {} : { signal }) };
    if (!stopped) subscription = watches.subscribe(options);
  };
  /** Returns the next events, grouped by revision. After the view has been read again, there is one empty group. */
  const nextEvents = async (): Promise<readonly (readonly WireEvent[])[] | null> => {
    if (stopped || signal?.aborted === true) return null;
    try {
      if (subscription !== null) {
        const events = await subscription.next();
        return events === null ? null : byRevision(events, eventRevision);
      }
    } catch (error) {
      if (error instanceof ClientClosedError) return null;
      if (!(error instanceof CompactedError)) throw error;
    }
    try {
      await start();
      return [[]];
    } catch (error) {
      if (error instanceof ClientClosedError) return null;
      if (!(error instanceof UnavailableError)) throw error;
      // No node is reachable at the moment. The next pull starts here again.
      subscription = null;
      await watches.pause();
      return [];
    }
  };
  const pull = async (): Promise<readonly Leader<Value>[] | null> => {
    // Applied one revision at a time, so that a slow reader still sees every leader.
    const leaders = (await nextEvents())?.flatMap((events) => {
      view.apply(events);
      return view.takeChange() ?? [];
    });
    return leaders === undefined ? null : instances.named(leaders);
  };
  // Nothing is requested until the stream is read or `opened` is awaited; both share the first pull.
  let firstPull: ReturnType<typeof pull> | null = null;
  let pulls = 0;
  return streamFrom({
    pull: () => (pulls++ === 0 ? (firstPull ??= pull()) : pull()),
    itemOf: (leader) => leader,
    opened: () => (firstPull ??= pull()).then(() => subscription?.opened()),
    stop: () => {
      stopped = true;
      subscription?.end(null);
    },
  });
}

function jsonOrNull<Value>(bytes: Uint8Array): Value | null {
  try {
    // The caller names the type of what its candidates proclaim.
    return fromJsonBytes(bytes) as Value;
  } catch {
    // Other etcd clients proclaim any bytes.
    return null;
  }
}
