import { MemoryLogStore } from '@latchkey/storage-memory';
import { expect, it, vi } from 'vitest';
import { ServiceCluster } from '../../support/service-cluster.js';

const SECONDS = 60;

it('keeps the work of three idle nodes within a budget per second', async () => {
  const { clock, network, all } = await new ServiceCluster({}, 'manual').start();
  await clock.advance(15_000);
  const lastIndexes = (): number[] => all.map(({ node }) => node.replica.status().lastLogIndex);
  const before = lastIndexes();
  const timers = vi.spyOn(clock, 'setTimer');
  const turns = vi.spyOn(clock, 'defer');
  const messages = vi.spyOn(network, 'loses');
  const storeWrites = vi.spyOn(MemoryLogStore.prototype, 'persist');
  await clock.advance(SECONDS * 1_000);
  expect(timers.mock.calls.length / SECONDS).toBeLessThan(35);
  expect(messages.mock.calls.length / SECONDS).toBeLessThan(42);
  // This network delivers each message in a deferred call too.
  expect((turns.mock.calls.length - messages.mock.calls.length) / SECONDS).toBeLessThan(53);
  expect(lastIndexes()).toEqual(before);
  // Fewer would delay the detection of a replaced store.
  expect(storeWrites.mock.calls.length / SECONDS).toBe(6);
});
