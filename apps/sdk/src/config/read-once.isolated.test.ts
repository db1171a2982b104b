import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { Latchkey } from '../latchkey.js';
import { ClientWorld, track } from '../test-support/client-world.js';
import type { LiveOptions } from './live/live-options.js';

const warn = vi.spyOn(process, 'emitWarning');
const warnings = (): string[] => warn.mock.calls.map(([text]) => String(text));

beforeEach(() => void warn.mockReset().mockReturnValue());

/** The test's clock must stand still meanwhile, or a slow disk would count as the SDK's wait. */
const isUsingDisk = (): boolean => process.getActiveResourcesInfo().some((name) => /^FSReq|CloseReq$/.test(name));

/** A file that holds `max: 1`, and a cluster that holds `max: 2`. */
async function afterChange(requestTimeoutMs = 5_000) {
  const world = new ClientWorld({ requestTimeoutMs });
  const lastKnownGoodFile = join(scratchDirectory(), 'limits.json');
  const read = async (options: LiveOptions<object> = {}): Promise<unknown> => {
    const core = world.makeCore(undefined, { waitForCluster: false });
    await core.open();
    const reading = new Latchkey(core).config('a').live('', { lastKnownGoodFile, report: false, ...options });
    const outcome = track(reading);
    while (outcome.state === 'pending') await Promise.all([isUsingDisk() || world.clock.advance(50), setImmediate()]);
    const live = await reading;
    live.close();
    return live.value;
  };
  const config = (await world.connect()).client.config('a');
  await world.finish(config.set('max', 1));
  await read();
  await world.finish(config.set('max', 2));
  return { world, read };
}

describe('a reader that reads once, and has a last-known-good file', () => {
  const faults = {
    silent: { state: 'silent' },
    down: { state: 'down' },
    'cut off from its leader': { isCutOff: true, isBehind: true },
    'unable to respond': { losesAnswers: true },
  } as const;

  describe.each(Object.entries(faults))('with nodes that are %s', (_name, fault) => {
    it.each([300, 5_000, 60_000])('gets the present values from the last one (time-out %i ms)', async (timeoutMs) => {
      const { world, read } = await afterChange(timeoutMs);
      for (const endpoint of world.endpoints.slice(0, -1)) Object.assign(world.cluster.node(endpoint), fault);
      expect(await read()).toEqual({ max: 2 });
      expect(warnings()).toEqual([]);
    });

    it('uses the file if all are, and says so', async () => {
      const { world, read } = await afterChange(60_000);
      const startMs = world.clock.nowMs();
      for (const endpoint of world.endpoints) Object.assign(world.cluster.node(endpoint), fault);
      expect(await read()).toEqual({ max: 1 });
      // A long `requestTimeoutMs` must not hold up the start.
      expect(world.clock.nowMs() - startMs).toBeLessThan(30_000);
      expect(warnings()).toEqual([
        expect.stringMatching(/^a\/ starts with old values, saved \d+ s ago in .*limits\.json: .*http:\/\/n3/),
      ]);
    });
  });

  it('says why it passes over an invalid stored value', async () => {
    const { read } = await afterChange();
    const validate = (value: unknown) =>
      Object(value).max === 1 ? { value: Object(value) } : { issues: [{ message: 'too high' }] };
    expect(await read({ validate: { '~standard': { validate } } })).toEqual({ max: 1 });
    expect(warnings()[0]).toMatch(/starts with old values.*too high/);
  });
});
