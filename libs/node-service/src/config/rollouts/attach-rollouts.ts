import type { NodeId, RaftStatus } from '@latchkey/raft';
import type { Clock } from '@latchkey/replica';
import { schedulerOf } from '@latchkey/scheduler';
import { BEHAVIOURS, CLUSTER_IDENTITY, leaseId, type LeaseId } from '@latchkey/state-machine';
import type { ClusterNode } from '../../cluster/cluster-node.js';
import type { NodeEvents } from '../../cluster/node-events.js';
import type { Proposer } from '../../cluster/log/proposer.js';
import { HidingRollouts } from './hiding-rollouts.js';
import { AcceptanceCalls } from '../readers/acceptance-calls.js';
import { Acceptances } from '../readers/acceptances.js';
import { Questions } from '../readers/questions.js';
import type { Lessor } from '../../leases/lessor/index.js';
import type { RandomSource } from '../../ports/random.js';
import { PlanWaits } from '../commit/plan-waits.js';
import { ReturningReaders } from '../readers/returning-readers.js';
import { RollCall } from '../readers/roll-call.js';
import { ConcurrentWrites } from '../write-check/concurrent-writes.js';
import { WriteOrder } from '../write-check/write-order.js';
import { proposeAdvance } from './promotion-check.js';
import { RolloutDriver } from './rollout-driver.js';
import { RolloutWatches } from './rollout-watches.js';

type Parts = {
  readonly node: ClusterNode;
  readonly events: NodeEvents;
  readonly clock: Clock;
  readonly proposer: Proposer;
};

export type AttachedRollouts = {
  readonly watches: RolloutWatches;
  readonly rollCall: RollCall;
  readonly questions: Questions;
  readonly concurrent: ConcurrentWrites;
  readonly acceptances: Acceptances;
  readonly acceptanceCalls: AcceptanceCalls;
  readonly returning: ReturningReaders;
};

/** A canary's health report, as a node passes it to the leader. */
export const healthReport = (id: number, canary: LeaseId): Uint8Array => Buffer.from(`${id} ${canary}`);

export function attachRollouts(
  { node, events, clock, proposer }: Parts,
  lessor: Lessor,
  identity: { readonly nodeId: NodeId; readonly random: RandomSource },
): AttachedRollouts {
  const { reader } = node.state;
  const hiding = new HidingRollouts(reader);
  const watches = new RolloutWatches(reader, schedulerOf(clock));
  const calling = {
    clock,
    peers: node.peers,
    connectedPeers: () => node.replica.status().connectedPeers,
    prompt: (leaseIds: readonly LeaseId[]) => watches.prompt(leaseIds),
  };
  const rollCall = new RollCall(calling);
  const returning = new ReturningReaders(reader, clock);
  const acceptances = new Acceptances({ ...calling, reader });
  const isEnabled = (): boolean => node.clusterVersion.current >= BEHAVIOURS.release2;
  const acceptanceCalls = new AcceptanceCalls({ ...calling, acceptances, returning, isEnabled });
  const readBarrier = (): Promise<unknown> => node.replica.readBarrier();
  const leadership = (): RaftStatus => node.replica.status();
  // By the end of the barrier, the leader has appended what it had received.
  const commitAll = (): Promise<unknown> => readBarrier().then(() => proposer.propose([]));
  const order = new WriteOrder({ ...calling, ...identity, leadership, readBarrier, commitAll });
  const asking = {
    returning,
    questions: new Questions({ ...calling, ...identity }),
    concurrent: new ConcurrentWrites(order, clock),
  };
  const advancing = { ...asking, reader, clock, readBarrier, propose: proposer.propose.bind(proposer) };
  const driver = new RolloutDriver({
    clock,
    reader,
    lessor,
    rollCall,
    returning,
    objectionTo: (id) => hiding.reasonOf(id),
    propose: (command) =>
      command.type === 'rolloutAdvance'
        ? proposeAdvance(advancing, command)
        : proposer.propose([command], { type: 'none', credential: CLUSTER_IDENTITY }),
  });
  node.state.onApply((result) => {
    hiding.applied(result);
    returning.applied(result);
    driver.applied();
    watches.applied(result);
    for (const change of result.leaseChanges) {
      if (change.type !== 'ended') continue;
      rollCall.ended(change.leaseId);
      acceptanceCalls.responded(change.leaseId);
    }
  });
  node.state.onReplaced(() => watches.replaced());
  node.awaitCommitsWhile(() => !watches.isEmpty);
  events.onLeadershipReady((term) => driver.start(term));
  events.onRoleChanged(() => driver.stop());
  events.onPeerChanged(() => returning.disturbed());
  events.onLeadershipReady(() => returning.disturbed());
  // A follower that has restarted meets its peers before it knows of any reader.
  node.onServingLeaderChanged(() => returning.disturbed());
  node.serveAsLeader('rollouts', async (_from, report) => {
    const [id, canary = ''] = Buffer.from(report).toString().split(' ');
    driver.healthy(Number(id), leaseId(canary));
    return new Uint8Array();
  });
  return { watches, rollCall, acceptances, acceptanceCalls, ...asking };
}

export function attachPlans({ node, clock }: Parts): PlanWaits {
  const plans = new PlanWaits(node.state.reader, clock);
  node.state.onApply(() => plans.applied());
  node.state.onReplaced(() => plans.applied());
  node.awaitCommitsWhile(() => !plans.isEmpty);
  return plans;
}
