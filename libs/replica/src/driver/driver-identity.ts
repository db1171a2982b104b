import type { Input, NodeId } from '@latchkey/raft';
import { NodeIdentity } from '../identity/node-identity.js';
import { noLeader } from '../proposals/pending-proposals.js';
import type { PeerMessage } from '../ports/peer-transport.js';
import type { ReplicaOptions } from '../replica-api.js';
import type { DriverHandle } from './driver-handle.js';

/** The driver's private methods that `NodeIdentity` needs. */
export type IdentityCalls = {
  /** Sends in any phase, even while the node takes no part in Raft. */
  readonly send: (to: NodeId, message: PeerMessage) => void;
  readonly step: (input: Input) => void;
  readonly guard: (action: () => void) => void;
  /** Stops this node, which was removed from the cluster. */
  readonly leave: () => void;
};

/** Connects a `NodeIdentity` to the driver. Returns null if store identity checks are disabled. */
export function createNodeIdentity<Outcome>(
  options: ReplicaOptions<Outcome>,
  driver: DriverHandle<Outcome>,
  calls: IdentityCalls,
): NodeIdentity | null {
  const { identity, raft, clock, observer, logStore, incarnation } = options;
  if (identity === undefined || identity === null) return null;
  const { nodeId, initialMembership: configured, heartbeatIntervalMs, electionTimeoutMs } = raft;
  return new NodeIdentity({
    ...identity,
    nodeId,
    incarnation,
    configured,
    configuredPeers: options.configuredPeers,
    reportsCallers: options.transport.reportsCallers === true,
    heartbeatIntervalMs,
    electionTimeoutMs,
    logStore,
    clock,
    host: {
      send: (to, message) => calls.send(to, { type: 'identity', message }),
      connectedPeers: () => [...driver.connected],
      position: () => (driver.hasBegun ? driver.durable.watermark.position(driver.parts.applier.committedIndex) : null),
      get view() {
        return driver.phase === 'running' ? driver.view : null;
      },
      latestMembership: () => (driver.phase === 'running' ? (driver.coreStatus()?.membership ?? null) : null),
      changeMembership: (change) => driver.parts.membership.request(change, driver.view, clock.nowMs()),
      confirmLeadership: () => confirmLeadership(driver, clock.nowMs() + options.readTimeoutMs),
      nowMs: () => clock.nowMs(),
      schedule: () => driver.schedule(),
      warn: (message, details) => observer.warning?.(message, details),
      restore: (durable) => driver.durable.restore(durable),
      begin: (durable, start) => calls.guard(() => driver.begin(durable, start)),
      forgetProgress: (peer) => calls.step({ type: 'peerStoreReplaced', peer }),
      phaseChanged: (phase, membership) => {
        driver.phase = phase;
        if (membership !== null) driver.parts.roster.update(membership, clock.nowMs());
        // The node has no leader and the membership may have changed, so the roster starts asking peers.
        driver.parts.roster.leaderChanged(null);
      },
      rejoining: (reason) => observer.rejoining?.(reason),
      removed: calls.leave,
      fail: (error) => driver.fail(error),
    },
  });
}

/** Resolves when a majority has confirmed, after the call, that this node leads. @throws ReplicaError NO_LEADER */
export function confirmLeadership<Outcome>(driver: DriverHandle<Outcome>, deadlineMs: number): Promise<void> {
  const { view } = driver;
  if (view?.role !== 'leader') return Promise.reject(noLeader());
  driver.schedule();
  return new Promise((resolve, reject) => {
    driver.parts.reads.join({ deadlineMs, leaderTerm: view.term, resolve: () => resolve(), reject });
  });
}
