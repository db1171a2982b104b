import type { Clock, ReplicaStatus } from '@latchkey/replica';
import type { PartLogger } from '../ports/loggers.js';

/** How long admission may take before a warning. Nodes that start together have connected by then. */
export const ADMISSION_PATIENCE_MS = 10_000;

/**
 * Explains why a node is not admitted yet. A node that was removed while it was down is refused by all peers, which no
 * longer know it, so it is never told of its removal.
 */
export function whyNotAdmitted({
  connectedPeers,
  isFounding,
}: Pick<ReplicaStatus, 'connectedPeers' | 'isFounding'>): string {
  if (connectedPeers.length === 0)
    return (
      'no peer is connected: peers are unreachable, or this node was removed while it was down ' +
      '(check with "latchkey member list" on another node)'
    );
  const waiting = 'waiting for peers to confirm the identity of this store';
  return isFounding !== true
    ? `${waiting}; that needs a majority of the voters`
    : `${waiting}; the first start of a cluster needs all its nodes (if this is not the first, run "latchkey doctor")`;
}

const WAITS_TO_BE_ADDED =
  'this node waits to be added to the cluster ("latchkey member add"); the initial members of a new cluster start without "join"';

export type AdmissionWaitOptions = {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly replica: {
    status(): Pick<ReplicaStatus, 'phase' | 'connectedPeers' | 'membership' | 'isRestoring' | 'isFounding'>;
  };
  readonly logger: Pick<PartLogger, 'warn'>;
};

/** Logs one warning if admission takes long. A node that no peer talks to would otherwise log nothing. */
export class AdmissionWait {
  private warnAtMs: number;
  private hasWarned = false;

  constructor(private readonly options: AdmissionWaitOptions) {
    this.warnAtMs = options.clock.nowMs() + ADMISSION_PATIENCE_MS;
  }

  look(): void {
    const { clock, replica, logger } = this.options;
    if (this.hasWarned) return;
    const { phase, connectedPeers, membership, isRestoring, isFounding = false } = replica.status();
    // The phase lasts until the state is loaded, which takes long for a large one.
    if (phase !== 'admitting' || isRestoring) this.warnAtMs = clock.nowMs() + ADMISSION_PATIENCE_MS;
    if (clock.nowMs() < this.warnAtMs) return;
    this.hasWarned = true;
    const isMember = membership.voters.length > 0;
    logger.warn(isMember ? whyNotAdmitted({ connectedPeers, isFounding }) : WAITS_TO_BE_ADDED, {
      connected: connectedPeers,
    });
  }
}
