import { expect, it, vi } from 'vitest';
import { CORES } from '../client-internals.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';
import { followRange, Wakeup } from './follow-range.js';

it('leaves the wakeup to its successor if its first read returns after its signal has aborted', async () => {
  const cluster = await startVirtualCluster();
  const core = CORES.get(await cluster.connect()) ?? expect.unreachable();
  const shared = { range: { key: 'k' }, wakeup: new Wakeup() };
  const [present, ended] = [new AbortController(), new AbortController()];
  const step = vi.fn<() => void>();
  const following = [present, ended].map(({ signal }) => followRange(core, { ...shared, signal }, step));
  ended.abort();
  await cluster.advanceTime(10);
  shared.wakeup.trigger();
  await cluster.advanceTime(10);
  present.abort();
  await Promise.all(following);
  expect(step).toHaveBeenCalledTimes(2);
});
