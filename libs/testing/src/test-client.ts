import { InvalidArgumentError } from '@latchkey/sdk';
import {
  ClientCore,
  GLOBAL_CLOCK,
  MainThreadHeartbeat,
  type ClientPlatform,
  type ClientSettings,
  type Clock,
  type Connector,
} from '@latchkey/sdk-core';
import { InProcessConnection } from './in-process-connection.js';
import { endpointOf, type TestNode } from './test-node.js';

type Cluster = {
  readonly clock: Clock;
  readonly nodes: readonly TestNode[];
  readonly newLeaseId: () => string;
  readonly random: () => number;
} & Pick<ClientPlatform, 'jobClock'>;

/** The production client on the cluster's clock, with in-process connections. */
export class TestClient {
  readonly core: ClientCore;
  readonly connections = new Set<InProcessConnection>();
  isPartitioned = false;

  /** @throws InvalidArgumentError for an endpoint outside the cluster */
  constructor({ clock, nodes, random, ...platform }: Cluster, settings: ClientSettings) {
    const { endpoints } = settings;
    for (const endpoint of endpoints) nodeAt(nodes, endpoint);
    const connector: Connector = {
      open: (endpoint, listener, { token } = {}) =>
        new InProcessConnection(clock, this, { node: nodeAt(nodes, endpoint), token }, listener),
    };
    const parts = { clock, connector, random };
    const heartbeat = new MainThreadHeartbeat({ ...parts, endpoints, credentials: settings.credentials?.() ?? {} });
    // A test skips the cluster's time and that of its schedules separately, so neither may correct the other.
    this.core = new ClientCore({ ...parts, jobClock: GLOBAL_CLOCK, ...platform, heartbeat }, settings);
  }

  get isWaiting(): boolean {
    const { requests, queues, sleeps } = this.core;
    return requests.awaitsAnswers || queues.waitingCount > 0 || sleeps.count > 0;
  }

  partition(): void {
    this.isPartitioned = true;
    for (const connection of this.connections) connection.sever('the client is partitioned');
  }
}

function nodeAt(nodes: readonly TestNode[], endpoint: string): TestNode {
  const node = nodes.find(({ id }) => endpointOf(id) === endpoint);
  if (node !== undefined) return node;
  throw new InvalidArgumentError(
    `${endpoint} is not a node of the test cluster; use the endpoints in cluster.connectOptions`,
  );
}
