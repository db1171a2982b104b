import type { Member, MembersResult, TransferResult } from '@latchkey/contracts';
import type { Membership, MembershipChange, NodeId } from '@latchkey/raft';
import { ReplicaError, type Replica, type ReplicaStatus } from '@latchkey/replica';
import { errorBodyOfReplica, wireError, type WireError } from '../wire/wire-error.js';
import { isResponding, peerObstacle } from './peer-obstacle.js';
import {
  decodeQuestion,
  encodeAnswer,
  type AdministrationAnswer,
  type AdministrationQuestion,
  type ChangeQuestion,
  type TransferQuestion,
} from './questions.js';

export type AdministrationHandlerParts = {
  readonly replica: Pick<Replica<unknown>, 'status' | 'changeMembership' | 'transferLeadership'>;
  /** The members as this node knows them, with their addresses. */
  readonly members: () => readonly Member[];
  /** Whether this node can reach others at all: it has a peer secret. */
  readonly canHavePeers: boolean;
  readonly hasStandbys?: boolean;
};

/** Handles on the leader the administration requests that any node has received. */
export class AdministrationHandler {
  constructor(private readonly parts: AdministrationHandlerParts) {}

  /**
   * Handles an encoded request. Rejects with a ReplicaError if this node is not the leader, in which case nothing was
   * done.
   */
  async answer(question: Uint8Array): Promise<Uint8Array> {
    return encodeAnswer(await this.answerTo(decodeQuestion(question)));
  }

  private async answerTo(question: AdministrationQuestion): Promise<AdministrationAnswer> {
    if (this.parts.replica.status().role !== 'leader') throw notLeading();
    try {
      switch (question.type) {
        case 'members':
          break;
        case 'transfer':
          return { transferred: await this.transfer(question) };
        default:
          await this.change(question);
      }
      return { members: this.membersAsLeader() };
    } catch (error) {
      if (error instanceof ReplicaError && error.code === 'NOT_LEADER') throw error;
      const body = errorBodyOfReplica(error);
      if (body === null) throw error;
      return { error: body };
    }
  }

  private async change(question: ChangeQuestion): Promise<void> {
    this.refuseMistakes(question);
    this.refuseWithoutMajority(question);
    try {
      await this.parts.replica.changeMembership(changeOf(question));
    } catch (error) {
      if (error instanceof ReplicaError && error.reason === 'notCaughtUp')
        throw this.blocked(`cannot promote ${question.node} yet`, [question.node]);
      // The Raft core first checks whether a change is in flight, so whatever it finds already done is committed.
      const isFinal = error instanceof ReplicaError && error.code === 'MEMBERSHIP_REFUSED' && error.retry === 'never';
      if (!isFinal || !this.isAsWanted(question)) throw error;
    }
  }

  /** Refuses a request that the operator cannot have meant, with a message that names the mistake. @throws WireError */
  private refuseMistakes(question: ChangeQuestion): void {
    const { node, type } = question;
    const members = this.parts.members();
    const known = members.find(({ id }) => id === node);
    if (type !== 'addLearner') {
      if (known === undefined && !question.isRepeat)
        throw wireError('NOT_FOUND', `${node} is not a member of the cluster`, { field: 'id' });
      return;
    }
    if (this.parts.hasStandbys === true)
      throw wireError(
        'INVALID_ARGUMENT',
        'a node with LATCHKEY_STANDBY cannot add members; to grow to three nodes, follow docs/operate/grow.md',
      );
    if (!this.parts.canHavePeers)
      throw wireError(
        'INVALID_ARGUMENT',
        'this single-node cluster cannot add members; restart it with LATCHKEY_PEER_SECRET',
      );
    if (known !== undefined && (known.role === 'voter' || known.peerUrl !== question.peerUrl))
      throw wireError('INVALID_ARGUMENT', `id: ${node} is a ${known.role} already, at ${known.peerUrl}`, {
        field: 'id',
      });
    const sameUrl = members.find(({ id, peerUrl }) => id !== node && peerUrl === question.peerUrl);
    if (sameUrl !== undefined)
      throw wireError('INVALID_ARGUMENT', `peerUrl: already used by ${sameUrl.id}`, { field: 'peerUrl' });
  }

  /**
   * Refuses a change that would cost the cluster its majority, because it could be neither completed nor undone.
   * @throws WireError
   */
  private refuseWithoutMajority({ type, node }: ChangeQuestion): void {
    if (type === 'addLearner') return;
    const status = this.parts.replica.status();
    const { membership, nodeId } = status;
    const others = membership.voters.filter((voter) => voter !== node);
    const voters = type === 'promote' ? [...others, node] : others;
    const missing = voters.filter((voter) => voter !== nodeId && !isResponding(status, voter));
    if (voters.length === 0 || voters.length - missing.length > voters.length / 2) return;
    throw this.blocked(`that would leave the cluster without a majority of ${voters.join(', ')}`, missing);
  }

  /** An UNAVAILABLE error that adds what holds each of the nodes back. */
  private blocked(message: string, nodes: readonly NodeId[]): WireError {
    const status = this.parts.replica.status();
    const urlOf = (node: NodeId): string => this.parts.members().find(({ id }) => id === node)?.peerUrl ?? '';
    const obstacles = nodes.flatMap((node) => peerObstacle(status, node, urlOf(node)) ?? []);
    return wireError('UNAVAILABLE', obstacles.length === 0 ? message : `${message}: ${obstacles.join('; ')}`);
  }

  private isAsWanted(question: ChangeQuestion): boolean {
    const { membership } = this.parts.replica.status();
    switch (question.type) {
      case 'addLearner':
        return membership.learners.includes(question.node);
      case 'promote':
        return membership.voters.includes(question.node);
      case 'remove':
        return !isMember(membership, question.node);
    }
  }

  private async transfer({ to, leaderBefore, isRepeat }: TransferQuestion): Promise<TransferResult> {
    const status = this.parts.replica.status();
    const { nodeId, membership } = status;
    // If no leader was known before, the current one will do. Otherwise each new leader would hand over again for as
    // long as the request is repeated.
    const isDone = isRepeat && to === null && leaderBefore !== nodeId;
    if (to === nodeId || isDone) return { leaderId: nodeId };
    if (to !== null && membership.learners.includes(to))
      throw wireError('INVALID_ARGUMENT', `to: ${to} is not a voter but a learner; promote it first`, { field: 'to' });
    if (membership.voters.length === 1)
      throw wireError('INVALID_ARGUMENT', `there is no other voter than ${nodeId}`, { field: 'to' });
    if (to !== null && !membership.voters.includes(to))
      throw wireError('INVALID_ARGUMENT', `to: ${to} is not a voter in this cluster`, { field: 'to' });
    const targets = to === null ? membership.voters.filter((voter) => voter !== nodeId) : [to];
    // The leader accepts no writes during a transfer, so it does not start one that can only time out.
    if (!targets.some((target) => isResponding(status, target)))
      throw this.blocked('leadership transfer failed', targets);
    try {
      return { leaderId: await this.parts.replica.transferLeadership(to) };
    } catch (error) {
      throw error instanceof ReplicaError && error.reason === 'timedOut' ? this.blocked(error.message, targets) : error;
    }
  }

  private membersAsLeader(): MembersResult {
    const status = this.parts.replica.status();
    return {
      leaderId: status.leaderId,
      lastLogIndex: status.lastLogIndex,
      members: this.parts.members().map((member) => ({ ...member, matchIndex: matchIndexOf(status, member.id) })),
    };
  }
}

function changeOf(question: ChangeQuestion): MembershipChange {
  const { type, node } = question;
  return type === 'addLearner' ? { type, node, address: question.peerUrl } : { type, node };
}

function isMember({ voters, votersOutgoing, learners }: Membership, node: NodeId): boolean {
  return [voters, votersOutgoing, learners].some((nodes) => nodes.includes(node));
}

/**
 * A member's match index. For the leader itself it is the commit index, which its own disk is known to have reached.
 */
function matchIndexOf({ nodeId, commitIndex, progress }: ReplicaStatus, id: string): number | null {
  if (id === nodeId) return commitIndex;
  return progress.find(({ peer }) => peer === id)?.matchIndex ?? null;
}

const notLeading = (): ReplicaError =>
  new ReplicaError('NOT_LEADER', 'safe', 'this node is not the leader; request not executed');
