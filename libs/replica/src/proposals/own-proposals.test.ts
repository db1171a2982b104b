import { logIndex, proposalId, term, type NodeId } from '@latchkey/raft';
import { describe, expect, it } from 'vitest';
import type { KnownLeader } from '../leader-view.js';
import { MAX_FORWARD_MESSAGE_BYTES, MAX_FORWARDED_BYTES, MAX_PROPOSAL_DEFERRAL_MS } from '../limits.js';
import type { PeerMessage } from '../ports/peer-transport.js';
import type { ProposeOptions } from '../replica-api.js';
import type { ReplicaError } from '../replica-error.js';
import { N1, N2, N3 } from '../test-support/scripted-replica.js';
import { ForwardedProposals } from './forwarded-proposals.js';
import { OwnProposals, type OwnProposalsOptions } from './own-proposals.js';
import { shuttingDown } from './pending-proposals.js';
import { ENVELOPE_HEADER_BYTES, envelopeOfStoppedNode, sequenceOf } from './proposal-envelope.js';
import { ProposalIntake } from './proposal-intake.js';
import { Repeats } from './repeats.js';

const TIMEOUT_MS = 1_000;
const LEADER_WAIT_MS = 300;
const HANDOVER_MS = 100;

const ledBy = (leaderId: NodeId, inTerm: number): KnownLeader => ({
  role: leaderId === N1 ? 'leader' : 'follower',
  term: term(inTerm),
  leaderId,
});

/** The proposals of node n1, without a driver. */
class Origin {
  nowMs = 0;
  readonly sent: PeerMessage[] = [];
  readonly own: OwnProposals<string>;
  readonly repeats = new Repeats(undefined, { appliedIndex: logIndex(0) });
  readonly transport = { send: (_to: NodeId, message: PeerMessage): void => void this.sent.push(message) };
  private readonly results: (string | ReplicaError)[] = [];

  constructor(options: Partial<OwnProposalsOptions> = {}) {
    this.own = new OwnProposals({
      nodeId: N1,
      incarnation: 1,
      transport: this.transport,
      clock: { nowMs: () => this.nowMs },
      maxUnrouted: 1_000,
      maxUncommittedBytes: 1,
      maxPending: 1_000,
      timeoutMs: TIMEOUT_MS,
      leaderWaitMs: LEADER_WAIT_MS,
      handoverWaitMs: HANDOVER_MS,
      ...options,
    });
  }

  /** Returns its sequence. @param byteCount of the envelope */
  propose(byteCount = 30, options?: ProposeOptions): number {
    const at = this.results.push('pending') - 1;
    const note = (result: string | ReplicaError): void => void (this.results[at] = result);
    this.own.propose(new Uint8Array(byteCount - ENVELOPE_HEADER_BYTES), this.nowMs, options).then(note, note);
    return this.own.latestSequence;
  }

  /** Returns the sequences that leave. */
  sendTo(leaderId: NodeId, inTerm: number): number[] {
    return this.own.takeFor(ledBy(leaderId, inTerm)).map(({ envelope }) => sequenceOf(envelope));
  }

  at(nowMs: number): void {
    this.own.expire((this.nowMs = nowMs));
  }

  /** For each proposal in order, its outcome or that field of its error. */
  async fates(field: 'code' | 'message' = 'code'): Promise<string[]> {
    await Promise.resolve();
    return this.results.map((result) => (typeof result === 'string' ? result : result[field]));
  }
}

describe('a proposal is sent again', () => {
  it('under a sequence above all earlier ones, and not to the leadership that has refused it', () => {
    const node = new Origin();
    const [first, second] = [node.propose(), node.propose()];
    node.sendTo(N2, 2);
    node.own.refusedBy(N2, [first], 'notLeader');
    expect([second, node.sendTo(N2, 2), node.sendTo(N3, 3)]).toEqual([first + 1, [], [first + 2]]);
  });

  it('only while its caller takes it for current', async () => {
    const node = new Origin();
    let isCurrent = true;
    const [first, second] = [node.propose(30, { isCurrent: () => isCurrent }), node.propose()];
    expect(node.sendTo(N2, 2)).toEqual([first, second]);
    node.own.refusedBy(N2, [first, second], 'notLeader');
    isCurrent = false;
    expect([node.sendTo(N3, 3), await node.fates()]).toEqual([[second + 2], ['NO_LEADER', 'pending']]);
  });

  it('not for a refusal of an earlier process, or of a proposal that has not left', () => {
    const node = new Origin();
    const sent = node.propose();
    node.sendTo(N2, 2);
    const unsent = node.propose();
    node.own.refusedBy(N2, [sent - 2 ** 32, unsent], 'notLeader');
    expect(node.sendTo(N3, 3)).toEqual([unsent]);
  });

  it('not once its caller has been told that it was not executed', async () => {
    const node = new Origin();
    const sequence = node.propose();
    node.sendTo(N2, 2);
    node.at(TIMEOUT_MS - 1);
    node.own.refusedBy(N2, [sequence], 'notLeader');
    node.at(TIMEOUT_MS);
    expect([await node.fates(), node.sendTo(N3, 3)]).toEqual([['NO_LEADER'], []]);
  });

  it('not for a refusal that comes after its outcome was given up', () => {
    const node = new Origin();
    node.propose();
    const taken = node.own.takeFor(ledBy(N1, 2));
    node.at(TIMEOUT_MS);
    for (const proposal of taken) node.own.refused(proposal, 'notLeader');
    expect(node.own.hasUnrouted).toBe(false);
  });

  it('not if this node has committed it as leader, however late it is applied', async () => {
    const node = new Origin();
    const intake = new ProposalIntake(node.own, new ForwardedProposals(node.transport, 1), node.repeats);
    const [committed] = [node.propose(), node.propose()];
    for (const [at, { proposalId: id }] of intake.take(ledBy(N1, 2), 0).entries())
      intake.appended(id, logIndex(5 + at));
    node.own.leaderChanged(ledBy(N2, 3), logIndex(5));
    node.own.termApplied(term(3));
    expect(node.sendTo(N2, 3)).toHaveLength(1);
    node.at(LEADER_WAIT_MS);
    node.own.resolve(committed, 'done');
    expect(await node.fates()).toEqual(['done', 'pending']);
  });

  it('when the handover that has refused it must be over, which later refusals do not put off', () => {
    const node = new Origin();
    const sequences = [node.propose(), node.propose(), node.propose()];
    const refuseAt = (nowMs: number): void => {
      node.at(nowMs);
      node.own.refusedBy(N2, sequences.splice(0, 1), 'transferring');
    };
    node.sendTo(N2, 2);
    refuseAt(0);
    refuseAt(HANDOVER_MS - 1);
    node.own.leaderChanged(ledBy(N2, 2), logIndex(0));
    expect([node.own.hasUnrouted, node.own.mustSendNow, node.own.nextDeadlineMs()]).toEqual([
      false,
      false,
      HANDOVER_MS,
    ]);
    node.at(HANDOVER_MS);
    expect([node.own.hasUnrouted, node.own.mustSendNow]).toEqual([true, true]);
    refuseAt(HANDOVER_MS);
    expect([node.own.hasUnrouted, node.own.nextDeadlineMs()]).toEqual([false, 2 * HANDOVER_MS]);
  });
});

describe('the outcome of a proposal is unknown only if it has left', () => {
  function twoSentAndOneNot(): Origin {
    const node = new Origin();
    for (const leader of [N2, N3]) {
      node.propose();
      node.sendTo(leader, 2);
    }
    node.propose();
    return node;
  }
  const UNKNOWN = 'OUTCOME_UNKNOWN';

  it.each<readonly [string, (own: OwnProposals<string>) => void, string[]]>([
    ['the node stops', (own) => own.failAll(shuttingDown(), 'why'), [UNKNOWN, UNKNOWN, 'SHUTTING_DOWN']],
    ['a snapshot may hold any', (own) => own.failSentUpTo(own.latestSequence, 'why'), [UNKNOWN, UNKNOWN, 'pending']],
    [
      'a snapshot may hold one',
      (own) => own.failSentUpTo(own.latestSequence - 2, 'why'),
      [UNKNOWN, 'pending', 'pending'],
    ],
    ['one link closes', (own) => own.peerDown(N3), ['pending', UNKNOWN, 'pending']],
    ['the time is up', (own) => own.expire(TIMEOUT_MS), [UNKNOWN, UNKNOWN, 'NO_LEADER']],
  ])('when %s', async (_what, event, fates) => {
    const node = twoSentAndOneNot();
    event(node.own);
    const pendingCount = fates.filter((fate) => fate === 'pending').length;
    expect(await node.fates()).toEqual(fates);
    expect([node.own.size, node.own.pendingBytes]).toEqual([pendingCount, 30 * pendingCount]);
    expect(node.own.hasUnrouted).toBe(pendingCount > 0);
  });

  it('at its own deadline, which a second change of leader does not put off', async () => {
    const node = new Origin();
    node.propose();
    node.sendTo(N2, 2);
    node.own.leaderChanged(ledBy(N3, 3), logIndex(0));
    node.at(10);
    node.own.leaderChanged(ledBy(N3, 4), logIndex(0));
    node.propose();
    node.sendTo(N3, 4);
    expect(node.own.nextDeadlineMs()).toBe(LEADER_WAIT_MS);
    node.at(LEADER_WAIT_MS);
    expect(node.own.nextDeadlineMs()).toBe(10 + TIMEOUT_MS);
    expect(await node.fates('message')).toEqual([expect.stringContaining('the leader changed'), 'pending']);
    node.at(10 + TIMEOUT_MS);
    expect((await node.fates('message'))[1]).toContain('no outcome within');
  });
});

describe('proposals that wait', () => {
  it('wake the driver when a deferral ends, and when they give up on a leader', async () => {
    const node = new Origin();
    node.propose();
    expect(node.own.nextDeadlineMs()).toBe(LEADER_WAIT_MS);
    node.at(LEADER_WAIT_MS);
    node.propose(30, { canWait: () => true });
    expect(node.own.nextDeadlineMs()).toBe(LEADER_WAIT_MS + MAX_PROPOSAL_DEFERRAL_MS);
    node.at(LEADER_WAIT_MS + MAX_PROPOSAL_DEFERRAL_MS);
    expect(node.own.nextDeadlineMs()).toBe(2 * LEADER_WAIT_MS);
    expect(await node.fates()).toEqual(['NO_LEADER', 'pending']);
  });

  it('blame the lack of a leader although others get their outcomes', async () => {
    const node = new Origin();
    const sent = node.propose();
    node.sendTo(N2, 2);
    node.propose();
    node.own.resolve(sent, 'done');
    node.at(LEADER_WAIT_MS);
    expect(await node.fates()).toEqual(['done', 'NO_LEADER']);
  });

  it('are refused above their number', async () => {
    const node = new Origin({ maxUnrouted: 2 });
    for (let count = 0; count < 3; count += 1) node.propose();
    expect(await node.fates()).toEqual(['pending', 'pending', 'OVERLOADED']);
  });
});

describe('the way to the leader', () => {
  it('takes messages up to their limit, and a larger proposal alone', () => {
    const node = new Origin();
    for (const halves of [3, 1, 1, 1]) node.propose((halves * MAX_FORWARD_MESSAGE_BYTES) / 2);
    node.own.forwardTo(ledBy(N2, 2), node.repeats);
    expect(node.sent.map((each) => each.type === 'forwardProposals' && each.proposals.length)).toEqual([1, 2, 1]);
  });

  it('is full at its limit, whatever has become of earlier proposals', () => {
    const node = new Origin();
    node.propose();
    node.own.refusedBy(N2, node.sendTo(N2, 2), 'notLeader');
    node.propose();
    for (const sequence of node.sendTo(N1, 3)) node.own.resolve(sequence, 'done');
    for (let count = 0; count < 8; count += 1) node.propose(MAX_FORWARDED_BYTES / 8);
    node.propose();
    expect([node.sendTo(N2, 4).length, node.own.hasUnrouted]).toEqual([8, false]);
  });
});

it("the core's responses to a batch reach the proposals that they name", async () => {
  const node = new Origin();
  const forwarded = new ForwardedProposals(node.transport, 1);
  const intake = new ProposalIntake(node.own, forwarded, node.repeats);
  forwarded.leads(term(2));
  node.propose();
  intake.take(ledBy(N1, 2), 0);
  node.propose();
  node.propose();
  forwarded.receive(N2, [envelopeOfStoppedNode(Uint8Array.of(1), 2, 0)], ledBy(N1, 2));
  expect(intake.take(ledBy(N1, 2), 0).map(({ proposalId: id }) => id)).toEqual([2, 3, 4]);
  intake.appended(proposalId(1), logIndex(1));
  for (const id of [1, 3, 4]) intake.refused(proposalId(id), 'overloaded');
  forwarded.sendRefusals();
  expect(await node.fates()).toEqual(['pending', 'pending', 'OVERLOADED']);
  expect(node.sent).toEqual([{ type: 'proposalsRefused', sequences: [0], reason: 'overloaded' }]);
});
