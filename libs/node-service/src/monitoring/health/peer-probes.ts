import type { NodeId } from '@latchkey/raft';
import type { Clock } from '@latchkey/replica';
import type { PeerVersions } from '../../cluster/upgrade/peer-versions.js';

const PROBE_TIMEOUT_MS = 1_000;

/** Requests a report from a peer, and responds to such requests. Needs no leader. */
export class PeerProbes<Report extends object> {
  private readonly pending = new Map<string, (report: Report | null) => void>();
  private lastId: number;

  constructor(
    private readonly peers: PeerVersions,
    private readonly clock: Clock,
    ownReport: () => Report,
  ) {
    // A late response to the previous process must not match a probe of this one.
    this.lastId = Math.floor(clock.wallTimeMs());
    peers.onNotice(({ from, notice: { probeId, report } }) => {
      if (typeof probeId !== 'number') return;
      if (report === undefined) peers.notify(from, { probeId, report: ownReport() });
      // Peers are authenticated, and later builds only add fields.
      else this.pending.get(`${from}/${probeId}`)?.(report as Report);
    });
  }

  /** Null if the peer does not respond in time, or is not connected. */
  probe(peer: NodeId): Promise<Report | null> {
    if (this.peers.of(peer) === null) return Promise.resolve(null);
    const probeId = (this.lastId += 1);
    const key = `${peer}/${probeId}`;
    return new Promise((resolve) => {
      const timer = this.clock.setTimer(PROBE_TIMEOUT_MS, () => this.pending.get(key)?.(null));
      this.pending.set(key, (report) => {
        timer.cancel();
        this.pending.delete(key);
        resolve(report);
      });
      this.peers.notify(peer, { probeId });
    });
  }
}
