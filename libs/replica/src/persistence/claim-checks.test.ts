import { MemoryLogStore } from '@latchkey/storage-memory';
import { describe, expect, it, vi } from 'vitest';
import { CLAIM_CHECK_INTERVAL_MS } from '../limits.js';
import { LogStoreError } from '../ports/log-store.js';
import { ReplicaCluster } from '../test-support/replica-cluster.js';
import { noop, persistEffect, startedReplica } from '../test-support/scripted-replica.js';
import { EMPTY_BATCH } from './claim-checks.js';

async function soleVoter(confirmClaim?: () => Promise<void>) {
  const cluster = new ReplicaCluster(1);
  await cluster.start();
  const node = await cluster.agreedLeader();
  Object.assign(node.store, { confirmClaim });
  return { cluster, node };
}

describe.each(['readBarrier', 'confirmLeadership'] as const)('%s at a sole voter, FAILURE-MODES 33', (call) => {
  it('fails after another process has claimed a store that lacks confirmClaim', async () => {
    const { cluster, node } = await soleVoter();
    await cluster.outcome<unknown>(node.replica[call]());
    await new MemoryLogStore(node.disk).load();
    expect(await cluster.failure(node.replica[call]())).toMatchObject({ retry: 'safe' });
    expect(node.failure).toMatchObject({ code: 'fenced' });
  });

  it.each([
    ['fenced', 'failed'],
    ['unavailable', 'running'],
  ] as const)('fails if confirmClaim throws %s, after which the node is %s', async (code, phase) => {
    const { cluster, node } = await soleVoter(() => Promise.reject(new LogStoreError(code, code)));
    expect(await cluster.failure(node.replica[call]())).toMatchObject({ retry: 'safe' });
    await cluster.clock.advance(CLAIM_CHECK_INTERVAL_MS);
    expect(node.replica.status().phase).toBe(phase);
  });

  it('times out while the store is silent, and asks it only once', async () => {
    const confirmClaim = vi.fn(() => new Promise<void>(() => undefined));
    const { cluster, node } = await soleVoter(confirmClaim);
    expect(await cluster.failure(node.replica[call]())).toMatchObject({ code: 'NO_LEADER' });
    expect(await cluster.failure(node.replica[call]())).toMatchObject({ code: 'NO_LEADER' });
    expect(confirmClaim).toHaveBeenCalledOnce();
  });

  it.each(['confirmClaim', 'overlapping confirmClaim', 'persist'])(
    'does not rely on a call of %s that began before it',
    async (kind) => {
      const { cluster, node } = await soleVoter();
      const method = kind === 'persist' ? kind : 'confirmClaim';
      const persist = node.store.persist.bind(node.store);
      const held: (() => void)[] = [];
      const delayed = async (batch = EMPTY_BATCH): Promise<void> => {
        await persist(batch);
        await new Promise<void>((resolve) => held.push(resolve));
      };
      Object.assign(node.store, { [method]: delayed, overlapsConfirmations: kind.startsWith('overlapping') });
      const earlier = node.replica[call]();
      await cluster.clock.until(() => held.length > 0);
      await new MemoryLogStore(node.disk).load();
      Object.assign(node.store, { [method]: async () => new Promise<void>(() => undefined) });
      const later = node.replica[call]();
      await cluster.clock.advance(1);
      held[0]?.();
      await cluster.outcome<unknown>(earlier);
      expect(await cluster.failure(later)).toMatchObject({ retry: 'safe' });
    },
  );

  it('does not wait for a write if the store has confirmClaim', async () => {
    const { cluster, node } = await soleVoter(async () => undefined);
    node.store.stall();
    const written = node.propose('a');
    await cluster.outcome<unknown>(node.replica[call]());
    expect(node.machine.texts).toEqual([]);
    node.store.release();
    await cluster.outcome(written);
  });
});

describe('the check of an idle node', () => {
  it.each([
    [false, 10],
    [true, 5],
  ])('with halvesIdleChecks %s writes %i times in ten intervals', async (halvesIdleChecks, count) => {
    const node = await startedReplica({ halvesIdleChecks });
    await node.clock.advance(10 * CLAIM_CHECK_INTERVAL_MS);
    expect(node.store.writtenBatches).toHaveLength(count);
  });

  it('is followed at once by a write that arrived during it', async () => {
    const node = await startedReplica();
    node.store.stall();
    await node.clock.advance(CLAIM_CHECK_INTERVAL_MS);
    await node.effects(persistEffect(1, noop(1)));
    node.store.release();
    await node.clock.settle();
    expect(node.store.writtenBatches.map(({ entries }) => entries.length)).toEqual([0, 1]);
  });
});
