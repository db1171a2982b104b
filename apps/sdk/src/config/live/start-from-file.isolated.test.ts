import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { scratchDirectory } from '../../../../../test/support/scratch.js';
import { ClientWorld, track } from '../../test-support/client-world.js';
import type { LiveOptions } from './live-options.js';

const REQUEST_TIMEOUT_MS = 1_200;

vi.spyOn(process, 'emitWarning').mockReturnValue();

/** A connected client whose file holds `max: 1`, while the cluster holds `max: 2`. */
async function afterChange(requestTimeoutMs = REQUEST_TIMEOUT_MS) {
  const world = new ClientWorld({ requestTimeoutMs });
  const lastKnownGoodFile = join(scratchDirectory(), 'limits.json');
  const config = (await world.connect()).client.config('a');
  const events: unknown[] = [];
  const open = async (options: LiveOptions<object> = {}) => {
    const opening = config.live('', { lastKnownGoodFile, ...options }).then((live) => {
      live.on('change', ({ value }) => events.push(value));
      live.on('error', () => events.push('error'));
      return live;
    });
    const outcome = track(opening);
    while (outcome.state === 'pending') await Promise.all([world.clock.advance(10), setImmediate()]);
    return opening;
  };
  await world.finish(config.set('max', 1));
  (await open()).close();
  await world.finish(config.set('max', 2));
  return { world, config, open, events };
}

it('reports a hung node one time-out after the start from the file', async () => {
  const { world, open, events } = await afterChange();
  world.blackhole();
  await open();
  await world.clock.advance(REQUEST_TIMEOUT_MS - 100);
  expect(events).toEqual([]);
  await world.clock.advance(200);
  expect(events).toEqual(['error']);
});

it.each([0, 5_000])(
  'reports the stored settings, and no error, if the cluster returns %i ms into a slow `apply`',
  async (awayMs) => {
    const { world, open, events } = await afterChange();
    const apply = async (value: object): Promise<void> => {
      if (Object(value).max !== 1) return;
      world.clock.setTimer(awayMs, () => world.heal());
      await new Promise<void>((resolve) => world.clock.setTimer(10_000, resolve));
    };
    world.blackhole();
    await open({ apply });
    await world.clock.advance(5_000);
    expect(events).toEqual([{ max: 2 }]);
  },
);

it('does not report a value that was replaced during a slow `apply`', async () => {
  const { world, config, open, events } = await afterChange(10_000);
  const apply = async (value: object): Promise<void> => {
    if (Object(value).max !== 1) return;
    world.heal();
    world.clock.setTimer(5_000, () => void config.set('max', 3));
    await new Promise<void>((resolve) => world.clock.setTimer(10_000, resolve));
  };
  world.blackhole();
  await open({ apply });
  await world.clock.advance(5_000);
  expect(events).toEqual([{ max: 3 }]);
});

it("reports a hung node as early behind the application's large write", async () => {
  const { world, config, open, events } = await afterChange();
  world.blackhole();
  await open();
  await world.clock.advance(REQUEST_TIMEOUT_MS - 100);
  track(config.set('large', 'x'.repeat(100_000)));
  await world.clock.advance(200);
  expect(events).toEqual(['error']);
});
