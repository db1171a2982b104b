import { expect } from 'vitest';
import { ClientNetwork, type ClientNetworkRates } from '../clients/client-network.js';
import { SdkClient } from '../clients/sdk-client.js';
import { bytesOf } from '../clients/text-bytes.js';
import type { SimulatedNode } from '../node/simulated-node.js';
import { planFor } from '../plan.js';
import { principalIn } from '../world/node-settings.js';
import { Random } from '../world/random.js';
import { World } from '../world/world.js';

/** The SDK's default. */
const REQUEST_TIMEOUT_MS = 10_000;
const CHECKPOINTS = { everyEntries: 5, trailingEntries: 0 };

/** Simulated nodes and clients with the default time limits, and no faults but those that a test adds. */
export class Cluster {
  readonly world: World;
  clientLinks: Partial<ClientNetworkRates> = {};
  private readonly context;
  private clientCount = 0;

  constructor(seed: number, nodeCount: number) {
    const timing = { electionTimeoutMs: 600, heartbeatIntervalMs: 150, diskStallTimeoutMs: 3_000 };
    const plan = { ...planFor({ seed, profile: 'calm' }), ...timing, nodeCount, checkpoints: CHECKPOINTS };
    const world = new World(plan);
    const random = new Random(seed, 'clients');
    const rates = () => ({ loss: 0, late: 0, ...this.clientLinks });
    const network = new ClientNetwork({
      queue: world.queue,
      nodes: world.nodes,
      principal: principalIn(plan),
      random,
      rates,
    });
    this.world = world;
    this.context = { world, network, random };
    for (const node of world.nodes) node.start();
  }

  get leader(): SimulatedNode {
    return this.world.nodes.find(({ incarnation }) => incarnation?.isLeader === true) ?? expect.fail('nobody leads');
  }

  async pass(ms: number): Promise<void> {
    await this.world.runUntil(this.world.nowMs + ms);
  }

  async finish<Result>(promise: Promise<Result>): Promise<Result> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    await this.world.runUntil(this.world.nowMs + 10 * REQUEST_TIMEOUT_MS, () => isSettled);
    expect(this.world.violation).toBeNull();
    expect(isSettled).toBe(true);
    return promise;
  }

  async connect(nodes = this.world.nodes, requestTimeoutMs = REQUEST_TIMEOUT_MS) {
    const number = (this.clientCount += 1);
    const times = { sessionTtlMs: 10_000, requestTimeoutMs, clockRate: 1, nodeClockRateMax: 1 };
    const client = new SdkClient(this.context, { name: `c${number}`, number, ...times });
    const core = await client.opened(nodes.map(({ id }) => id));
    return core === null ? expect.fail(`client ${number} could not connect`) : SdkClient.publicApiOf(core);
  }

  /** Nothing is tried twice: the client must find a serving node within the time-out of each call. */
  async work(connected = this.connect()): Promise<void> {
    const client = await connected;
    const name = `lock-${this.context.random.bits48()}`;
    const lock = await client.lock(name).acquire();
    await client.kv.put(name, bytesOf('value'));
    expect(await client.kv.get(name)).not.toBeNull();
    await lock.release();
  }

  block(from: SimulatedNode, to: SimulatedNode): void {
    if (from !== to) this.world.network.setBlocked({ from: from.id, to: to.id }, true, 'never');
  }
}
