import {
  logIndex,
  nodeId,
  type Membership,
  type MembershipChange,
  type NodeId,
  type PeerProgress,
} from '@latchkey/raft';
import { ReplicaError, type ReplicaStatus } from '@latchkey/replica';
import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { WireError } from '../wire/wire-error.js';
import { AdministrationHandler } from './administration-handler.js';
import { Administration, PATIENCE_MS } from './administration.js';
import { OPEN_ACCESS } from '../test-support/open-access.js';

const [N1, N2, N3, N4] = [nodeId('n1'), nodeId('n2'), nodeId('n3'), nodeId('n4')];
const URL_OF_N4 = 'http://127.0.0.1:7404';
const UNKNOWN = new ReplicaError('OUTCOME_UNKNOWN', 'onlyIfIdempotent', 'the leader changed');
const CHANGE_PENDING = new ReplicaError('MEMBERSHIP_REFUSED', 'safe', 'another change is under way');
const NOTHING_TO_CHANGE = new ReplicaError('MEMBERSHIP_REFUSED', 'never', 'there is nothing to change');
const NOT_CAUGHT_UP = new ReplicaError('MEMBERSHIP_REFUSED', 'safe', 'it has not caught up', 'notCaughtUp');

/** A node and its leader, n1, in one; what a change does to the membership is done by hand. */
function world() {
  const clock = new VirtualClock();
  const cluster = {
    membership: { voters: [N1, N2, N3], votersOutgoing: [], learners: [] } as Membership,
    answering: [N2, N3] as readonly NodeId[],
    connected: [N2, N3] as readonly NodeId[],
    everConnected: [N2, N3] as readonly NodeId[],
    /** Overrides what the leader knows of each answering peer. */
    progress: {} as Partial<PeerProgress>,
    transferFailure: null as ReplicaError | null,
    changes: [] as MembershipChange[],
    /** What the next changes end with, in order; then they succeed. */
    failures: [] as { readonly error: ReplicaError; readonly isDone: boolean }[],
    /** What the next answers of the handler are lost by. */
    lostAnswers: [] as ReplicaError[],
    leaderId: N1,
    /** Whether the node that is asked knows who leads when the operator asks. */
    isLeaderKnown: true,
    transfers: [] as (NodeId | null)[],
  };
  const apply = (change: MembershipChange): void => {
    const { voters, learners } = cluster.membership;
    if (change.type === 'addLearner') {
      const addresses = change.address === null ? {} : { [change.node]: change.address };
      cluster.membership = { ...cluster.membership, learners: [...learners, change.node], addresses };
    } else if (change.type === 'remove') {
      cluster.membership = { ...cluster.membership, voters: voters.filter((node) => node !== change.node) };
    }
  };
  const replica = {
    // Only these parts are looked at.
    status: () =>
      ({
        nodeId: cluster.leaderId,
        role: 'leader',
        phase: 'running',
        leaderId: cluster.leaderId,
        membership: cluster.membership,
        commitIndex: logIndex(7),
        lastLogIndex: logIndex(8),
        connectedPeers: cluster.connected,
        everConnectedPeers: cluster.everConnected,
        progress: cluster.answering.map((peer) => ({
          peer,
          state: 'replicate',
          matchIndex: logIndex(5),
          recentlyActive: true,
          ...cluster.progress,
        })),
      }) as unknown as ReplicaStatus, // Only the members that the code under test reads.
    changeMembership: async (change: MembershipChange) => {
      cluster.changes.push(change);
      const failure = cluster.failures.shift();
      if (failure === undefined || failure.isDone) apply(change);
      if (failure !== undefined) throw failure.error;
      return cluster.membership;
    },
    transferLeadership: async (to: NodeId | null) => {
      cluster.transfers.push(to);
      if (cluster.transferFailure !== null) throw cluster.transferFailure;
      cluster.leaderId = to ?? N2;
      return cluster.leaderId;
    },
  };
  const members = () => [
    ...cluster.membership.voters.map(
      (id) => ({ id, role: 'voter', peerUrl: `http://${id}:1`, connected: true }) as const,
    ),
    ...cluster.membership.learners.map(
      (id) => ({ id, role: 'learner', peerUrl: cluster.membership.addresses?.[id] ?? '', connected: false }) as const,
    ),
  ];
  const handler = new AdministrationHandler({ replica, members, canHavePeers: true });
  const administration = new Administration({
    access: OPEN_ACCESS,
    askLeader: async (question) => {
      const answer = await handler.answer(question);
      const lost = cluster.lostAnswers.shift();
      if (lost !== undefined) throw lost;
      return answer;
    },
    status: () => ({ ...replica.status(), leaderId: cluster.isLeaderKnown ? cluster.leaderId : null }),
    members,
    clock,
  });
  /** Lets time pass until it is settled. */
  const settled = async <Result>(result: Promise<Result>): Promise<Result | WireError> => {
    const outcome = result.catch((error: unknown) => {
      if (error instanceof WireError) return error;
      throw error;
    });
    await clock.advance(2 * PATIENCE_MS);
    return outcome;
  };
  return { cluster, administration, settled };
}

const idsOf = (result: unknown): unknown =>
  typeof result === 'object' && result !== null && 'members' in result && Array.isArray(result.members)
    ? result.members.map(({ id, role }: { id: string; role: string }) => `${id} ${role}`)
    : result;

describe('a change of the members', () => {
  it('is answered with the members after it, and with what the leader knows of each', async () => {
    const { administration, settled } = world();
    const result = await settled(administration.addMember(N4, URL_OF_N4));
    expect(idsOf(result)).toEqual(['n1 voter', 'n2 voter', 'n3 voter', 'n4 learner']);
    expect(result).toMatchObject({
      leaderId: 'n1',
      members: [{ matchIndex: 7 }, { matchIndex: 5 }, {}, { matchIndex: null }],
    });
  });

  it('waits a moment for one that is under way', async () => {
    const { cluster, administration, settled } = world();
    cluster.failures = [
      { error: CHANGE_PENDING, isDone: false },
      { error: CHANGE_PENDING, isDone: false },
    ];
    expect(idsOf(await settled(administration.removeMember(N3)))).toEqual(['n1 voter', 'n2 voter']);
  });

  it('that cannot be made for long says so, and that nothing was done', async () => {
    const { cluster, administration, settled } = world();
    cluster.failures = Array.from({ length: 1_000 }, () => ({ error: CHANGE_PENDING, isDone: false }));
    expect(await settled(administration.removeMember(N3))).toMatchObject({
      body: { code: 'UNAVAILABLE', retry: 'safe', message: CHANGE_PENDING.message },
    });
  });

  it('whose answer is lost is looked for at the next leader, and found done', async () => {
    const { cluster, administration, settled } = world();
    cluster.lostAnswers = [UNKNOWN];
    expect(idsOf(await settled(administration.removeMember(N3)))).toEqual(['n1 voter', 'n2 voter']);
  });

  it('that was made twice is a success', async () => {
    const { cluster, administration, settled } = world();
    await settled(administration.addMember(N4, URL_OF_N4));
    cluster.failures = [{ error: NOTHING_TO_CHANGE, isDone: false }];
    expect(idsOf(await settled(administration.addMember(N4, URL_OF_N4)))).toContain('n4 learner');
  });

  it.each([
    ['a node that is no member', 'NOT_FOUND', (it: Administration) => it.removeMember(N4)],
    ['a voter as a learner', 'INVALID_ARGUMENT', (it: Administration) => it.addMember(N2, URL_OF_N4)],
    ['the address of another', 'INVALID_ARGUMENT', (it: Administration) => it.addMember(N4, 'http://n2:1')],
  ])('by mistake (%s) is refused as %s without asking anybody', async (_mistake, code, ask) => {
    const { cluster, administration, settled } = world();
    expect(await settled(ask(administration))).toMatchObject({ body: { code } });
    expect(cluster.changes).toEqual([]);
  });

  it('that would leave too few voters connected is refused, and names them', async () => {
    const { cluster, administration, settled } = world();
    cluster.answering = [N2];
    const refused = await settled(administration.removeMember(N2));
    expect(refused).toMatchObject({
      body: { code: 'UNAVAILABLE', message: expect.stringContaining('n3 is connected but does not respond') },
    });
    expect(cluster.changes).toEqual([]);
    // The one that is away may go.
    expect(idsOf(await settled(administration.removeMember(N3)))).toEqual(['n1 voter', 'n2 voter']);
  });
});

const unavailable = (message: RegExp): object => ({
  body: { code: 'UNAVAILABLE', retry: 'safe', details: {}, message: expect.stringMatching(message) },
});

describe('a refused promotion', () => {
  const ALL = [N2, N3, N4];
  const present = { everConnected: ALL, connected: ALL, answering: ALL };

  it.each([
    [{}, /n4 has never connected to the leader n1 .*LATCHKEY_JOIN=true.*http:\/\/127.0.0.1:7404/],
    [{ everConnected: ALL }, /n4 is no longer connected to the leader n1.*http:\/\/127.0.0.1:7404/],
    [{ everConnected: ALL, connected: ALL }, /n4 is connected but does not respond/],
    [{ ...present, progress: { state: 'snapshot' } }, /n4 is loading a snapshot/],
    [{ ...present, progress: { state: 'probe' } }, /n4 has not yet accepted entries/],
    [present, /n4 is 3 log entries behind/],
  ])('says what holds the learner back: %#', async (situation, message) => {
    const { cluster, administration, settled } = world();
    await settled(administration.addMember(N4, URL_OF_N4));
    Object.assign(cluster, situation);
    cluster.failures = Array.from({ length: 1_000 }, () => ({ error: NOT_CAUGHT_UP, isDone: false }));
    expect(await settled(administration.promoteMember(N4))).toMatchObject(unavailable(message));
  });

  it('says it too if the learner would be needed for the majority', async () => {
    const { cluster, administration, settled } = world();
    cluster.membership = { ...cluster.membership, voters: [N1] };
    await settled(administration.addMember(N4, URL_OF_N4));
    const refused = await settled(administration.promoteMember(N4));
    expect(refused).toMatchObject(unavailable(/without a majority.*n4 has never connected/));
  });
});

describe('a transfer of leadership', () => {
  it.each([
    [N3, [N2], /failed: n3 is no longer connected.*http:\/\/n3:1/],
    [null, [], /failed: n2 is no longer connected.*n3 is no longer connected/],
  ])('to %s is not started without a responding target, and says why', async (to, answering, message) => {
    const { cluster, administration, settled } = world();
    Object.assign(cluster, { answering, connected: answering });
    expect(await settled(administration.transferLeadership(to))).toMatchObject(unavailable(message));
    expect(cluster.transfers).toEqual([]);
  });

  it('that times out says how far the target is behind', async () => {
    const { cluster, administration, settled } = world();
    cluster.transferFailure = new ReplicaError('TRANSFER_FAILED', 'safe', 'not in time', 'timedOut');
    const refused = await settled(administration.transferLeadership(N3));
    expect(refused).toMatchObject(unavailable(/^not in time: n3 is 3 log entries behind/));
  });

  it('to a learner says that it must be promoted', async () => {
    const { administration, settled } = world();
    await settled(administration.addMember(N4, URL_OF_N4));
    expect(await settled(administration.transferLeadership(N4))).toMatchObject({
      body: {
        code: 'INVALID_ARGUMENT',
        details: { field: 'to' },
        message: expect.stringContaining('promote it first'),
      },
    });
  });

  it('is not made twice when its answer is lost with the old leader', async () => {
    const { cluster, administration, settled } = world();
    cluster.lostAnswers = [UNKNOWN];
    expect(await settled(administration.transferLeadership(null))).toEqual({ leaderId: 'n2' });
    expect(cluster.transfers).toEqual([null]);
  });

  it('is not made again and again when nobody was known to lead as it was asked for', async () => {
    const { cluster, administration, settled } = world();
    cluster.isLeaderKnown = false;
    cluster.lostAnswers = [UNKNOWN, UNKNOWN, UNKNOWN];
    expect(await settled(administration.transferLeadership(null))).toEqual({ leaderId: 'n2' });
    expect(cluster.transfers).toEqual([null]);
  });

  it('to a node without a vote is refused', async () => {
    const { administration, settled } = world();
    expect(await settled(administration.transferLeadership(N4))).toMatchObject({
      body: { code: 'INVALID_ARGUMENT', details: { field: 'to' } },
    });
  });
});
