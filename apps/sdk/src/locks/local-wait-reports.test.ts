import { expect, it } from 'vitest';
import { track } from '../test-support/client-world.js';
import { LOCK, twoClients } from '../test-support/two-clients.js';

it.each([
  [100, 0],
  [15_000, 1],
])("a caller that gives up behind its client's hold of %i ms sends %i reports", async (ageMs, count) => {
  const { world, a } = await twoClients();
  await world.finish(a.lock(LOCK).acquire());
  await world.clock.advance(ageMs);
  const duplicate = track(a.lock(LOCK).acquire({ waitMs: 20 }));
  await world.clock.advance(100);
  expect(duplicate.value).toMatchObject({ code: 'LOCK_WAIT_TIMEOUT' });
  expect(world.cluster.arrivals('lockInspect')).toHaveLength(count);
});
