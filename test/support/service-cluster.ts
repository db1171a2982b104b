import type { ClientRequest, ErrorBody, Grant, WatchMessage } from '@latchkey/contracts';
import { principalOf, type NodeOptions, type NodeService, type Principal } from '@latchkey/node-service';
import { nodeId, type NodeId } from '@latchkey/raft';
import type { PeerMessage, PeerTransport } from '@latchkey/replica';
import { Latchkey } from '@latchkey/sdk';
import { encodeCommandBatch, type ApplyResult, type Command } from '@latchkey/state-machine';
import { onTestFinished } from 'vitest';
import { readSettings } from '../../apps/sdk/src/connect-options.js';
import { newLeaseId } from '../../apps/sdk/src/node/lease-id.js';
import { seededRandom } from '../../libs/raft/src/random-source.js';
import { ClusterClock, type TimeMode } from '../../libs/testing/src/cluster-clock.js';
import { PeerNetwork } from '../../libs/testing/src/peer-network.js';
import { TestClient } from '../../libs/testing/src/test-client.js';
import { endpointOf, TestNode } from '../../libs/testing/src/test-node.js';

export const ADMIN_TOKEN = 'the-bootstrap-token-of-this-cluster';
export const ADMIN: Principal = principalOf({ token: ADMIN_TOKEN });

const CLIENTS = new WeakMap<Latchkey, TestClient>();
const MEMBERS = ['n1', 'n2', 'n3'].map(nodeId);

class LossyNetwork extends PeerNetwork {
  loses: (from: string, to: string, message: PeerMessage, deliver: () => void) => boolean = () => false;

  override transport(id: NodeId): PeerTransport {
    const transport = super.transport(id);
    const send: PeerTransport['send'] = (to, message) => {
      const deliver = (): void => transport.send(to, message);
      if (!this.loses(id, to, message, deliver)) deliver();
    };
    return { ...transport, send };
  }
}

/** The test kit's nodes, for tests that call a node service directly: three on a clock that can skip ahead. It ends with the test. */
export class ServiceCluster {
  readonly clock: ClusterClock;
  readonly network: LossyNetwork;
  /** Warnings and errors of all nodes. */
  readonly logged: string[] = [];
  private readonly nodes: TestNode[];

  constructor(
    private readonly options: Partial<NodeOptions> = { bootstrapToken: ADMIN_TOKEN },
    time: TimeMode = 'real',
  ) {
    this.clock = new ClusterClock(time);
    this.network = new LossyNetwork(this.clock);
    this.nodes = MEMBERS.map((id) => this.emptyNode(id));
    onTestFinished(() => this.clock.stop());
  }

  get all(): NodeService[] {
    return MEMBERS.map((id) => this.at(id));
  }

  /** Starts or restarts all nodes, and makes n1 the leader. */
  async start(optionsOf: (id: string) => Partial<NodeOptions> = () => ({})): Promise<this> {
    for (const id of MEMBERS) await this.restart(id, optionsOf(id));
    await this.clock.advance(3_000);
    await this.settle(this.at('n1').administration.transferLeadership(nodeId('n1'), ADMIN));
    await this.clock.advance(500);
    return this;
  }

  at(id: string): NodeService {
    const service = this.nodes.find((node) => node.id === id)?.service ?? null;
    if (service === null) throw new Error(`${id} is not running`);
    return service;
  }

  async restart(id: string, options: Partial<NodeOptions> = {}): Promise<void> {
    const node = this.nodes.find((each) => each.id === id);
    node?.crash();
    await node?.start({ ...this.options, ...options });
  }

  async wipe(id: string): Promise<void> {
    this.nodes.splice(MEMBERS.indexOf(nodeId(id)), 1, this.emptyNode(id))[0]?.crash();
    await this.restart(id);
  }

  isolate(id: string): void {
    this.network.partition([nodeId(id)]);
  }

  /** Skips time until the promise has settled. */
  async settle<Result>(promise: Promise<Result>): Promise<Result> {
    const settled = Promise.allSettled([promise]);
    while ((await Promise.race([settled, this.clock.advance(10)])) === undefined);
    return promise;
  }

  /** An SDK client of these nodes. It ends with the cluster's clock. @param wait for a caller that skips no time */
  async connect(
    ids: readonly string[] = ['n1'],
    wait = (opened: Promise<unknown>): Promise<unknown> => this.settle(opened),
  ): Promise<Latchkey> {
    const parts = { clock: this.clock, nodes: this.nodes, newLeaseId, random: () => 0 };
    const client = new TestClient(parts, readSettings({ endpoints: ids.map(endpointOf) }));
    await wait(client.core.open());
    const latchkey = new Latchkey(client.core);
    CLIENTS.set(latchkey, client);
    return latchkey;
  }

  /** Ends a client as a crash does, so its session expires. */
  kill(client: Latchkey): void {
    CLIENTS.get(client)?.partition();
    CLIENTS.get(client)
      ?.core.close()
      .catch(() => undefined);
  }

  /** One log entry, proposed at n1. */
  propose(commands: readonly Command[]): Promise<ApplyResult> {
    const { replica, clusterVersion } = this.at('n1').node;
    return this.settle(
      replica.propose(encodeCommandBatch({ origin: { type: 'none' }, commands }, clusterVersion.current)),
    );
  }

  /** A new token whose identity and role are both `name`. */
  async issue(name: string, grants: readonly Grant[], ttlMs?: number): Promise<Principal & { readonly id: string }> {
    const { auth } = this.at('n1');
    await auth.setRole(ADMIN, name, grants);
    const issued = await auth.createToken(ADMIN, { identity: name, roles: [name], ttlMs });
    return { ...principalOf(issued), id: issued.id };
  }

  /** Sends one request on a new connection. */
  send(
    id: string,
    principal: Principal,
    request: ClientRequest,
    /** Goes ahead of it in the same frame. */
    first?: ClientRequest,
  ): { readonly error: Promise<ErrorBody | null>; readonly messages: readonly WatchMessage[] } {
    const messages: WatchMessage[] = [];
    const error = new Promise<ErrorBody | null>((resolve) => {
      const connection = this.at(id).connect(
        {
          unsentBytes: 0,
          sizeOf: () => 1,
          scheduleFlush: (flush) => this.clock.defer(flush),
          sendResponses: (responses) => {
            for (const response of responses) if (response[0] === 2) resolve(response[1] === 0 ? response[2] : null);
          },
          sendWatch: (entries) => void messages.push(...entries.map(([, { content }]) => content)),
        },
        principal,
      );
      connection.receive({
        session: null,
        acknowledgedThrough: 0,
        requests: first
          ? [
              [1, first],
              [2, request],
            ]
          : [[2, request]],
      });
    });
    return { error, messages };
  }

  /** Sends the requests at once, and gives each one's error code, or `ok`. */
  async codes(id: string, principal: Principal, ...requests: readonly ClientRequest[]): Promise<readonly string[]> {
    const errors = await this.settle(Promise.all(requests.map((request) => this.send(id, principal, request).error)));
    return errors.map((error) => error?.code ?? 'ok');
  }

  private emptyNode(id: string): TestNode {
    const log = (message: string): void => void this.logged.push(message);
    const skip = (): void => undefined;
    return new TestNode(nodeId(id), {
      members: MEMBERS,
      clock: this.clock,
      network: this.network,
      random: seededRandom(1, id),
      logger: { fatal: log, error: log, warn: log, info: skip, debug: skip, trace: skip },
    });
  }
}
