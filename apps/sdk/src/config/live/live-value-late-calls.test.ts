import { expect, it } from 'vitest';
import { LiveWorld, stateOf } from '../../test-support/live-world.js';
import { DEFAULT_HOOK_TIMEOUT_MS } from './hooks.js';

it('counts settings as rejected if they cannot be applied again after a hung call has ended', async () => {
  const [world, hung] = [new LiveWorld(), Promise.withResolvers<void>()];
  world.apply.mockReturnValueOnce(hung.promise);
  for (const state of [stateOf(2, 'b'), stateOf(3, 'c')]) {
    void world.value.offerStored(state, true);
    await world.seen();
  }
  await world.seen(DEFAULT_HOOK_TIMEOUT_MS + 1_000);
  expect(world.standing).toEqual([3, 3, null]);
  world.broken.add('c');
  hung.resolve();
  await world.seen(0);
  expect(world.standing).toMatchObject({ 2: expect.stringContaining('could not be applied again') });
});
