import { transferWaitMs, type Membership, type NodeId } from '@latchkey/raft';
import type { Replica, ReplicaStatus } from '@latchkey/replica';
import { messageOf } from '@latchkey/text';

/** Time for the result to arrive, after the election timeout at which Raft itself gives up a transfer. */
const HANDOVER_MARGIN_MS = 250;
/** The longest that a stop waits for a handover, whatever the election timeout. */
const MAX_HANDOVER_MS = 2_500;

export type HandoverParts = {
  readonly replica: Pick<Replica<unknown>, 'transferLeadership' | 'status'>;
  readonly electionTimeoutMs: number;
  /** Calls the listener whenever a peer connects or disconnects. Returns a function that removes it. */
  readonly onPeerChanged: (listener: () => void) => () => void;
  readonly setTimer: (delayMs: number, callback: () => void) => { cancel(): void };
};

/** The new leader, or why no node took over, for the log. */
export type HandoverResult = { readonly leaderId: NodeId } | { readonly notHandedOver: string };

/**
 * Transfers leadership before a stop, so that the cluster need not wait for an election timeout. Returns null if this
 * node is not the leader. It never rejects, and ends at once if no node could take over, as when all are stopping
 * together.
 */
export async function handOver(parts: HandoverParts): Promise<HandoverResult | null> {
  const { replica, electionTimeoutMs, onPeerChanged, setTimer } = parts;
  if (replica.status().role !== 'leader') return null;
  const waitMs = Math.ceil(transferWaitMs(electionTimeoutMs, replica.status().writeDelayMs));
  const limitMs = Math.min(waitMs + HANDOVER_MARGIN_MS, MAX_HANDOVER_MS);
  return new Promise((resolve) => {
    const end = (result: HandoverResult): void => {
      timer.cancel();
      stopListening();
      resolve(result);
    };
    const endIfHopeless = (): void => {
      if (!canElectAnother(replica.status())) end({ notHandedOver: 'too few other voters are connected' });
    };
    const timer = setTimer(limitMs, () => end({ notHandedOver: `no voter took over within ${limitMs} ms` }));
    const stopListening = onPeerChanged(endIfHopeless);
    replica.transferLeadership(null).then(
      (leaderId) => end({ leaderId }),
      (error: unknown) => end({ notHandedOver: messageOf(error) }),
    );
    endIfHopeless();
  });
}

/** Whether the voters that are connected, with this one, are a majority, and one of them is not this one. */
function canElectAnother({ nodeId, membership, connectedPeers }: ReplicaStatus): boolean {
  const others = connectedPeers.filter((peer) => membership.voters.includes(peer));
  return others.length > 0 && hasMajority(membership, new Set([...others, nodeId]));
}

function hasMajority({ voters }: Membership, present: ReadonlySet<NodeId>): boolean {
  return voters.filter((voter) => present.has(voter)).length > voters.length / 2;
}
