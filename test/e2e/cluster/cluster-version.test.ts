import { nodeId } from '@latchkey/raft';
import { CURRENT_BEHAVIOUR, encodeCommandBatch, StateMachine, versionOfBatch } from '@latchkey/state-machine';
import { describe, expect, it } from 'vitest';
import { ServiceCluster } from '../../support/service-cluster.js';

/** The tests lower the floor, to have a version above it that real commands need. */
const FLOOR = { minClusterVersion: 8 } as const;
const HELD = { maxClusterVersion: 8 };
const NEWEST = [CURRENT_BEHAVIOUR, CURRENT_BEHAVIOUR, CURRENT_BEHAVIOUR];

const versions = (nodes: ServiceCluster): number[] => nodes.all.map(({ status }) => status.status().clusterVersion);
const useFeature = (nodes: ServiceCluster): Promise<void> =>
  nodes.settle(nodes.at('n1').node.clusterVersion.require('a timed lock', 9));

const heldBackByN3 = (): Promise<ServiceCluster> =>
  new ServiceCluster({ ...FLOOR, quotaBytes: 7_000 }, 'manual').start((id) => (id === 'n3' ? HELD : {}));

describe('a cluster version above the floor', () => {
  it('is raised in a new cluster before a request is refused, even if announcements are lost', async () => {
    const nodes = new ServiceCluster(FLOOR, 'manual');
    nodes.network.loses = (_from, _to, { type }) => type === 'leaderResponse';
    await nodes.start();
    await nodes.clock.advance(1_500);
    expect(versions(nodes)).toEqual([8, 8, 8]);
    nodes.network.loses = () => false;
    await useFeature(nodes);
    await nodes.clock.advance(200);
    expect(versions(nodes)).toEqual(NEWEST);
  });

  it('waits for a member that holds it back, and the refusal names that member', async () => {
    const nodes = await heldBackByN3();
    await expect(useFeature(nodes)).rejects.toMatchObject({
      message:
        'a timed lock needs cluster version 9, but the cluster is at 8: n3 is held back by LATCHKEY_MAX_CLUSTER_VERSION',
      body: { code: 'UPGRADE_REQUIRED', details: { laggingMembers: ['n3'] } },
    });
    expect(nodes.at('n1').node.state.reader.quotaBytes).toBe(7_000);
    await nodes.restart('n3');
    await nodes.clock.advance(3_000);
    expect(versions(nodes)).toEqual(NEWEST);
  });

  it('gates a command that needs it, and no other', async () => {
    const nodes = await heldBackByN3();
    const client = await nodes.connect();
    const timed = client.timedLock('cart', { ttlMs: 60_000 });
    const calls = Promise.allSettled([timed.acquire(), client.kv.put('key', 'value')]);
    expect(await nodes.settle(calls)).toMatchObject([
      { reason: { code: 'UPGRADE_REQUIRED' } },
      { status: 'fulfilled' },
    ]);
  });

  it('waits for a member that is away, which may return as an older build, until it is removed', async () => {
    const nodes = await heldBackByN3();
    await nodes.settle(nodes.at('n2').stop());
    await nodes.restart('n3');
    await nodes.clock.advance(5_000);
    await expect(useFeature(nodes)).rejects.toThrow('at 8: n2 is not connected');
    await nodes.settle(nodes.at('n1').administration.removeMember(nodeId('n2')));
    await useFeature(nodes);
  });

  it('is required of a store by the entry that raises it', () => {
    const commands = [{ type: 'clusterUpdate', version: 6, quotaBytes: 0 } as const];
    expect(versionOfBatch(encodeCommandBatch({ origin: { type: 'none' }, commands }, 5))).toBe(6);
  });

  it('never goes down', async () => {
    const nodes = await new ServiceCluster(FLOOR, 'manual').start();
    await useFeature(nodes);
    await nodes.start(() => HELD);
    expect(versions(nodes)).toEqual(NEWEST);
  });

  it('stops a build that does not support it', () => {
    const commands = [{ type: 'clusterUpdate', version: CURRENT_BEHAVIOUR + 1, quotaBytes: 0 } as const];
    const entry = { index: 1, term: 1, proposedAtMs: 0 };
    expect(() => new StateMachine().applyBatch({ origin: { type: 'none' }, commands }, entry)).toThrow(
      'upgrade Latchkey',
    );
  });
});
