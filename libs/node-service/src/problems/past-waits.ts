import type { NodeId } from '@latchkey/raft';
import type { Clock } from '@latchkey/replica';
import type { ApplyResult, KeyRecord, LeaseId, StateReader } from '@latchkey/state-machine';
import type { PeerVersions } from '../upgrade/peer-versions.js';

const LOCKS = 'locks/';

/** What a lock's queue no longer shows, in ms since 1970. */
export type Past = {
  /** When a caller last gave up, or was last known to wait inside the holder's own client. */
  waitedAtMs: number;
  /** The latest grant to a holder that has left before an earlier one. */
  grantedAtMs: number;
};

type Parts = {
  readonly reader: StateReader;
  readonly clock: Clock;
  readonly peers: Pick<PeerVersions, 'notify' | 'onNotice'>;
  readonly connectedPeers: () => readonly NodeId[];
};

/**
 * Remembers the callers that a lock has kept waiting, for as long as its queue is not empty. A caller that gives up
 * leaves the queue by a log entry, so every node sees it, whichever node and API it has used.
 */
export class PastWaits {
  private readonly byName = new Map<string, Past>();

  constructor(private readonly parts: Parts) {
    parts.peers.onNotice(({ notice: { waitedFor } }) => {
      if (typeof waitedFor === 'string') this.noteWait(waitedFor);
    });
  }

  of(name: string): Readonly<Past> | undefined {
    return this.byName.get(name);
  }

  applied({ revisions }: ApplyResult, proposedAtMs: number): void {
    for (const { events } of revisions)
      for (const event of events)
        if (event.type === 'delete' && event.key.startsWith(LOCKS)) this.left(event.previous, proposedAtMs);
  }

  replaced(): void {
    this.byName.clear();
  }

  /** A caller waits inside its client, behind the lease's plain queue entry. The log does not show it, so the peers are told. */
  waitsBehind(name: string, lease: LeaseId): void {
    const { reader, peers, connectedPeers } = this.parts;
    if (reader.queueEntry('locks', name, lease)?.holding !== true) return;
    this.noteWait(name);
    for (const peer of connectedPeers()) peers.notify(peer, { waitedFor: name });
  }

  private noteWait(name: string): void {
    const { reader, clock } = this.parts;
    if (reader.queueLength('locks', name) > 0) this.pastOf(name).waitedAtMs = clock.wallTimeMs();
  }

  private left({ key, createRevision: token, leaseId }: KeyRecord, atMs: number): void {
    if (leaseId === null) return;
    const { reader } = this.parts;
    const name = key.slice(LOCKS.length, key.lastIndexOf('/'));
    if (reader.queueLength('locks', name) === 0) return void this.byName.delete(name);
    const past = this.pastOf(name);
    const [front] = reader.queue('locks', name, 1);
    // An ordinary hand-over needs no search of the history.
    const wasFirst = front !== undefined && front.record.createRevision > token;
    const hold = wasFirst ? undefined : reader.lockHistory.holds(name).find((each) => each.fencingToken === token);
    // A release ends the problem: a caller that has given up might get the lock now.
    past.waitedAtMs = wasFirst || hold !== undefined ? -Infinity : atMs;
    if (hold !== undefined) past.grantedAtMs = Math.max(past.grantedAtMs, hold.fromMs);
  }

  private pastOf(name: string): Past {
    let past = this.byName.get(name);
    if (past === undefined) this.byName.set(name, (past = { waitedAtMs: -Infinity, grantedAtMs: -Infinity }));
    return past;
  }
}
