import { persistId, proposalId, term } from '@latchkey/raft';
import { describe, expect, it, vi } from 'vitest';
import {
  LEADER_WAIT_ELECTION_TIMEOUTS,
  MAX_COMMAND_BYTES,
  MAX_FORWARDED_BYTES,
  MAX_DEFERRED_PROPOSALS,
  MAX_LEADER_BACKLOG_BYTES,
  MAX_PENDING_BYTES,
  MAX_PROPOSAL_DEFERRAL_MS,
} from '../limits.js';
import { incarnationOf, leaderTermOf, proposedAtMsOf, sequenceOf } from './proposal-envelope.js';
import { appendAll, FATE_WAIT_MS, textOf } from '../test-support/proposal-fates.js';
import { textCommand } from '../test-support/recording-state-machine.js';
import {
  commandEntry,
  ELECTION_TIMEOUT_MS,
  followingReplica,
  INCARNATION,
  leadingReplica,
  MAX_PENDING,
  N2,
  N3,
  noop,
  PROPOSAL_TIMEOUT_MS,
  type ScriptedReplica,
  startedReplica,
  watch,
} from '../test-support/scripted-replica.js';
import { OwnProposals } from './own-proposals.js';

const OWN_OPTIONS = {
  nodeId: N3,
  incarnation: 1,
  transport: { send: () => undefined },
  maxUnrouted: 100,
  maxUncommittedBytes: 1,
  maxPending: 100,
  timeoutMs: PROPOSAL_TIMEOUT_MS,
  leaderWaitMs: FATE_WAIT_MS,
  handoverWaitMs: 1,
};

describe('proposals at the leader', () => {
  it('go to the core in one input when they come in one turn, stamped with its wall clock', async () => {
    const node = await leadingReplica();
    for (const text of ['a', 'b', 'c']) watch(node.replica.propose(textCommand(text)));
    await node.clock.settle();
    const inputs = node.core.inputsOf('propose');
    expect(inputs.map(({ proposals }) => proposals.length)).toEqual([3]);
    const [first] = inputs[0]?.proposals ?? [];
    expect(proposedAtMsOf(first?.data ?? new Uint8Array(0))).toBe(node.clock.wallTimeMs());
  });

  it('resolve with the outcome of the own apply', async () => {
    const node = await leadingReplica();
    const proposal = watch(node.replica.propose(textCommand('a')));
    await node.clock.settle();
    const data = node.core.inputsOf('propose')[0]?.proposals[0]?.data ?? new Uint8Array(0);
    await node.effects({ type: 'apply', entries: [commandEntry(1, data, 2)] });
    expect(proposal.state).toBe('resolved {"index":1,"text":"a"}');
  });

  it.each(['apply', 'write'])(
    'are refused while the leader has too much to %s, and taken again afterwards',
    async (work) => {
      const node = await leadingReplica();
      watch(node.replica.propose(new Uint8Array(MAX_COMMAND_BYTES)));
      await node.clock.settle();
      const data = node.core.inputsOf('propose')[0]?.proposals[0]?.data ?? new Uint8Array(0);
      const entries = Array.from({ length: 2 + MAX_LEADER_BACKLOG_BYTES / data.length }, (_, n) =>
        commandEntry(n + 1, data, 2),
      );
      vi.spyOn(node.machine, 'apply').mockImplementation(({ index }) => ({ index, text: '' }));
      const effects =
        work === 'apply'
          ? [{ type: 'apply', entries } as const]
          : [{ type: 'persist', persistId: persistId(1), hardState: null, truncateFrom: null, entries } as const];
      const taken = node.effects(...effects);
      const refused = watch(node.replica.propose(textCommand('a')));
      await taken;
      const later = watch(node.replica.propose(textCommand('b')));
      await node.clock.settle();
      expect([refused.state, later.state]).toEqual(['OVERLOADED safe', 'pending']);
    },
  );

  it('are unknown when leadership ends and nothing tells of their fate, and a late commit changes nothing', async () => {
    const node = await leadingReplica();
    node.core.onAny(appendAll(5));
    const proposal = watch(node.replica.propose(textCommand('a')));
    await node.clock.settle();
    await node.roleChanged('follower', 3, N2);
    await node.clock.advance(FATE_WAIT_MS - 1);
    expect(proposal.state).toBe('pending');
    await node.clock.advance(1);
    expect(proposal.state).toBe('OUTCOME_UNKNOWN onlyIfIdempotent');
    const data = node.core.inputsOf('propose')[0]?.proposals[0]?.data ?? new Uint8Array(0);
    await node.effects({ type: 'apply', entries: [commandEntry(1, data, 2)] });
    expect(node.machine.texts).toEqual(['a']);
    expect(node.failure).toBeNull();
  });

  it.each([
    ['overloaded', 'OVERLOADED safe'],
    ['tooLarge', 'TOO_LARGE never'],
  ] as const)('that the core refuses as %s fail as %s', async (reason, expected) => {
    const node = await leadingReplica();
    node.core.onNext('propose', [{ type: 'proposalRefused', proposalId: proposalId(1), reason }]);
    const proposal = watch(node.replica.propose(textCommand('a')));
    await node.clock.settle();
    expect(proposal.state).toBe(expected);
  });

  it('are refused at once above the limits of number and size', async () => {
    const node = await leadingReplica();
    const within = Array.from({ length: MAX_PENDING }, () => watch(node.replica.propose(textCommand('a'))));
    const above = watch(node.replica.propose(textCommand('b')));
    const large = watch(node.replica.propose(new Uint8Array(MAX_COMMAND_BYTES + 1)));
    await node.clock.settle();
    expect(new Set(within.map(({ state }) => state))).toEqual(new Set(['pending']));
    expect([above.state, large.state]).toEqual(['OVERLOADED safe', 'TOO_LARGE never']);
  });

  it('may hold so much memory while their outcomes are waited for, however few they are', async () => {
    const node = await leadingReplica(2, { maxPendingProposals: Infinity });
    const large = new Uint8Array(MAX_COMMAND_BYTES);
    const proposals: { readonly state: string }[] = [];
    for (let bytes = 0; bytes + large.byteLength < MAX_PENDING_BYTES; bytes += large.byteLength) {
      proposals.push(watch(node.replica.propose(large)));
      await node.clock.settle();
    }
    const oneMore = watch(node.replica.propose(large));
    await node.clock.settle();
    expect(oneMore.state).toBe('OVERLOADED safe');
    expect(node.replica.backlogBytes()).toBeGreaterThan(proposals.length * large.byteLength);
    expect(proposals.every(({ state }) => state === 'pending')).toBe(true);
    const rest = watch(node.replica.propose(large.subarray(0, MAX_PENDING_BYTES - node.replica.backlogBytes())));
    await node.clock.settle();
    expect(rest.state).toBe('pending');
  });

  it('are unknown when no outcome comes in time', async () => {
    const node = await leadingReplica();
    const proposal = watch(node.replica.propose(textCommand('a')));
    await node.clock.advance(PROPOSAL_TIMEOUT_MS + 1);
    expect(proposal.state).toBe('OUTCOME_UNKNOWN onlyIfIdempotent');
  });
});

describe('proposals at the leader that nobody waits for yet', () => {
  const patiently = { canWait: () => true };
  const proposed = (node: ScriptedReplica) =>
    node.core.inputsOf('propose').map(({ proposals }) => proposals.map(({ data }) => textOf(data)));

  it('go with the next that somebody waits for, in the order in which they came', async () => {
    const node = await leadingReplica();
    watch(node.replica.propose(textCommand('a'), patiently));
    await node.clock.settle();
    watch(node.replica.propose(textCommand('b'), patiently));
    await node.clock.settle();
    expect(proposed(node)).toEqual([]);
    watch(node.replica.propose(textCommand('c')));
    await node.clock.settle();
    expect(proposed(node)).toEqual([['a', 'b', 'c']]);
  });

  it('go by themselves after a few milliseconds', async () => {
    const node = await leadingReplica();
    watch(node.replica.propose(textCommand('a'), patiently));
    await node.clock.advance(MAX_PROPOSAL_DEFERRAL_MS - 1);
    expect(proposed(node)).toEqual([]);
    await node.clock.advance(1);
    expect(proposed(node)).toEqual([['a']]);
  });

  it('go as soon as what is applied makes somebody wait for them', async () => {
    const node = await leadingReplica();
    let canWait = true;
    watch(node.replica.propose(textCommand('a'), { canWait: () => canWait }));
    await node.clock.settle();
    expect(proposed(node)).toEqual([]);
    canWait = false;
    await node.effects({ type: 'apply', entries: [noop(1, 2)] });
    expect(proposed(node)).toEqual([['a']]);
  });

  it('go when there are many of them', async () => {
    const node = await leadingReplica();
    const texts = Array.from({ length: MAX_DEFERRED_PROPOSALS + 1 }, (_, number) => `${number}`);
    for (const text of texts.slice(0, MAX_DEFERRED_PROPOSALS))
      watch(node.replica.propose(textCommand(text), patiently));
    await node.clock.settle();
    expect(proposed(node)).toEqual([]);
    watch(node.replica.propose(textCommand(texts.at(-1) ?? ''), patiently));
    await node.clock.settle();
    expect(proposed(node)).toEqual([texts]);
  });

  it('are forwarded at once by a node that does not lead', async () => {
    const node = await followingReplica();
    watch(node.replica.propose(textCommand('a'), patiently));
    await node.clock.settle();
    expect(node.sentOf('forwardProposals')).toHaveLength(1);
  });

  it('fail safely when no leader comes, like all others', async () => {
    const node = await startedReplica();
    const proposal = watch(node.replica.propose(textCommand('a'), patiently));
    await node.clock.advance(FATE_WAIT_MS + 1);
    expect(proposal.state).toBe('NO_LEADER safe');
  });
});

describe('proposals without a leader', () => {
  it('wait for one a while and then fail safely, as nothing was done', async () => {
    const node = await startedReplica();
    const proposal = watch(node.replica.propose(textCommand('a')));
    const waitMs = LEADER_WAIT_ELECTION_TIMEOUTS * ELECTION_TIMEOUT_MS;
    await node.clock.advance(waitMs - 1);
    expect(proposal.state).toBe('pending');
    await node.clock.advance(2);
    expect(proposal.state).toBe('NO_LEADER safe');
    expect(node.transport.sent.filter(({ message }) => message.type !== 'membersWanted')).toEqual([]);
  });

  it('go to the leader as soon as there is one', async () => {
    const node = await startedReplica();
    watch(node.replica.propose(textCommand('a')));
    await node.clock.settle();
    await node.roleChanged('follower', 2, N3);
    expect(node.transport.sent.map(({ to, message }) => [to, message.type])).toEqual([[N3, 'forwardProposals']]);
  });

  it('are not sent to a leader whose connection is closed', async () => {
    const node = await followingReplica();
    node.transport.handlers?.onPeerDown(N2);
    const proposal = watch(node.replica.propose(textCommand('a')));
    await node.clock.settle();
    expect(node.sentOf('forwardProposals')).toEqual([]);
    node.transport.handlers?.onPeerUp(N2);
    await node.clock.settle();
    expect(node.sentOf('forwardProposals')).toHaveLength(1);
    expect(proposal.state).toBe('pending');
  });
});

describe('proposals at a follower', () => {
  it('of one turn are forwarded in one message that names origin and leadership', async () => {
    const node = await followingReplica();
    for (const text of ['a', 'b', 'c']) watch(node.replica.propose(textCommand(text)));
    await node.clock.settle();
    const messages = node.sentOf('forwardProposals');
    expect(messages.map(({ proposals }) => proposals.length)).toEqual([3]);
    const [first] = messages[0]?.proposals ?? [];
    expect([incarnationOf(first ?? new Uint8Array(0)), leaderTermOf(first ?? new Uint8Array(0))]).toEqual([
      INCARNATION,
      2,
    ]);
  });

  it('leave only as far as the way to the leader has room, the rest as soon as outcomes come', async () => {
    const node = await followingReplica();
    const text = 'a'.repeat(MAX_FORWARDED_BYTES / 8);
    const proposals = Array.from({ length: 12 }, () => watch(node.replica.propose(textCommand(text))));
    await node.clock.settle();
    const sent = () => node.sentOf('forwardProposals').flatMap(({ proposals: envelopes }) => envelopes);
    expect(sent()).toHaveLength(8);
    const entries = sent().map((envelope, position) => commandEntry(position + 1, envelope));
    await node.effects({ type: 'apply', entries });
    await node.clock.settle();
    expect(sent()).toHaveLength(12);
    expect(proposals.map(({ state }) => state === 'pending')).toEqual([
      ...Array.from({ length: 8 }, () => false),
      ...Array.from({ length: 4 }, () => true),
    ]);
  });

  it('that find no room on the way to the leader fail safely after a while', async () => {
    const node = await followingReplica();
    const text = 'a'.repeat(MAX_FORWARDED_BYTES / 8);
    const proposals = Array.from({ length: 9 }, () => watch(node.replica.propose(textCommand(text))));
    await node.clock.advance(FATE_WAIT_MS + 1);
    expect(proposals.at(-1)?.state).toBe('OVERLOADED safe');
  });

  it('blame that limit, not the leader, if room comes in the turn in which their time is up', async () => {
    const own = new OwnProposals<null>({ ...OWN_OPTIONS, clock: { nowMs: () => 0 } });
    const command = new Uint8Array(MAX_FORWARDED_BYTES / 8);
    const last = Array.from({ length: 9 }, () => watch(own.propose(command, 0))).at(-1);
    for (const { sequence } of own.takeFor({ role: 'follower', leaderId: N2, term: term(1) }))
      own.resolve(sequence, null);
    own.expire(OWN_OPTIONS.leaderWaitMs);
    await expect.poll(() => last?.state).toBe('OVERLOADED safe');
  });

  it('resolve when they are applied here', async () => {
    const node = await followingReplica();
    const proposal = watch(node.replica.propose(textCommand('a')));
    await node.clock.settle();
    const data = node.sentOf('forwardProposals')[0]?.proposals[0] ?? new Uint8Array(0);
    await node.effects({ type: 'apply', entries: [commandEntry(1, data)] });
    expect(proposal.state).toBe('resolved {"index":1,"text":"a"}');
  });

  it('are unknown at once when the connection to the leader closes', async () => {
    const node = await followingReplica();
    const proposal = watch(node.replica.propose(textCommand('a')));
    await node.clock.settle();
    node.transport.handlers?.onPeerDown(N2);
    await node.clock.settle();
    expect(proposal.state).toBe('OUTCOME_UNKNOWN onlyIfIdempotent');
    expect(node.sentOf('forwardProposals')).toHaveLength(1);
  });

  it('that a node refuses because it does not lead go to the next leader, under a new sequence', async () => {
    const node = await followingReplica();
    const proposal = watch(node.replica.propose(textCommand('a')));
    await node.clock.settle();
    const first = sequenceOf(node.sentOf('forwardProposals')[0]?.proposals[0] ?? new Uint8Array(0));
    const refusal = { type: 'proposalsRefused', sequences: [first], reason: 'notLeader' } as const;
    await node.receive(N2, refusal);
    expect(node.sentOf('forwardProposals')).toHaveLength(1);
    await node.roleChanged('follower', 3, N3);
    const second = node.sentOf('forwardProposals')[1]?.proposals[0] ?? new Uint8Array(0);
    expect(sequenceOf(second)).not.toBe(first);
    // A late copy of the first refusal says nothing about the second attempt.
    await node.receive(N2, refusal);
    await node.receive(N3, refusal);
    expect(proposal.state).toBe('pending');
    await node.effects({ type: 'apply', entries: [commandEntry(1, second)] });
    expect(proposal.state).toBe('resolved {"index":1,"text":"a"}');
  });

  it('ignore a refusal from a node that was not asked', async () => {
    const node = await followingReplica();
    const proposal = watch(node.replica.propose(textCommand('a')));
    await node.clock.settle();
    const sequence = sequenceOf(node.sentOf('forwardProposals')[0]?.proposals[0] ?? new Uint8Array(0));
    await node.receive(N3, { type: 'proposalsRefused', sequences: [sequence], reason: 'overloaded' });
    expect(proposal.state).toBe('pending');
  });
});
