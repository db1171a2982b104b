import type { AcceptedRevisions } from '@latchkey/contracts';
import type { NodeId } from '@latchkey/raft';
import type { Clock, Timer } from '@latchkey/replica';
import { leaseId as toLeaseId, type LeaseId, type Reader, type StateReader } from '@latchkey/state-machine';
import type { PeerVersions } from '../../cluster/upgrade/peer-versions.js';

/** Two of these pass what a session has told to any node, well before a problem is listed for it. */
export const SHARE_INTERVAL_MS = 10_000;
const SESSIONS_PER_NOTICE = 100;

type Parts = {
  readonly reader: Pick<StateReader, 'readers'>;
  readonly clock: Clock;
  readonly peers: Pick<PeerVersions, 'notify' | 'onNotice'>;
  readonly connectedPeers: () => readonly NodeId[];
};

/**
 * The revisions that readers have accepted since their reports in the log. They live in memory: a client repeats them with its
 * renewals, and nodes pass them to each other. So a node may know too little, but never too much.
 */
export class Acceptances {
  private readonly bySession = new Map<LeaseId, AcceptedRevisions>();
  private timer: Timer | null = null;

  constructor(private readonly parts: Parts) {
    parts.peers.onNotice(({ notice: { accepted } }) => {
      for (const [id, each] of Object.entries<AcceptedRevisions>(Object(accepted))) this.note(toLeaseId(id), each);
    });
  }

  /** A report of a rejection, or of a start, stands until the log has another. */
  latest(reader: Reader): Reader {
    const revision = this.bySession.get(reader.leaseId)?.byReader[reader.readerId] ?? 0;
    const isAccepting = reader.revision > 0 && reader.rejectedRevision <= reader.revision;
    return isAccepting && revision > reader.revision ? { ...reader, revision } : reader;
  }

  /** Grows with each message of the session that this node learns of. */
  serialOf(leaseId: LeaseId): number {
    return this.bySession.get(leaseId)?.serial ?? 0;
  }

  note(leaseId: LeaseId, { serial, byReader }: AcceptedRevisions): void {
    const { reader, clock } = this.parts;
    if (serial <= this.serialOf(leaseId)) return;
    // Only what the quota has counted.
    const kept: Record<number, number> = {};
    for (const { readerId } of reader.readers.ofSession(leaseId))
      if (byReader[readerId] !== undefined) kept[readerId] = byReader[readerId];
    this.bySession.set(leaseId, { serial, byReader: kept });
    this.timer ??= clock.setTimer(SHARE_INTERVAL_MS, () => this.shareAll());
  }

  share(peer: NodeId, leaseIds: readonly LeaseId[]): void {
    for (let start = 0; start < leaseIds.length; start += SESSIONS_PER_NOTICE) {
      const entries = leaseIds.slice(start, start + SESSIONS_PER_NOTICE).map((id) => [id, this.bySession.get(id)]);
      this.parts.peers.notify(peer, { accepted: Object.fromEntries(entries) });
    }
  }

  private shareAll(): void {
    const { reader, clock, connectedPeers } = this.parts;
    for (const leaseId of this.bySession.keys()) {
      const [first] = reader.readers.ofSession(leaseId);
      if (first === undefined) this.bySession.delete(leaseId);
    }
    for (const peer of connectedPeers()) this.share(peer, [...this.bySession.keys()]);
    this.timer = this.bySession.size === 0 ? null : clock.setTimer(SHARE_INTERVAL_MS, () => this.shareAll());
  }
}
