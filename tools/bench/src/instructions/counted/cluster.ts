import { setImmediate as nextTurn } from 'node:timers/promises';
import { MAX_VALUE_BYTES } from '@latchkey/contracts';
import { createNodeService, SystemClock, type NodeService } from '@latchkey/node-service';
import { nodeId, seededRandom, type NodeId } from '@latchkey/raft';
import type { Clock, PeerTransportHandlers } from '@latchkey/replica';
import { schedulerOf } from '@latchkey/scheduler';
import { ClientCore, Latchkey, MainThreadHeartbeat } from '@latchkey/sdk-core';
import { CURRENT_BEHAVIOUR } from '@latchkey/state-machine';
import { MemoryCheckpointStore, MemoryDisk, MemoryIdentityStore } from '@latchkey/storage-memory';
import { nodeClock } from '../../../../../apps/sdk/src/node/node-clock.js';
import { encodingConnector, EncodingLogStore, encodingTransport } from './wires.js';

const endpointOf = (id: string): string => `http://${id}.invalid`;
const PEERS = new Map(['n1', 'n2', 'n3'].map((id) => [nodeId(id), endpointOf(id)]));
const WALL_TIME_MS = Date.UTC(2026, 0);
const MAX_START_MS = 10_000;
/** A server's defaults, without checkpoints. */
const SETTINGS = {
  clusterId: 'bench',
  peers: PEERS,
  joiningPeers: new Map(),
  join: false,
  canHavePeers: true,
  heartbeatMs: 150,
  electionTimeoutMs: 600,
  snapshotEntries: 1e9,
  historyRevisions: 100_000,
  historyMaxAgeMs: 86_400_000,
  historyMemoryBytes: 64 * 1024 * 1024,
  verifyIntervalMs: 30_000,
  maxValueBytes: MAX_VALUE_BYTES,
};

let timeMs = 0;
const timers = new Set<{ readonly dueMs: number; readonly callback: () => void }>();
const drop = (): void => undefined;
const random = seededRandom(1, 'instructions');
const bytes = (count: number): Buffer => Buffer.from(Array.from({ length: count }, () => random() * 128));
const uuid = (): string =>
  bytes(16)
    .toString('hex')
    .replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');

/** Reads the real clock for what that costs, but tells a time that stands still. Like the real one, it is no integer. */
const stoppedClock = (real: Pick<Clock, 'nowMs'>): Clock => ({
  nowMs: () => Math.min(real.nowMs(), 0) + timeMs + 0.5,
  wallTimeMs: () => Math.min(Date.now(), WALL_TIME_MS),
  setTimer: (delayMs, callback) => {
    const timer = { dueMs: timeMs + Math.max(1, delayMs), callback };
    timers.add(timer);
    return { cancel: () => void timers.delete(timer) };
  },
  defer: (callback) => void setImmediate(callback),
});

/** Three nodes, and clients of their leader. No timer fires after this has resolved, and no checkpoint is taken. */
export async function startCluster(clientCount: number): Promise<Latchkey[]> {
  const network = new Map<NodeId, PeerTransportHandlers>();
  const services = [...PEERS.keys()].map((id) => createNode(id, network));
  await Promise.all(services.map((service) => service.start()));
  const isReady = ({ node }: NodeService): boolean => node.isReady && node.clusterVersion.current === CURRENT_BEHAVIOUR;
  for (; !services.every(isReady) && timeMs < MAX_START_MS; timeMs += 1) {
    for (const timer of timers) if (timer.dueMs <= timeMs && timers.delete(timer)) timer.callback();
    await nextTurn();
  }
  const leader = services.find(({ node }) => node.replica.status().role === 'leader');
  if (leader === undefined || !services.every(isReady)) throw new Error('the cluster did not become ready');
  const platform = { clock: stoppedClock(nodeClock), connector: encodingConnector(leader), random };
  const endpoints = [endpointOf('leader')];
  const connect = async (): Promise<Latchkey> => {
    const heartbeat = new MainThreadHeartbeat({ ...platform, endpoints });
    const core = new ClientCore(
      { ...platform, heartbeat, newLeaseId: () => bytes(8).toString('hex') },
      { endpoints, sessionTtlMs: 10_000, clientName: null, requestTimeoutMs: 10_000 },
    );
    await core.open();
    return new Latchkey(core);
  };
  return Promise.all(Array.from({ length: clientCount }, connect));
}

function createNode(id: NodeId, network: Map<NodeId, PeerTransportHandlers>): NodeService {
  const disk = new MemoryDisk(uuid());
  const clock = stoppedClock(new SystemClock());
  return createNodeService({
    options: { ...SETTINGS, nodeId: id },
    stores: {
      logStore: new EncodingLogStore(disk),
      checkpoints: new MemoryCheckpointStore(disk, schedulerOf(clock)),
      identity: new MemoryIdentityStore(disk),
      verifier: null,
    },
    transport: encodingTransport(id, network),
    clock,
    random: { integer: (bound) => Math.floor(random() * bound), bytes, uuid },
    loggers: { part: () => ({ trace: drop, debug: drop, info: drop, warn: drop, error: drop, fatal: drop }) },
  });
}
