import type { RaftState } from '../raft-state.js';

/**
 * Whether the state machine is loading a snapshot, or has more committed entries to apply than a leader sends at once. Such a node
 * does not campaign: as leader it could renew no lease until it has caught up, while another node could. Not in the paper. The wait
 * always ends, because applying needs no leader.
 */
export function hasApplyBacklog({ log, lastApplied, handedOutIndex, config }: RaftState): boolean {
  if (lastApplied < log.baseIndex) return true;
  return lastApplied < handedOutIndex && log.sizeBytes(lastApplied, handedOutIndex) > config.maxInFlightBytes;
}
