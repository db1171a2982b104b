import { createSecretKey, randomBytes, randomUUID } from 'node:crypto';
import { MAX_VALUE_BYTES } from '@latchkey/contracts';
import { createNodeService, type NodeOptions, type NodeService, type PartLogger } from '@latchkey/node-service';
import type { NodeId } from '@latchkey/raft';
import type { Clock } from '@latchkey/replica';
import { schedulerOf } from '@latchkey/scheduler';
import { MemoryCheckpointStore, MemoryDisk, MemoryIdentityStore, MemoryLogStore } from '@latchkey/storage-memory';
import type { PeerNetwork } from './peer-network.js';

/** A server's defaults, and a key so that secret settings work. */
export const SETTINGS = {
  join: false,
  canHavePeers: true,
  heartbeatMs: 150,
  electionTimeoutMs: 600,
  snapshotEntries: 10_000,
  historyRevisions: 100_000,
  historyMaxAgeMs: 86_400_000,
  historyMemoryBytes: 64 * 1024 * 1024,
  verifyIntervalMs: 30_000,
  maxValueBytes: MAX_VALUE_BYTES,
  encryptionKeys: new Map([['test', createSecretKey(randomBytes(32))]]),
};

const drop = (): void => undefined;
export const SILENT: PartLogger = { trace: drop, debug: drop, info: drop, warn: drop, error: drop, fatal: drop };

/** Only a name: `.invalid` never resolves (RFC 6761). */
export const endpointOf = (id: string): string => `http://${id}.latchkey-testing.invalid`;

type Cluster = {
  readonly members: readonly NodeId[];
  readonly clock: Clock;
  readonly network: PeerNetwork;
  readonly random: () => number;
  readonly logger?: PartLogger;
};

/** One node. Its memory store outlives a crash. */
export class TestNode {
  /** Null while the node is down. */
  service: NodeService | null = null;
  readonly connections = new Set<{ announce(): void; sever(reason: string): void }>();
  private crashCount = 0;

  constructor(
    readonly id: NodeId,
    private readonly cluster: Cluster,
    private readonly disk: MemoryDisk = new MemoryDisk(randomUUID()),
  ) {}

  async start(overrides: Partial<NodeOptions> = {}): Promise<void> {
    const { members, network, clock, random, logger = SILENT } = this.cluster;
    const peers = new Map(members.map((member) => [member, endpointOf(member)]));
    const nodeClock = this.clockUntilCrash();
    const service = createNodeService({
      options: { ...SETTINGS, nodeId: this.id, clusterId: 'test', peers, joiningPeers: new Map(), ...overrides },
      stores: {
        logStore: new MemoryLogStore(this.disk),
        checkpoints: new MemoryCheckpointStore(this.disk, schedulerOf(nodeClock)),
        identity: new MemoryIdentityStore(this.disk),
        verifier: null,
      },
      transport: network.transport(this.id),
      clock: nodeClock,
      random: {
        integer: (bound) => Math.floor(random() * bound),
        bytes: (count) => randomBytes(count),
        uuid: () => randomUUID(),
      },
      loggers: { part: () => logger },
    });
    service.node.onServingLeaderChanged(() => {
      for (const connection of this.connections) connection.announce();
    });
    // A server would exit here. An uncaught error fails the test instead of letting it time out.
    service.events.onFailed((cause) =>
      clock.defer(() => {
        if (this.service === service) throw new Error(`test node ${this.id} failed: ${cause.message}`, { cause });
      }),
    );
    this.service = service;
    await service.start();
  }

  crash(): void {
    this.crashCount += 1;
    this.service = null;
    this.cluster.network.remove(this.id);
    for (const connection of this.connections) connection.sever('the node was killed');
  }

  private clockUntilCrash(): Clock {
    const { clock } = this.cluster;
    const { crashCount } = this;
    const guarded = (callback: () => void) => (): void => {
      if (this.crashCount === crashCount) callback();
    };
    return {
      nowMs: () => clock.nowMs(),
      wallTimeMs: () => clock.wallTimeMs(),
      setTimer: (delayMs, callback) => clock.setTimer(delayMs, guarded(callback)),
      defer: (callback) => clock.defer(guarded(callback)),
    };
  }
}
