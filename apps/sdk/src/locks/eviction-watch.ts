import type { WatchFrame } from '@latchkey/contracts';
import { LockNotHeldError } from '../errors/latchkey-error.js';
import type { RequestPort } from '../requests/request-port.js';
import type { KeptLease } from '../session/kept-lease.js';
import type { HeldEntry } from './held-entry.js';

/** How many evictions are remembered. Beyond this the watch is reopened, and its first response covers them all. */
const MAX_REMEMBERED_EVICTIONS = 10_000;

type EvictionWatchParts = {
  readonly requests: RequestPort;
  readonly held: Iterable<HeldEntry>;
  /** The node has refused the watch. */
  readonly refused: () => void;
};

/** One watch per connection, on which the node reports every lock that is taken from the session. */
export class EvictionWatch {
  isRefused = false;
  #lease: KeptLease | null = null;
  #watchId: number | null = null;
  #isConnected = false;
  /** The session's queue entries when the watch was opened. */
  #snapshot = { revision: 0, tokens: new Set<number>() };
  /**
   * The tokens of evicted entries. They are remembered because an eviction can arrive before the grant that it ends.
   */
  readonly #evicted = new Set<number>();

  constructor(private readonly parts: EvictionWatchParts) {}

  follow(lease: KeptLease): void {
    this.#lease = lease;
    this.#snapshot = { revision: 0, tokens: new Set() };
    this.#evicted.clear();
    void this.#open();
  }

  connected(): void {
    this.#isConnected = true;
    void this.#open();
  }

  disconnected(): void {
    this.#isConnected = false;
    this.#watchId = null;
  }

  isEvicted(lease: KeptLease, fencingToken: number): boolean {
    if (lease !== this.#lease) return false;
    const { revision, tokens } = this.#snapshot;
    return this.#evicted.has(fencingToken) || (fencingToken <= revision && !tokens.has(fencingToken));
  }

  frame(frame: WatchFrame): void {
    let hasEvictions = false;
    for (const [watchId, message] of frame) {
      if (watchId !== this.#watchId) continue;
      if (message.type === 'events') {
        for (const { previous } of message.events) if (previous !== null) this.#evicted.add(previous.createRevision);
        hasEvictions = true;
      } else if (message.type === 'ended') {
        if (message.error.code === 'LEASE_NOT_FOUND') this.#lease?.lose('the cluster does not know it any more');
        else void this.#open();
      }
    }
    if (!hasEvictions) return;
    this.#endEvicted();
    if (this.#evicted.size > MAX_REMEMBERED_EVICTIONS) void this.#open();
  }

  async #open(): Promise<void> {
    if (!this.#isConnected || this.#lease?.isLive !== true) return;
    const { id, result } = this.parts.requests.submit(
      { op: 'watchEvictions', lease: this.#lease.id },
      { deadlineMs: Number.POSITIVE_INFINITY },
    );
    this.#watchId = id;
    const response = await result.catch(() => null);
    if (this.#watchId !== id) return;
    this.isRefused = response === null;
    if (response === null) return this.parts.refused();
    const { revision, fencingTokens } = response;
    if (fencingTokens === null || revision < this.#snapshot.revision) return;
    const tokens = new Set(fencingTokens);
    this.#snapshot = { revision, tokens };
    for (const token of this.#evicted) if (token <= revision && !tokens.has(token)) this.#evicted.delete(token);
    this.#endEvicted();
  }

  #endEvicted(): void {
    for (const entry of this.parts.held) {
      const { lease, name } = entry.parts;
      if (this.isEvicted(lease, entry.fencingToken)) entry.lose(new LockNotHeldError(`${name} was taken away`));
    }
  }
}
