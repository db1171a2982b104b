import type { ConfigJobs } from '@latchkey/config/jobs';
import { schedulerOf } from '@latchkey/scheduler';
import { answerQuestion, LeaseClient, Lessor, MAX_GATHER_MS, remainingMsOf } from '../leases/lessor/index.js';
import { createReplica, type Clock, type PeerTransport, type StoreWitness } from '@latchkey/replica';
import { AdministrationHandler } from '../administration/administration-handler.js';
import { Administration } from '../administration/administration.js';
import { Browse } from '../monitoring/browse/browse.js';
import { SystemClock } from '../runtime/system-clock.js';
import { ClusterNode, type ReplicaFactory } from '../cluster/cluster-node.js';
import { NodeEvents } from '../cluster/node-events.js';
import { NodeStatus } from '../monitoring/health/node-status.js';
import { Proposer } from '../cluster/log/proposer.js';
import { attachConfig } from './attach-config.js';
import { EarlyRenewals } from '../leases/early-renewals/early-renewals.js';
import { LoadGate } from '../leases/early-renewals/load-gate.js';
import { ShortTail } from '../leases/early-renewals/short-tail.js';
import { ClusterHealth } from '../monitoring/health/cluster-health.js';
import { ProcessHealth } from '../monitoring/health/process-health.js';
import { ProcessStop } from '../administration/process-stop.js';
import { SafeStop } from '../administration/safe-stop.js';
import { HistoryCompactor } from '../cluster/history/history-compactor.js';
import { PastValues } from '../cluster/history/past-values.js';
import { ConnectionSlots, type ConnectionSlot } from '../limits/connection-slots.js';
import { IdentityQuotas } from '../limits/identity-quotas.js';
import { DEFAULT_IDENTITY_LIMITS } from '../options/limit-options.js';
import type { AcquisitionParts } from '../locks/acquisition.js';
import { LockView } from '../locks/lock-view.js';
import { QueueTimes } from '../locks/queue-times.js';
import { Waiters } from '../locks/waiters.js';
import type { NodeOptions } from '../options/node-options.js';
import type { Loggers } from '../ports/loggers.js';
import type { RandomSource } from '../ports/random.js';
import type { Stores } from '../ports/stores.js';
import { ProblemFinder } from '../monitoring/problems/problem-finder.js';
import { ClientConnection, type ClientLink } from '../requests/client-connection.js';
import { RequestExecutor, type ExecutorParts } from '../requests/request-executor.js';
import { WatchHub } from '../watch/watch-hub.js';
import { WatchOpener } from '../watch/watch-opener.js';
import { EvictionWatches } from '../locks/eviction-watches.js';
import { concealed } from '../config/secrets/past-secrets.js';
import { CLUSTER_IDENTITY } from '@latchkey/state-machine';
import type { AccessControl } from '../auth/access-control.js';
import { attachAccess } from './attach-access.js';
import { AuthAdministration } from '../auth/auth-administration.js';
import { ANONYMOUS, type Principal } from '../auth/principal.js';
import { attachRollouts } from '../config/rollouts/attach-rollouts.js';
import { excuseNewcomers } from '../config/readers/departed-newcomers.js';
import { HoldWatches } from '../locks/hold-watches.js';
import type { Logins } from '../auth/logins.js';

/** Bounds the keys and values of the history: with values of 512 KiB, the default number of revisions would take 50 GB. */
export const MAX_HISTORY_BYTES = 256 * 1024 * 1024;

export type NodeServiceParts = {
  readonly options: NodeOptions;
  readonly stores: Stores;
  readonly transport: PeerTransport;
  readonly clock: Clock;
  readonly random: RandomSource;
  readonly loggers: Loggers;
  readonly witness?: StoreWitness | undefined;
  /** Default: on the calling thread. */
  readonly configJobs?: ConfigJobs | undefined;
  /** Lets a simulation observe the replica and vary its options. */
  readonly createReplica?: ReplicaFactory;
};

/** One cluster node without its network fronts. */
export type NodeService = {
  readonly node: ClusterNode;
  readonly events: NodeEvents;
  readonly status: NodeStatus;
  readonly health: ClusterHealth;
  readonly safeStop: SafeStop;
  /** Takes the place of `safeStop` on a node with standbys. */
  readonly processStop: ProcessStop | null;
  readonly executor: RequestExecutor;
  readonly watches: WatchOpener;
  readonly watchHub: WatchHub;
  readonly waiters: Waiters;
  readonly access: AccessControl;
  readonly auth: AuthAdministration;
  readonly logins: Logins;
  readonly administration: Administration;
  readonly browse: Browse;
  readonly problems: ProblemFinder;
  readonly slots: ConnectionSlots;
  readonly early: EarlyRenewals;
  /** Opens the stores and listens to peers. @throws LogStoreError, and the transport's errors */
  start(): Promise<void>;
  /** Transfers leadership, then closes the transport and the stores. */
  stop(): Promise<void>;
  /** Serves one client over `link`, until the caller closes the returned connection. */
  connect(link: ClientLink, principal?: Principal, slot?: ConnectionSlot): ClientConnection;
};

type Core = {
  readonly options: NodeOptions;
  readonly clock: Clock;
  readonly node: ClusterNode;
  readonly events: NodeEvents;
  readonly proposer: Proposer;
  readonly access: AccessControl;
};

export function createNodeService(parts: NodeServiceParts): NodeService {
  const { options, clock, random, loggers } = parts;
  const events = new NodeEvents(loggers.part('raft'));
  const logger = loggers.part('node');
  const node = new ClusterNode({ createReplica, ...parts, settings: options, events, logger });
  const replica = (): ClusterNode['serving'] => node.serving;
  const proposer = new Proposer(replica, node.clusterVersion);
  const early = attachEarlyRenewals({ options, clock, node, events }, loggers);
  const { access, ...lifecycle } = attachAccess({ options, clock, node, early, proposer, random, logger });
  const core: Core = { options, access, clock, node, events, proposer };
  const { reader } = node.state;
  const { status, ...reports } = attachReports(core, loggers);
  const past = pastValuesOf(node);
  // Apply listeners run in this order. A waiter that is woken reads the lease's remaining time and the queue's times.
  const leases = attachLeaseClient(core);
  const lockWatches = attachLockWatches(core);
  const acquisitions = attachLocks(core, leases);
  const { view: locks, waiters } = acquisitions;
  attachCompactor(core);
  const { watches: rollouts, ...asking } = attachRollouts(core, attachLessor(core), { nodeId: options.nodeId, random });
  const problems = new ProblemFinder(node, { clock, locks, ...asking }, options.longHolds);
  const settings = attachConfig(core, past, parts, asking);
  const watchHub = attachWatchHub(core, settings.config);

  const { identityLimits = DEFAULT_IDENTITY_LIMITS } = options;
  const quotas = new IdentityQuotas(access, reader, identityLimits);
  const watches = new WatchOpener(watchHub, replica, reader, { access, quotas });
  const executor = new RequestExecutor({
    early,
    quotas,
    access,
    reader,
    past,
    ...settings,
    locks,
    reports: problems.reports,
    leases,
    ...asking,
    acquisitions,
    clock,
    random,
    standbys: options.standbys,
    status: () => status.status(),
    askLeader: (handler, question) => node.askLeader(handler, question),
  });
  const scheduler = schedulerOf(clock);
  const connectionParts = { access, reader, executor, watches, ...lockWatches, rollouts, limits: options, scheduler };
  return {
    node,
    early,
    events,
    status,
    ...reports,
    executor,
    watches,
    watchHub,
    waiters,
    administration: attachAdministration(core, status),
    browse: new Browse({ node, access, events, clock, leases, locks, problems }),
    problems,
    access,
    slots: new ConnectionSlots(access, clock, identityLimits),
    auth: new AuthAdministration(access, reader, random),
    ...lifecycle,
    connect: (link, principal, slot) =>
      new ClientConnection({ ...connectionParts, gate: new LoadGate(early, clock) }, link, principal, slot),
  };
}

function attachEarlyRenewals(
  { options, clock, node, events }: Omit<Core, 'proposer' | 'access'>,
  loggers: Loggers,
): EarlyRenewals {
  const early = new EarlyRenewals(clock, loggers.part('standby'));
  events.onLeadershipReady(() => early.stopRenewing());
  if (options.standbys !== undefined) {
    const tail = new ShortTail(node.replica, node.state.reader, clock);
    events.onPersisted(({ byteCount }) => tail.logGrew(byteCount));
  }
  return early;
}

const pastValuesOf = (node: ClusterNode): PastValues =>
  new PastValues({
    reader: node.state.reader,
    readRows: (keys) => node.readRows(keys),
    onCorrupt: (error) => node.foundCorrupt(error),
  });

function attachReports(
  { node, events, clock, options }: Core,
  loggers: Loggers,
): Pick<NodeService, 'status' | 'health' | 'safeStop' | 'processStop'> {
  const { standbys } = options;
  const logger = loggers.part('node');
  const keysInUse = (): ReadonlySet<string> => node.unreadableSecrets.keysInUse();
  const isReady = (): boolean => node.isReady;
  const isStoreCorrupt = (): boolean => node.corruptionFoundBy !== null;
  const processes = standbys
    ? new ProcessHealth({ standbys, reader: node.state.reader, keysInUse, isReady, isStoreCorrupt, clock })
    : null;
  const status = new NodeStatus(node, options, processes);
  const health = new ClusterHealth({ node, events, status, clock, standbys });
  return {
    status,
    health,
    safeStop: new SafeStop({ node, health, clock, logger }),
    processStop: processes && new ProcessStop({ health: processes, isStoreCorrupt, clock, logger }),
  };
}

/**
 * How long renewals are gathered into a batch. It is well below what an SDK waits for a renewal: an eighth of the TTL,
 * and at least 50 ms.
 */
const renewalGatherMs = (ttlMs = 0): number => Math.min(MAX_GATHER_MS, Math.max(10, ttlMs / 200));
/** The renewals and probes of so many idle clients start more rounds than the heartbeats do. */
const FLEET_LEASES = 32;

const gathers = ({ options, clock }: Pick<Core, 'options' | 'clock'>): boolean =>
  options.gathersRequests ?? clock instanceof SystemClock;

function attachLeaseClient(core: Core): LeaseClient {
  const { node, clock } = core;
  const client = new LeaseClient({
    clock,
    askLeader: (question) => node.askLeader('leases', question),
    lives: (leaseId) => node.state.reader.lease(leaseId) !== null,
    readBarrier: () => node.replica.readBarrier(),
    busyGatherMs: gathers(core) ? (leaseId) => renewalGatherMs(node.state.reader.lease(leaseId)?.ttlMs) : undefined,
    isFleet: () => gathers(core) && node.state.reader.leaseCount >= FLEET_LEASES,
  });
  // A replaced state needs no listener: what is known of a lease stays true while it lives.
  node.state.onApply((result) => client.applied(result));
  return client;
}

function attachLocks({ node, access, clock, proposer }: Core, leases: LeaseClient): AcquisitionParts {
  const { reader } = node.state;
  const times = new QueueTimes();
  node.state.onApplyInParts((result, proposedAtMs) => times.applied(result, proposedAtMs));
  node.state.onReplaced(() => void schedulerOf(clock).share(times.replaced(reader), 'background'));
  const waiters = new Waiters();
  node.state.onApplyInParts((result) => waiters.applied(result));
  node.state.onReplaced(() => void schedulerOf(clock).share(waiters.recheckAll(), 'apply'));
  // After the other listeners of the entry: a waiter may propose, or read the queue's times.
  access.onChange(() => void schedulerOf(clock).later(waiters.recheckAll(), 'apply'));
  node.awaitCommitsWhile(() => waiters.size > 0);
  return {
    clock,
    reader,
    waiters,
    view: new LockView(reader, times, clock),
    propose: (commands) => proposer.propose(commands),
    remainingMs: (leaseId) => remainingMsOf(leases, leaseId),
  };
}

function attachLockWatches({ node, access, clock }: Core): { evictions: EvictionWatches; holds: HoldWatches } {
  const holds = new HoldWatches(node.state.reader, () => node.replica.readBarrier());
  const evictions = new EvictionWatches(node.state.reader);
  node.state.onApply((result) => {
    evictions.applied(result);
    if (result.leaseChanges.length > 0) holds.applied(result);
  });
  node.state.onReplaced(() => void schedulerOf(clock).share(holds.replaced()));
  node.state.onReplaced(() => void schedulerOf(clock).share(evictions.replaced()));
  access.onChange(() => void schedulerOf(clock).share(evictions.accessChanged()));
  node.awaitCommitsWhile(() => !evictions.isEmpty || !holds.isEmpty);
  return { evictions, holds };
}

function attachCompactor({ node, access, clock, events, proposer, options }: Core): void {
  const compactor = new HistoryCompactor({
    clock,
    reader: node.state.reader,
    keptRevisions: options.historyRevisions,
    maxAgeMs: options.historyMaxAgeMs,
    maxBytes: MAX_HISTORY_BYTES,
    propose: (commands) =>
      proposer.propose(commands, access.originOf(access.isEnabled ? { credential: CLUSTER_IDENTITY } : ANONYMOUS)),
  });
  node.state.onApplyInParts((result) => compactor.applied(result));
  node.state.onReplaced(() => compactor.replaced());
  events.onLeadershipReady(() => compactor.start());
  events.onRoleChanged(() => compactor.stop());
}

function attachLessor({ options, node, access, clock, events, proposer }: Core): Lessor {
  const lessor = new Lessor({
    hasStandbys: options.standbys !== undefined,
    clock,
    reader: node.state.reader,
    propose: (commands) => {
      const all = excuseNewcomers(node.state.reader, commands);
      // Unlike an expiry, closing a reader needs a credential.
      const needsCredential = access.isEnabled && all.length > commands.length;
      return proposer.propose(all, needsCredential ? access.originOf({ credential: CLUSTER_IDENTITY }) : undefined);
    },
    confirmLeadership: () => node.replica.confirmLeadership(),
  });
  node.state.onApply((result) => lessor.applied(result.leaseChanges));
  node.serveAsLeader('leases', (_from, question) => answerQuestion(lessor, question));
  node.followSessions(() => lessor.hasHeardFromMost);
  events.onLeadershipReady((term) => lessor.start(term));
  events.onRoleChanged(() => lessor.stop());
  return lessor;
}

function attachWatchHub({ node, access, clock }: Core, config: ExecutorParts['config']): WatchHub {
  const hub = new WatchHub({
    clock,
    reader: config.reader,
    past: config.past,
    shown: (record) => concealed(config, record),
  });
  node.state.onApply((result) => hub.applied(result));
  node.state.onReplaced(() => hub.replaced());
  access.onChange(() => hub.accessChanged());
  node.awaitCommitsWhile(() => hub.size > 0);
  return hub;
}

function attachAdministration({ node, access, clock, options }: Core, status: NodeStatus): Administration {
  const members = (): ReturnType<NodeStatus['members']> => status.members();
  const { replica } = node;
  const handler = new AdministrationHandler({
    replica,
    members,
    canHavePeers: options.canHavePeers,
    hasStandbys: options.standbys !== undefined,
  });
  node.serveAsLeader('administration', (_from, question) => handler.answer(question));
  return new Administration({
    access,
    askLeader: (question) => node.askLeader('administration', question),
    status: () => replica.status(),
    members,
    clock,
  });
}
