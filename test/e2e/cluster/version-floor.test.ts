import type { ClientRequest } from '@latchkey/contracts';
import { ANONYMOUS, type NodeOptions } from '@latchkey/node-service';
import { nodeId } from '@latchkey/raft';
import type { Behaviour } from '@latchkey/state-machine';
import { describe, expect, it } from 'vitest';
import { chances } from '../../support/chances.js';
import { ServiceCluster } from '../../support/service-cluster.js';

const IDS = ['n1', 'n2', 'n3'];
const SEEDS = Array.from({ length: 12 }, (_, at) => at + 1);
const STEP =
  'take a backup, stop all nodes, remove LATCHKEY_MAX_CLUSTER_VERSION, and start this release on the same stores';
const PUT: ClientRequest = { op: 'put', key: 'key', value: Buffer.from('value') };
const REQUESTS: readonly ClientRequest[] = [
  PUT,
  { op: 'get', key: 'key' },
  { op: 'get', key: 'key', consistency: 'serializable' },
  { op: 'watch', range: { key: 'key' }, fromRevision: 1 },
  { op: 'leaseGrant', ttlMs: 10_000 },
  { op: 'leaseKeepAlive', id: '0000000000000001' },
];

/** Stands for a node of 1.0 with `LATCHKEY_MAX_CLUSTER_VERSION`, which serves at that version. */
const heldAt = (version: Behaviour): Partial<NodeOptions> => ({
  minClusterVersion: version,
  maxClusterVersion: version,
});

const versionAt = (nodes: ServiceCluster, id: string): number => nodes.at(id).status.status().clusterVersion;

async function oldCluster(version: Behaviour = 6): Promise<ServiceCluster> {
  const nodes = await new ServiceCluster({}, 'manual').start(() => heldAt(version));
  expect(await nodes.codes('n1', ANONYMOUS, PUT)).toEqual(['ok']);
  return nodes;
}

async function expectRefusals(nodes: ServiceCluster, id: string, cause: string): Promise<void> {
  const message = `this release serves only from cluster version 9, but the cluster is at 6: ${cause}; ${STEP}`;
  const { node, status } = nodes.at(id);
  expect([node.isReady, status.whyNotReady()]).toEqual([false, message]);
  expect(status.status()).toMatchObject({ warnings: [{ code: 'CLUSTER_VERSION_TOO_LOW', message }] });
  expect(nodes.logged.filter((line) => line === message)).toHaveLength(1);
  const errors = await nodes.settle(Promise.all(REQUESTS.map((request) => nodes.send(id, ANONYMOUS, request).error)));
  const refusal = { code: 'UNAVAILABLE', message: `${message}; request not executed` };
  expect(errors).toMatchObject(REQUESTS.map(() => refusal));
}

describe('the first leader', () => {
  it.each([5, 6, 7, 8] as const)('raises stores of version %i without an absent member', async (version) => {
    const nodes = await oldCluster(version);
    await nodes.settle(nodes.at('n3').stop());
    for (const id of ['n1', 'n2']) await nodes.restart(id);
    await nodes.clock.advance(5_000);
    const client = await nodes.connect(['n2']);
    expect((await nodes.settle(client.kv.get('key')))?.text()).toBe('value');
    expect([versionAt(nodes, 'n1'), versionAt(nodes, 'n2')]).toEqual([9, 9]);
    expect(nodes.logged.join()).not.toContain(STEP);
  });

  it('raises a new cluster even if no announcement arrives', async () => {
    const nodes = new ServiceCluster({}, 'manual');
    nodes.network.loses = (_from, _to, { type }) => type === 'leaderResponse';
    await nodes.start();
    expect(await nodes.codes('n1', ANONYMOUS, PUT)).toEqual(['ok']);
    expect(versionAt(nodes, 'n1')).toBe(9);
  });

  it('leaves the version, and the lead, to a connected member that holds it back', async () => {
    const nodes = await oldCluster();
    await nodes.restart('n3');
    await nodes.clock.advance(3_000);
    const { replica } = nodes.at(nodes.at('n1').node.leaderId ?? '').node;
    expect(await nodes.settle(replica.transferLeadership(nodeId('n3')))).toBe('n3');
    await nodes.clock.advance(3_000);
    expect(nodes.at('n3').node.leaderId).toBe('n1');
    expect(await nodes.codes('n2', ANONYMOUS, PUT)).toEqual(['ok']);
    expect(IDS.map((id) => versionAt(nodes, id))).toEqual([6, 6, 6]);
  });
});

describe('a node below the floor names the cause and the step', () => {
  it('beside members that are held back, and serves once they are upgraded', async () => {
    const nodes = await oldCluster();
    await nodes.restart('n3');
    await nodes.clock.advance(3_000);
    await expectRefusals(nodes, 'n3', 'LATCHKEY_MAX_CLUSTER_VERSION holds it back on n1, n2');
    for (const id of ['n1', 'n2']) await nodes.restart(id);
    await nodes.clock.advance(5_000);
    expect(nodes.at('n3').status.status()).toMatchObject({ clusterVersion: 10, warnings: [] });
    expect(await nodes.codes('n3', ANONYMOUS, PUT)).toEqual(['ok']);
  });

  it('under an earlier leader that waits for an absent member', async () => {
    const nodes = await oldCluster();
    nodes.isolate('n2');
    await nodes.restart('n1', { minClusterVersion: 6 });
    await nodes.restart('n3', { minClusterVersion: 6 });
    await nodes.clock.advance(5_000);
    const leader = nodes.at('n1').node.leaderId;
    const follower = leader === 'n1' ? 'n3' : 'n1';
    await nodes.restart(follower);
    await nodes.clock.advance(8_000);
    await expectRefusals(nodes, follower, `the leader ${leader} waits for another member`);
  });

  it('if no peer talks to it', async () => {
    const nodes = await oldCluster();
    nodes.isolate('n3');
    await nodes.restart('n3');
    await nodes.clock.advance(12_000);
    await expectRefusals(
      nodes,
      'n3',
      'there is no leader to raise it, and nodes before 0.7 cannot connect to this one',
    );
  });
});

it('does not blame the version for a missing leader in a new or a current cluster', async () => {
  const nodes = await new ServiceCluster({}, 'manual').start();
  for (const id of IDS) nodes.isolate(id);
  await nodes.restart('n1');
  await nodes.wipe('n2');
  await nodes.clock.advance(12_000);
  expect([...nodes.logged, ...nodes.all.map(({ status }) => status.whyNotReady())].join()).not.toContain(STEP);
});

it.each(SEEDS)(
  'in any order of restarts, no new node answers below the floor, and no write is lost (seed %i)',
  async (seed) => {
    const below = chances(seed);
    const nodes = await oldCluster(([5, 6, 7, 8] as const)[below(4)]);
    const [upgraded, written] = [new Set<string>(), ['key']];
    while (upgraded.size < IDS.length) {
      const id = IDS[below(3)] ?? '';
      upgraded.add(id);
      await nodes.restart(id);
      await nodes.clock.advance(below(3_000));
      for (const at of IDS) {
        const key = `key/${written.length}`;
        const codes = await nodes.codes(
          at,
          ANONYMOUS,
          { ...PUT, key },
          { op: 'get', key, consistency: 'serializable' },
        );
        if (codes[0] === 'ok') written.push(key);
        expect(upgraded.has(at) && codes.includes('ok') && versionAt(nodes, at) < 9).toBe(false);
      }
    }
    await nodes.clock.advance(5_000);
    const client = await nodes.connect();
    expect(await nodes.settle(Promise.all(written.map((key) => client.kv.get(key))))).not.toContain(null);
    await nodes.clock.advance(1_000);
    expect(new Set(nodes.all.map(({ status }) => status.status().stateHash)).size).toBe(1);
  },
);
