import { readJobs } from '@latchkey/job-status';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { CORES } from '../client-internals.js';
import { OutcomeUnknownError } from '../errors/latchkey-error.js';
import type { Latchkey } from '../index.js';
import { rangeReaderOf } from '../jobs/sdk-control-store.js';
import { CronFleet } from '../test-support/cron-fleet.js';
import { statusOf } from '../test-support/group-status.js';

let fleet: CronFleet;
beforeEach(async () => {
  fleet = await CronFleet.start({ nodes: 1 });
});

const coreOf = (client: Latchkey) => CORES.get(client) ?? expect.fail('not a client');

describe('a start that has timed out', () => {
  /** The start and the release stay in flight, as behind a slow leader, while reads are served. */
  async function delayStart() {
    const { requests } = coreOf((await fleet.add({})).client);
    const call = requests.call.bind(requests);
    const sent = { start: (): unknown => expect.fail('no start'), release: (): void => undefined };
    const released = new Promise<void>((resolve) => (sent.release = resolve));
    const spy = vi.spyOn(requests, 'call').mockImplementation(async (request, options) => {
      if (request.op === 'release') await released;
      if (request.op !== 'txn' || !JSON.stringify(request).includes('"op":"put","key":"cron/billing"'))
        return call(request, options);
      sent.start = () => call(request, options);
      throw new OutcomeUnknownError('its deadline passed after it was sent');
    });
    await fleet.goTo('01T03:00');
    return { sent, spy };
  }

  it('shows as interrupted if it is stored late', async () => {
    const { sent } = await delayStart();
    await sent.start();
    sent.release();
    await fleet.pass();
    expect([fleet.calls, await fleet.history()]).toEqual([[], ['01T03:00 interrupted']]);
  });

  it('is looked for no longer than it can be stored', async () => {
    const { sent, spy } = await delayStart();
    spy.mockRestore();
    sent.release();
    await fleet.pass();
    await fleet.finish();
    const calls = vi.spyOn(coreOf(fleet.last.client).requests, 'call');
    await fleet.pass();
    expect([await fleet.history(), calls.mock.calls]).toEqual([['01T03:00 succeeded'], []]);
  });
});

describe('a compaction between two requests of one read', () => {
  /** Compacts before each of the client's next `count` reads of a past revision. */
  function overtake(client: Latchkey, count: number): { left: number } {
    const { requests } = coreOf(client);
    const call = requests.call.bind(requests);
    const compactions = { left: count };
    vi.spyOn(requests, 'call').mockImplementation(async (request, options) => {
      if (request.op === 'range' && 'revision' in request && compactions.left > 0) {
        compactions.left -= 1;
        await fleet.operator.kv.compact((await fleet.operator.kv.put('other', 'value')).revision);
      }
      return call(request, options);
    });
    return compactions;
  }
  const listing = (client: Latchkey) => {
    const source = { read: rangeReaderOf(coreOf(client)), inspectLock: async () => ({ holders: [] }) };
    return readJobs(source, ['cron/', 'latchkey-jobs/'], { nowMs: Date.now() });
  };

  it.each<[string, () => Promise<unknown>]>([
    ['status()', () => fleet.controls.status()],
    ['history()', () => fleet.controls.history()],
    ['a control', () => fleet.controls.pause()],
    ['the list of jobs', () => listing(fleet.operator)],
    ["a group's status", () => fleet.operator.kv.put('partitions/g/count', '1').then(() => statusOf(fleet.operator))],
  ])('does not fail %s', async (_, read) => {
    await fleet.add();
    const compactions = overtake(fleet.operator, 2);
    await read();
    expect(compactions.left).toBe(0);
  });

  it('does not fail the start of a replica', async () => {
    const client = await fleet.cluster.connect();
    const [compactions, log] = [overtake(client, 2), vi.fn()];
    await client.cron('billing', '@daily', () => undefined, { logger: { warn: log, error: log } });
    expect([compactions.left, log.mock.calls]).toEqual([0, []]);
  });

  it('is reported if it happens every time', async () => {
    await fleet.add();
    overtake(fleet.operator, Infinity);
    await expect(fleet.controls.status()).rejects.toMatchObject({ code: 'COMPACTED' });
  });
});
