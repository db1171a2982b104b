import type { Grant } from '@latchkey/contracts';
import { ANONYMOUS, principalOf, type NodeService, type Principal } from '@latchkey/node-service';
import { nodeId } from '@latchkey/raft';
import { Latchkey } from '@latchkey/sdk';
import { CURRENT_BEHAVIOUR } from '@latchkey/state-machine';
import { readSettings } from '../../../../apps/sdk/src/connect-options.js';
import type { Random } from '../../../simulator/world/random.js';
import { ClusterClock } from '../../../../libs/testing/src/cluster-clock.js';
import { PeerNetwork } from '../../../../libs/testing/src/peer-network.js';
import { TestClient } from '../../../../libs/testing/src/test-client.js';
import { endpointOf, TestNode } from '../../../../libs/testing/src/test-node.js';
import type { Namespace } from './settings.js';

const NODE = nodeId('n1');
const SETTLE_MS = 10;
const MAX_RUN_MS = 1_800_000;

export type Rights = Partial<Record<'read' | 'write' | 'reveal' | 'plan', readonly Namespace[]>>;
export type Credential = { readonly identity: string; readonly token: string; readonly id: string };

/** One node of the test kit with authentication on. Time moves only when nothing else can, so a seed always gives the same run. */
export class Cluster {
  private readonly clock = new ClusterClock('manual');
  private readonly node: TestNode;
  private readonly random: () => number;
  private admin: Principal = ANONYMOUS;
  private leaseCount = 0;

  constructor(random: Random) {
    const { clock } = this;
    this.random = () => random.next();
    this.node = new TestNode(NODE, { members: [NODE], clock, network: new PeerNetwork(clock), random: this.random });
  }

  get nowMs(): number {
    return this.clock.nowMs();
  }

  get service(): NodeService {
    if (this.node.service === null) throw new Error('the node is not running');
    return this.node.service;
  }

  /** Starts the node, and moves time until `use` has ended. Clients end with the clock. */
  async run(use: () => Promise<void>): Promise<void> {
    const work = this.start().then(use);
    const ended = Promise.allSettled([work]);
    try {
      while ((await Promise.race([ended, this.clock.advance(1_000)])) === undefined)
        if (this.nowMs > MAX_RUN_MS) throw new Error('the last step does not end');
    } finally {
      this.node.crash();
      this.clock.stop();
    }
    await work;
  }

  sleep(durationMs: number): Promise<void> {
    return new Promise((resolve) => void this.clock.setTimer(durationMs, resolve));
  }

  /** Messages take no time, but the clock skips to its next timer after many of them. One long sleep could end too early. */
  async settle(): Promise<void> {
    for (let left = SETTLE_MS; left > 0; left -= 1) await this.sleep(1);
  }

  /** A token, and a role that is named like its identity. */
  async issue(identity: string, rights: Rights): Promise<Credential> {
    const grants = (['read', 'write', 'reveal', 'plan'] as const).flatMap((permission) =>
      (rights[permission] ?? []).map((name): Grant => ({ permission, resource: 'config', name })),
    );
    await this.service.auth.setRole(this.admin, identity, grants);
    const { token, id } = await this.service.auth.createToken(this.admin, { identity, roles: [identity] });
    return { identity, token, id };
  }

  async revoke({ identity, id }: Credential, what: 'token' | 'role'): Promise<void> {
    const { auth } = this.service;
    await (what === 'token' ? auth.revokeToken(this.admin, id) : auth.deleteRole(this.admin, identity));
  }

  audit(): Promise<unknown> {
    return this.service.auth.audit(this.admin, { limit: 1_000 });
  }

  /** All clients run in one process, so each is given a pid. */
  async connect(name: string, { token }: Credential, pid: number = 0, labels = {}): Promise<Latchkey> {
    // The cluster takes canaries in the order of their leases, which must not be the order of their starts.
    const newLeaseId = (): string =>
      (Math.floor(this.random() * 2 ** 20) * 2 ** 20 + (this.leaseCount += 1)).toString(16).padStart(16, '0');
    const parts = { clock: this.clock, nodes: [this.node], newLeaseId, random: this.random };
    const settings = readSettings({ endpoints: [endpointOf(NODE)], clientName: name, token });
    const instance = { name, pid, host: 'model', version: '0', labels };
    const { core } = new TestClient(parts, { ...settings, instance });
    await core.open();
    return new Latchkey(core);
  }

  private async start(): Promise<void> {
    await this.node.start();
    const { node, auth } = this.service;
    while (!node.isReady || node.state.reader.clusterVersion !== CURRENT_BEHAVIOUR) await this.sleep(10);
    this.admin = principalOf(await auth.enable(ANONYMOUS));
  }
}
