import { errorBody, type ErrorBody, type Member, type MembersResult, type TransferResult } from '@latchkey/contracts';
import type { NodeId } from '@latchkey/raft';
import { ReplicaError, type Clock, type ReplicaStatus } from '@latchkey/replica';
import { errorBodyOfReplica, WireError, wireError } from '../wire/wire-error.js';
import {
  decodeAnswer,
  encodeQuestion,
  type AdministrationAnswer,
  type ChangeQuestion,
  type TransferQuestion,
} from './questions.js';
import type { AccessControl } from '../auth/access-control.js';
import { throwIfDenied } from '../auth/denials.js';
import { ANONYMOUS, type Principal } from '../auth/principal.js';

export type AdministrationParts = {
  readonly access: Pick<AccessControl, 'admit' | 'audited'>;
  /** @throws ReplicaError */
  readonly askLeader: (question: Uint8Array) => Promise<Uint8Array>;
  readonly status: () => ReplicaStatus;
  /** The members as this node knows them. */
  readonly members: () => readonly Member[];
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>;
};

type Repeatable = ChangeQuestion | TransferQuestion;

/**
 * The total time that an operator's request waits for another change, an election, or a learner that has nearly caught
 * up.
 */
export const PATIENCE_MS = 5_000;
const RETRY_DELAY_MS = 50;

/**
 * Runs an operator's requests from any node. Each goes to the leader, and is sent again if the leader changes. Repeats
 * are safe, because each request names the desired state.
 */
export class Administration {
  constructor(private readonly parts: AdministrationParts) {}

  /** Lists the members as the leader knows them or, without a leader, as this node does. @throws WireError */
  async members(principal: Principal = ANONYMOUS): Promise<MembersResult> {
    throwIfDenied(await this.parts.access.admit(principal, { op: 'status' }, () => []));
    try {
      return membersOf(decodeAnswer(await this.parts.askLeader(encodeQuestion({ type: 'members' }))));
    } catch (error) {
      if (error instanceof ReplicaError) return this.membersHere();
      throw error;
    }
  }

  /** Adds a member as a learner. @throws WireError */
  async addMember(node: NodeId, peerUrl: string, principal: Principal = ANONYMOUS): Promise<MembersResult> {
    return this.parts.access.audited(principal, { action: 'member.add', target: node, detail: peerUrl }, () =>
      this.change({ type: 'addLearner', node, peerUrl, isRepeat: false }),
    );
  }

  /** Gives a learner its vote. @throws WireError */
  async promoteMember(node: NodeId, principal: Principal = ANONYMOUS): Promise<MembersResult> {
    return this.parts.access.audited(principal, { action: 'member.promote', target: node }, () =>
      this.change({ type: 'promote', node, isRepeat: false }),
    );
  }

  /** @throws WireError */
  async removeMember(node: NodeId, principal: Principal = ANONYMOUS): Promise<MembersResult> {
    return this.parts.access.audited(principal, { action: 'member.remove', target: node }, () =>
      this.change({ type: 'remove', node, isRepeat: false }),
    );
  }

  /** Transfers leadership. With a null `to`, it goes to the most up-to-date voter. @throws WireError */
  async transferLeadership(to: NodeId | null, principal: Principal = ANONYMOUS): Promise<TransferResult> {
    return this.parts.access.audited(principal, { action: 'leadership.transfer', target: to ?? '' }, () =>
      this.transfer(to),
    );
  }

  private async transfer(to: NodeId | null): Promise<TransferResult> {
    const { leaderId } = this.parts.status();
    const answer = await this.askUntilKnown({ type: 'transfer', to, leaderBefore: leaderId, isRepeat: false });
    if ('transferred' in answer) return answer.transferred;
    throw unexpected(answer);
  }

  private async change(question: ChangeQuestion): Promise<MembersResult> {
    try {
      return membersOf(await this.askUntilKnown(question));
    } catch (error) {
      // A node that was asked to remove itself learns only that it was removed, which is a success.
      const hasLeft = question.type === 'remove' && this.parts.status().phase === 'removed';
      if (hasLeft && question.node === this.parts.status().nodeId) return this.membersHere();
      throw error;
    }
  }

  /**
   * Repeats a request until the leader gives a result.
   * @throws WireError for a final refusal, or after `PATIENCE_MS`
   */
  private async askUntilKnown(question: Repeatable): Promise<AdministrationAnswer> {
    const { clock } = this.parts;
    const deadlineMs = clock.nowMs() + PATIENCE_MS;
    let asked: Repeatable = question;
    for (;;) {
      const answer = await this.ask(asked);
      if (!('error' in answer)) return answer;
      if (answer.error.retry === 'onlyIfIdempotent') asked = { ...asked, isRepeat: true };
      if (answer.error.retry === 'never' || clock.nowMs() + RETRY_DELAY_MS >= deadlineMs)
        throw new WireError(asked.isRepeat ? perhapsDone(answer.error) : answer.error);
      await new Promise<void>((resolve) => clock.setTimer(RETRY_DELAY_MS, resolve));
    }
  }

  private async ask(question: Repeatable): Promise<AdministrationAnswer> {
    try {
      return decodeAnswer(await this.parts.askLeader(encodeQuestion(question)));
    } catch (error) {
      const body = errorBodyOfReplica(error);
      if (body === null) throw error;
      // A node that is stopping will not find another leader.
      const isStopping = error instanceof ReplicaError && error.code === 'SHUTTING_DOWN';
      if (isStopping) throw new WireError(question.isRepeat ? perhapsDone(body) : body);
      return { error: body };
    }
  }

  private membersHere(): MembersResult {
    const { lastLogIndex } = this.parts.status();
    const members = this.parts.members().map((member) => ({ ...member, matchIndex: null }));
    return { leaderId: null, lastLogIndex, members };
  }
}

function membersOf(answer: AdministrationAnswer): MembersResult {
  if ('members' in answer) return answer.members;
  throw unexpected(answer);
}

const unexpected = (answer: AdministrationAnswer): WireError =>
  'error' in answer ? new WireError(answer.error) : wireError('INTERNAL', 'unexpected response type from the leader');

/** Turns a retryable error into OUTCOME_UNKNOWN, because an earlier attempt may have taken effect. */
const perhapsDone = (error: ErrorBody): ErrorBody =>
  error.retry === 'safe'
    ? errorBody('OUTCOME_UNKNOWN', `the request may or may not have been executed: ${error.message}`)
    : error;
