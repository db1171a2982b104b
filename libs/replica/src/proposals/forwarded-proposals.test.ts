import { proposalId, term, type NodeId } from '@latchkey/raft';
import { describe, expect, it } from 'vitest';
import { ByteSlab } from './byte-slab.js';
import { ForwardedProposals } from './forwarded-proposals.js';
import { MAX_EXITED_INCARNATIONS_PER_TERM, MAX_TRACKED_INCARNATIONS } from '../limits.js';
import type { PeerMessage } from '../ports/peer-transport.js';
import { commandOf, sealProposal, stampLeaderTerm } from './proposal-envelope.js';
import { textCommand } from '../test-support/recording-state-machine.js';
import { followingReplica, leadingReplica, N1, N2, N3, watch } from '../test-support/scripted-replica.js';

const PEER_INCARNATION = 77;

const textOf = (envelope: Uint8Array): string => new TextDecoder().decode(commandOf(envelope));

function forwarded(sequence: number, text: string, leaderTerm: number): Uint8Array {
  const envelope = sealProposal({ incarnation: PEER_INCARNATION, sequence }, textCommand(text), new ByteSlab());
  stampLeaderTerm(envelope, leaderTerm);
  return envelope;
}

describe('forwarded proposals at the leader', () => {
  it('are appended together with its own, each once however often the network repeats it', async () => {
    const node = await leadingReplica();
    watch(node.replica.propose(textCommand('own')));
    const message = { type: 'forwardProposals', proposals: [forwarded(1, 'a', 2), forwarded(2, 'b', 2)] } as const;
    await node.receive(N2, message);
    await node.receive(N2, message);
    await node.receive(N2, { type: 'forwardProposals', proposals: [forwarded(2, 'b', 2), forwarded(3, 'c', 2)] });
    const appended = node.core.inputsOf('propose').map(({ proposals }) => proposals.map(({ data }) => textOf(data)));
    expect(appended).toEqual([['own', 'a', 'b'], ['c']]);
    expect(node.sentOf('proposalsRefused')).toEqual([]);
  });

  it('of a run of a process that it cannot remember are refused, as it has taken nothing of that run', () => {
    const sent: [NodeId, PeerMessage][] = [];
    const proposals = new ForwardedProposals({ send: (to, message) => void sent.push([to, message]) }, Infinity);
    const leaderTerm = term(2);
    proposals.leads(leaderTerm);
    const runs = MAX_EXITED_INCARNATIONS_PER_TERM + MAX_TRACKED_INCARNATIONS;
    const slab = new ByteSlab();
    const envelopes = Array.from({ length: runs + 1 }, (_, run) => {
      const envelope = sealProposal({ incarnation: run, sequence: run }, textCommand('a'), slab);
      stampLeaderTerm(envelope, leaderTerm);
      return envelope;
    });
    proposals.receive(N2, envelopes, { role: 'leader', term: leaderTerm, leaderId: N1 });
    proposals.sendRefusals();
    expect(sent).toEqual([[N2, { type: 'proposalsRefused', sequences: [runs], reason: 'overloaded' }]]);
    expect(proposals.take()).toHaveLength(runs);
  });

  it('take along its own that nobody waits for yet', async () => {
    const node = await leadingReplica();
    watch(node.replica.propose(textCommand('own'), { canWait: () => true }));
    await node.clock.settle();
    expect(node.core.inputsOf('propose')).toEqual([]);
    await node.receive(N2, { type: 'forwardProposals', proposals: [forwarded(1, 'a', 2)] });
    const appended = node.core.inputsOf('propose').map(({ proposals }) => proposals.map(({ data }) => textOf(data)));
    expect(appended).toEqual([['own', 'a']]);
  });

  it('that come after its leadership has ended are refused: no log has them', async () => {
    const node = await leadingReplica(2);
    await node.roleChanged('follower', 2, null);
    await node.receive(N2, { type: 'forwardProposals', proposals: [forwarded(1, 'a', 2)] });
    await node.roleChanged('follower', 3, N3);
    await node.receive(N2, { type: 'forwardProposals', proposals: [forwarded(2, 'b', 2)] });
    expect(node.sentOf('proposalsRefused')).toEqual([
      { type: 'proposalsRefused', sequences: [1], reason: 'notLeader' },
      { type: 'proposalsRefused', sequences: [2], reason: 'notLeader' },
    ]);
  });

  it('that it has appended are not refused when the network repeats them after its leadership', async () => {
    const node = await leadingReplica(2);
    const message = { type: 'forwardProposals', proposals: [forwarded(1, 'a', 2)] } as const;
    await node.receive(N2, message);
    await node.roleChanged('follower', 2, null);
    await node.receive(N2, message);
    expect(node.core.inputsOf('propose')).toHaveLength(1);
    expect(node.sentOf('proposalsRefused')).toEqual([]);
  });

  it('meant for a leadership of which it remembers nothing are neither appended nor refused', async () => {
    const node = await leadingReplica(2);
    await node.receive(N2, { type: 'forwardProposals', proposals: [forwarded(1, 'a', 1)] });
    await node.roleChanged('leader', 4, N1);
    await node.receive(N2, { type: 'forwardProposals', proposals: [forwarded(2, 'b', 2)] });
    const follower = await followingReplica();
    await follower.receive(N3, { type: 'forwardProposals', proposals: [forwarded(1, 'a', 2)] });
    for (const { core, transport } of [node, follower]) {
      expect(core.inputsOf('propose')).toEqual([]);
      expect(transport.sent).toEqual([]);
    }
  });

  it('that the core refuses are refused to their origin, and a repeat is not appended afterwards', async () => {
    const node = await leadingReplica();
    node.core.onNext('propose', [{ type: 'proposalRefused', proposalId: proposalId(1), reason: 'overloaded' }]);
    const message = { type: 'forwardProposals', proposals: [forwarded(1, 'a', 2)] } as const;
    await node.receive(N2, message);
    await node.receive(N2, message);
    expect(node.core.inputsOf('propose')).toHaveLength(1);
    expect(node.sentOf('proposalsRefused')).toEqual([
      { type: 'proposalsRefused', sequences: [1], reason: 'overloaded' },
    ]);
  });

  it('that are no envelopes are dropped and the node lives on', async () => {
    const node = await leadingReplica();
    await node.receive(N2, {
      type: 'forwardProposals',
      proposals: [new Uint8Array(0), Uint8Array.of(1, 2), forwarded(1, 'a', 2)],
    });
    expect(node.core.inputsOf('propose').map(({ proposals }) => proposals.length)).toEqual([1]);
    expect(node.failure).toBeNull();
  });
});

describe('the refusals of a leader of term 2 with room for two proposals', () => {
  const LEADING = { role: 'leader', term: term(2), leaderId: N1 } as const;
  const envelopes = (...sequences: number[]): Uint8Array[] => sequences.map((each) => forwarded(each, 'a', 2));

  function setUp() {
    const sent: unknown[] = [];
    const proposals = new ForwardedProposals({ send: (to, message) => void sent.push({ to, ...message }) }, 2);
    proposals.leads(term(2));
    return { proposals, sent };
  }

  it('name every proposal that it will not append, by origin and reason', () => {
    const { proposals, sent } = setUp();
    proposals.receive(N2, envelopes(1, 2, 3, 4), LEADING);
    proposals.refuseGathered();
    proposals.receive(N3, envelopes(5), { ...LEADING, role: 'follower' });
    proposals.receive(N3, envelopes(6), { ...LEADING, term: term(3) });
    proposals.sendRefusals();
    expect(proposals.take()).toEqual([]);
    expect(sent).toMatchObject([
      { to: N2, sequences: [3, 4], reason: 'overloaded' },
      { to: N2, sequences: [1, 2], reason: 'notLeader' },
      { to: N3, sequences: [5, 6], reason: 'notLeader' },
    ]);
  });

  it('are dropped with the waiting proposals when its store fails', () => {
    const { proposals, sent } = setUp();
    proposals.receive(N2, envelopes(1, 2, 3), LEADING);
    proposals.clear();
    proposals.sendRefusals();
    expect([proposals.take(), sent]).toEqual([[], []]);
  });

  it('do not name bytes with another tag, which are not appended either', () => {
    const { proposals, sent } = setUp();
    proposals.receive(N2, [forwarded(1, 'a', 2).fill(0xff, 0, 1)], LEADING);
    proposals.sendRefusals();
    expect([proposals.take(), sent]).toEqual([[], []]);
  });
});
