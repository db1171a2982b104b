import { nodeId, type MembershipChange } from '@latchkey/raft';
import { MemoryDisk } from '@latchkey/storage-memory';
import { afterEach, describe, expect, it } from 'vitest';
import { STORE_CLAIM_INTERVAL_MS } from './limits.js';
import type { PeerMessage } from './ports/peer-transport.js';
import { IdentityCluster, MANY } from './test-support/identity-cluster.js';
import { ELECTION_TIMEOUT_MS, TestNode } from './test-support/replica-cluster.js';

const N9 = nodeId('n9');
const ADD: MembershipChange = { type: 'addLearner', node: N9, address: null };
const PROMOTE: MembershipChange = { type: 'promote', node: N9 };
const REMOVE: MembershipChange = { type: 'remove', node: N9 };

let cluster: IdentityCluster;
let leader: TestNode;
let learner: TestNode;
/** The last of each kind that the learner has sent to the leader. */
let sent: Map<string, PeerMessage>;

const change = (wanted: MembershipChange) => cluster.outcome(leader.replica.changeMembership(wanted));

/** With a learner that has everything. */
async function startCluster(size: number): Promise<void> {
  cluster = new IdentityCluster(size);
  leader = await cluster.begun();
  learner = new TestNode(N9, cluster, new MemoryDisk(`store of ${N9}`), [...cluster.ids, N9]);
  deliverClaims(true);
  await learner.start();
  await change(ADD);
  await cluster.converged(MANY, [...cluster.nodes, learner]);
  // The leader has to hear of it.
  await cluster.clock.advance(ELECTION_TIMEOUT_MS);
}

/** Whether what the learner says of its store reaches the leader. */
function deliverClaims(areDelivered: boolean): void {
  sent = new Map();
  cluster.network.fateOf = (from, to, message) => {
    if (from !== N9 || to !== leader.id) return 'deliver';
    sent.set(message.type === 'raft' ? message.message.type : message.type, message);
    return message.type === 'identity' && !areDelivered ? 'drop' : 'deliver';
  };
}

/** The leader hears now what was sent before. */
function arrives(message: PeerMessage | undefined): void {
  if (message === undefined) throw new Error('it was never sent');
  cluster.network.endpointOf(leader.id).handlers?.onMessage(N9, message);
}

afterEach(async () => {
  await cluster.stopNode(learner);
  await cluster.stop();
  expect([...cluster.nodes, learner].map(({ failure }) => failure).filter((failure) => failure !== null)).toEqual([]);
});

describe('an answer that a node gave before it was emptied, and that comes late', () => {
  it.each([1, 3])('gives it no vote when that is asked for as its new store is told (%i voters)', async (size) => {
    await startCluster(size);
    const answer = sent.get('appendAccepted');
    await cluster.stopNode(learner);
    deliverClaims(false);
    await learner.restartWiped();
    await cluster.clock.until(() => sent.has('identity'));
    arrives(answer);
    await cluster.clock.settle();

    const promotion = leader.replica.changeMembership(PROMOTE);
    arrives(sent.get('identity'));
    deliverClaims(true);
    expect(await cluster.failure(promotion)).toMatchObject({ code: 'MEMBERSHIP_REFUSED' });
    await cluster.write(leader, 1, 'after');
    expect(await cluster.converged(MANY + 1, [...cluster.nodes, learner])).toHaveLength(MANY + 1);
  });

  it('does not keep it from being sent the log when the leader has missed what it said of its new store', async () => {
    await startCluster(3);
    await change(PROMOTE);
    const answer = sent.get('appendAccepted');
    await change(REMOVE);
    await cluster.stopNode(learner);
    await change(ADD);
    arrives(answer);

    deliverClaims(false);
    await learner.restartWiped();
    await cluster.clock.advance(3 * STORE_CLAIM_INTERVAL_MS);
    expect(learner.replica.status()).toMatchObject({ phase: 'running', appliedIndex: 0 });
    deliverClaims(true);
    expect(await cluster.converged(MANY, [...cluster.nodes, learner])).toHaveLength(MANY);
  });
});
