import { Etcd3 } from 'etcd3';
import { join } from 'node:path';
import { waitFor } from '../../../../test/support/wait-for.js';
import { EtcdClient } from './etcd-client.js';
import { freePorts } from '../../../../test/support/launcher/free-ports.js';
import { etcdHttpClient } from './http-clients.js';
import { findProgram, requireProgram, versionOf } from '../../../../test/support/installed-program.js';
import { MEMBER_COUNT, MemberGroup, type MemberPlan } from './member-group.js';
import {
  BULK_INSERT_KEYS,
  type Client,
  type Cluster,
  type KeyValueClient,
  type Member,
  type Purpose,
  type Session,
  type System,
} from './system.js';

const SETTLE_LIMIT_MS = 180_000;
const ANSWER_LIMIT_MS = 1_000;
const DIAL_TIMEOUT_MS = 5_000;
/** Otherwise all clients of a process share one connection to each member. */
const OWN_CONNECTIONS = { 'grpc.use_local_subchannel_pool': 1 };
/** Keeps the default of a snapshot per 100,000 puts when they come in transactions; a restart would otherwise read the whole log. */
const BULK_FLAGS = { 'snapshot-count': Math.round(100_000 / BULK_INSERT_KEYS) };

/** etcd as its documentation starts a static cluster; every setting at its default. */
export const etcdSystem: System = {
  name: 'etcd',
  title: 'etcd (npm etcd3)',
  abilities: ['kv', 'lock', 'watch', 'leader', 'http', 'sessions'],
  missing: () => (findProgram('etcd') === null ? 'etcd (Debian: etcd-server)' : null),
  version: () => versionOf(requireProgram('etcd'), '--version'),
  create: async (directory, { isBulkLoaded }) =>
    new EtcdCluster(directory, await freePorts(2 * MEMBER_COUNT), isBulkLoaded),
};

class EtcdCluster implements Cluster {
  readonly #group: MemberGroup;
  readonly #urls = new Map<string, string>();

  constructor(directory: string, ports: readonly number[], isBulkLoaded: boolean) {
    const ids = Array.from({ length: MEMBER_COUNT }, (_, position) => `m${position}`);
    const urlAt = (position: number) => `http://127.0.0.1:${ports[position] ?? 0}`;
    const peerUrls = ids.map((_, position) => urlAt(MEMBER_COUNT + position));
    const initialCluster = ids.map((id, position) => `${id}=${peerUrls[position] ?? ''}`).join(',');
    const plans = ids.map((id, position): MemberPlan => {
      const [clientUrl, peerUrl] = [urlAt(position), peerUrls[position] ?? ''];
      this.#urls.set(id, clientUrl);
      const flags = {
        name: id,
        'data-dir': join(directory, id),
        'listen-client-urls': clientUrl,
        'advertise-client-urls': clientUrl,
        'listen-peer-urls': peerUrl,
        'initial-advertise-peer-urls': peerUrl,
        'initial-cluster': initialCluster,
        logger: 'zap',
        ...(isBulkLoaded ? BULK_FLAGS : {}),
      };
      const words = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
      return { id, command: requireProgram('etcd'), arguments: words };
    });
    this.#group = new MemberGroup(directory, plans);
  }

  async start(): Promise<void> {
    await this.revive();
    await this.settledLeader();
  }

  members(): readonly Member[] {
    return this.#group.running().map((member) => ({ ...member, clientUrl: this.#urlOf(member) }));
  }

  async connect(purpose: Purpose, member?: Member): Promise<Client> {
    const only = purpose === 'load' ? await this.settledLeader() : member;
    const hosts = only === undefined ? [...this.#urls.values()] : this.#urlOf(only);
    return new EtcdClient(new Etcd3({ hosts, dialTimeout: DIAL_TIMEOUT_MS, grpcOptions: OWN_CONNECTIONS }));
  }

  connectHttp(member: Member): KeyValueClient {
    return etcdHttpClient(this.#urlOf(member));
  }

  async openSession(member: Member, ttlMs: number): Promise<Session> {
    // With a URL, gRPC creates a DNS resolver for each client, which keeps a file open in some builds of Node.
    const hosts = `ipv4:${new URL(this.#urlOf(member)).host}`;
    const lease = new Etcd3({ hosts, grpcOptions: OWN_CONNECTIONS }).lease(ttlMs / 1000);
    await lease.grant();
    let renewedAtMs = performance.now();
    lease.on('keepaliveSucceeded', () => (renewedAtMs = performance.now()));
    return { isAlive: () => !lease.revoked() && performance.now() < renewedAtMs + ttlMs };
  }

  settledLeader(): Promise<Member> {
    return waitFor(
      'three etcd members that follow one leader',
      async () => {
        const members = this.members();
        const views = await Promise.all(members.map((member) => statusOf(this.#urlOf(member))));
        const [first] = views;
        if (views.length < MEMBER_COUNT || first === undefined || first.leader === '0') return null;
        if (views.some(({ leader }) => leader !== first.leader)) return null;
        return members[views.findIndex(({ memberId }) => memberId === first.leader)] ?? null;
      },
      SETTLE_LIMIT_MS,
      () => this.#group.assertAllRun(),
    );
  }

  revive(): Promise<void> {
    return this.#group.revive();
  }

  halt(): Promise<void> {
    return this.#group.halt();
  }

  stop(): Promise<void> {
    return this.#group.kill();
  }

  #urlOf(member: Member): string {
    return this.#urls.get(member.id) ?? '';
  }
}

async function statusOf(clientUrl: string): Promise<{ readonly memberId: string; readonly leader: string }> {
  const limit = AbortSignal.timeout(ANSWER_LIMIT_MS);
  const response = await fetch(`${clientUrl}/v3/maintenance/status`, { method: 'POST', body: '{}', signal: limit });
  const { header, leader = '0' } = (await response.json()) as { header: { member_id: string }; leader?: string };
  return { memberId: header.member_id, leader };
}
