import type { Membership, NodeId } from '@latchkey/raft';

/** Tells a learner that has lost its vote from one that never had one. A single membership shows both alike. */
export class FormerVoters {
  private readonly seenVoting = new Set<NodeId>();

  /** Call with each membership. A node that is removed and added again is a new learner. */
  observe({ voters, votersOutgoing, learners }: Membership): void {
    for (const id of this.seenVoting) if (!learners.includes(id)) this.seenVoting.delete(id);
    for (const id of [...voters, ...votersOutgoing]) this.seenVoting.add(id);
  }

  /** Only added members have a recorded address, and all initial members were voters. */
  among({ learners, addresses }: Membership): readonly NodeId[] {
    return learners.filter((id) => this.seenVoting.has(id) || addresses?.[id] === undefined);
  }
}
