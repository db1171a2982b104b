import { ANONYMOUS, principalOf, type ClusterNode, type NodeService } from '@latchkey/node-service';
import { MAX_VOTERS, nodeId } from '@latchkey/raft';
import { connect, InvalidArgumentError, UnavailableError, type ConnectOptions } from '@latchkey/sdk';
import {
  CHECKED_LATER,
  DURATION,
  FLAG,
  Latchkey,
  optionCheck,
  REQUIRED_LIST,
  TEXT,
  type ClientSettings,
} from '@latchkey/sdk-core';
import { CURRENT_BEHAVIOUR, encodeCommandBatch, leaseId } from '@latchkey/state-machine';
import { ClusterClock, type TimeMode } from './cluster-clock.js';
import { PeerNetwork } from './peer-network.js';
import { TestClient } from './test-client.js';
import type { TestCluster, TestClusterOptions, TestTokenOptions } from './test-cluster.js';
import { endpointOf, TestNode } from './test-node.js';

/** Every heartbeat of the skipped time is executed. */
export const MAX_ADVANCE_MS = 86_400_000;
const SKIP_STEP_MS = 10;
const MAX_SKIP_MS = 60_000;

/** `random` returns a number in [0, 1). */
type Platform = { readonly time: TimeMode; readonly random: () => number };

/**
 * Starts a cluster in this process and resolves when it is ready.
 * @example
 * await using cluster = await createTestCluster();
 * const latchkey = await cluster.connect();
 * const lock = await latchkey.lock('orders/42').acquire();
 * await cluster.expireSession(latchkey);
 * expect(lock.signal.aborted).toBe(true);
 */
export function createTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  return startCluster(options, { time: 'real', random: Math.random });
}

const checkOptions = optionCheck<TestClusterOptions>('createTestCluster', { nodes: CHECKED_LATER, auth: FLAG });
const checkToken = optionCheck<TestTokenOptions>('createToken', {
  identity: TEXT,
  grants: REQUIRED_LIST,
  ttlMs: DURATION,
});

export async function startCluster(options: TestClusterOptions, platform: Platform): Promise<TestCluster> {
  const { nodes = 3, auth = false } = checkOptions(options);
  if (!Number.isInteger(nodes) || nodes < 1 || nodes > MAX_VOTERS) {
    throw new InvalidArgumentError(`nodes must be an integer from 1 to ${MAX_VOTERS}`);
  }
  const cluster = new InProcessCluster(nodes, platform);
  try {
    await cluster.start();
    if (auth) await cluster.enableAuth();
  } catch (error) {
    await cluster.close();
    throw error;
  }
  return cluster;
}

class InProcessCluster implements TestCluster {
  connectOptions: ConnectOptions;
  readonly nodeIds: readonly string[];
  private readonly clock: ClusterClock;
  private readonly random: () => number;
  private readonly network: PeerNetwork;
  private readonly nodes: readonly TestNode[];
  private readonly clients = new Map<Latchkey, TestClient>();
  private leaseCount = 0;
  private closing: Promise<void> | null = null;

  constructor(size: number, { time, random }: Platform) {
    this.random = random;
    this.clock = new ClusterClock(time, () => [...this.clients.values()].some((client) => client.isWaiting));
    this.network = new PeerNetwork(this.clock);
    const members = Array.from({ length: size }, (_, index) => nodeId(`n${index + 1}`));
    this.nodeIds = members;
    this.nodes = members.map((id) => new TestNode(id, { members, clock: this.clock, network: this.network, random }));
    this.connectOptions = {
      endpoints: members.map(endpointOf),
      platform: { connect: (settings, signal) => this.openClient(settings, signal) },
    };
  }

  get leaderId(): string | null {
    return this.leader()?.leaderId ?? null;
  }

  async start(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.start()));
    await this.stabilize();
  }

  async enableAuth(): Promise<void> {
    const { token } = await this.leaderService('auth').auth.enable(ANONYMOUS);
    this.connectOptions = { ...this.connectOptions, token };
  }

  async createToken(options: TestTokenOptions): Promise<string> {
    const { identity = 'test', grants, ttlMs } = checkToken(options);
    this.assertOpen();
    const { token } = this.connectOptions;
    if (token === undefined) throw new InvalidArgumentError('createToken needs createTestCluster({ auth: true })');
    const { auth } = this.leaderService('createToken');
    const admin = principalOf({ token });
    await auth.setRole(admin, identity, grants);
    return (await auth.createToken(admin, { identity, roles: [identity], ttlMs })).token;
  }

  connect(options: Partial<ConnectOptions> = {}): Promise<Latchkey> {
    return connect({ ...this.connectOptions, ...options });
  }

  async advanceTime(durationMs: number): Promise<void> {
    this.assertOpen();
    if (!Number.isFinite(durationMs) || durationMs < 0 || durationMs > MAX_ADVANCE_MS) {
      throw new InvalidArgumentError(`advanceTime takes milliseconds from 0 to ${MAX_ADVANCE_MS}`);
    }
    await this.clock.advance(durationMs);
  }

  async killLeader(): Promise<string> {
    this.assertOpen();
    const id = this.requireLeader('killLeader').replica.status().nodeId;
    this.nodeOf(id).crash();
    await this.stabilize();
    return id;
  }

  async restart(id: string): Promise<void> {
    this.assertOpen();
    const node = this.nodeOf(id);
    node.crash();
    await node.start();
    await this.stabilize();
  }

  async partition(target: readonly string[] | Latchkey): Promise<void> {
    this.assertOpen();
    if (target instanceof Latchkey) this.clientOf(target).partition();
    else if (Array.isArray(target)) this.network.partition(target.map((id: string) => this.nodeOf(id).id));
    else throw new InvalidArgumentError('partition takes an array of node ids, or a client');
    await this.stabilize();
  }

  async heal(): Promise<void> {
    this.assertOpen();
    this.network.heal();
    for (const client of this.clients.values()) client.isPartitioned = false;
    await this.stabilize();
  }

  async expireSession(client: Latchkey): Promise<void> {
    this.assertOpen();
    const { session } = this.clientOf(client).core;
    if (session === null)
      throw new InvalidArgumentError('the client has no session: it is closed or has already lost it');
    const { replica } = this.requireLeader('expireSession');
    const expire = {
      type: 'leaseExpire',
      leaseId: leaseId(session.id),
      lessorTerm: replica.status().currentTerm,
    } as const;
    const expiry = replica.propose(encodeCommandBatch({ origin: { type: 'none' }, commands: [expire] }));
    // As in a real expiry, the holder's signals abort before another client is granted its locks.
    session.lose('the test expired it');
    await expiry;
    await this.clock.advance(0);
  }

  close(): Promise<void> {
    this.closing ??= this.closeOnce();
    return this.closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async closeOnce(): Promise<void> {
    let areClosed = false;
    // Through the core, which does not warn of running functions: no other process can follow them here.
    void Promise.allSettled([...this.clients.values()].map(({ core }) => core.close())).then(() => (areClosed = true));
    try {
      await this.skipUntil('close its clients', () => areClosed);
    } finally {
      for (const node of this.nodes) node.crash();
      this.clock.stop();
    }
  }

  private async openClient(settings: ClientSettings, signal?: AbortSignal): Promise<Latchkey> {
    this.assertOpen();
    const newLeaseId = (): string => (this.leaseCount += 1).toString(16).padStart(16, '0');
    const client = new TestClient({ clock: this.clock, nodes: this.nodes, newLeaseId, random: this.random }, settings);
    const latchkey = new Latchkey(client.core);
    this.clients.set(latchkey, client);
    await client.core.open(signal);
    return latchkey;
  }

  /** Skips time until the majority, if there is one, follows one leader and has caught up. */
  private stabilize(): Promise<void> {
    const isReady = (node: ClusterNode): boolean =>
      node.isReady && node.leaderId === this.leaderId && node.state.reader.clusterVersion === CURRENT_BEHAVIOUR;
    return this.skipUntil('elect a leader', () => this.majority().every(isReady));
  }

  private async skipUntil(goal: string, isReached: () => boolean): Promise<void> {
    await this.clock.advance(0);
    for (let skippedMs = 0; !isReached(); skippedMs += SKIP_STEP_MS) {
      if (skippedMs >= MAX_SKIP_MS)
        throw new UnavailableError(`the test cluster did not ${goal} within ${MAX_SKIP_MS} ms`);
      await this.clock.advance(SKIP_STEP_MS);
    }
  }

  /** The running nodes that reach each other, if they are a majority; otherwise none. */
  private majority(): readonly ClusterNode[] {
    const sides = this.nodes.map((one) =>
      this.nodes
        .filter(({ id }) => this.network.areOnSameSide(one.id, id))
        .flatMap(({ service }) => service?.node ?? []),
    );
    return sides.find((side) => side.length > this.nodes.length / 2) ?? [];
  }

  private leader(): ClusterNode | undefined {
    return this.majority().find(({ replica }) => replica.status().role === 'leader');
  }

  private requireLeader(method: string): ClusterNode {
    const leader = this.leader();
    if (leader !== undefined) return leader;
    throw new UnavailableError(`${method} needs a leader; restore a majority with heal() or restart()`);
  }

  private leaderService(method: string): NodeService {
    const leader = this.requireLeader(method);
    const [service] = this.nodes.flatMap((node) => (node.service?.node === leader ? node.service : []));
    if (service === undefined) throw new UnavailableError(`${method} needs a running leader`);
    return service;
  }

  private nodeOf(id: string): TestNode {
    const node = this.nodes.find((each) => each.id === id);
    if (node !== undefined) return node;
    throw new InvalidArgumentError(`no node ${JSON.stringify(id)}; the nodes are ${this.nodeIds.join(', ')}`);
  }

  private clientOf(latchkey: Latchkey): TestClient {
    const client = this.clients.get(latchkey);
    if (client !== undefined) return client;
    throw new InvalidArgumentError("expected a client that was connected with this cluster's connectOptions");
  }

  private assertOpen(): void {
    if (this.closing !== null) throw new UnavailableError('the test cluster is closed');
  }
}
