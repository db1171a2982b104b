import { errorBody, type ErrorBody, type WatchRequest } from '@latchkey/contracts';
import { key, singleKey } from '@latchkey/state-machine';
import { describe, expect, it, vi } from 'vitest';
import { NO_LEADER } from '../leases/lessor/test-support/local-log.js';
import { Client, SteppedHub } from './test-support/stepped-hub.js';
import { needsOfWatch, WatchOpener } from './watch-opener.js';

const DENIED = errorBody('PERMISSION_DENIED', 'denied');
const FULL = errorBody('OVERLOADED', 'too many watches');
const CALLER = { credential: 't:app' };
const range = { key: 'a' };

/** A node that lags by one write at each read barrier. */
function setUp(hasQuotas = true) {
  const world = new SteppedHub();
  const readBarrier = vi.fn(async (): Promise<never> => Promise.resolve().then(() => world.write() as never));
  const access = {
    admit: vi.fn((): Promise<ErrorBody | null> | null => null),
    requestDenial: vi.fn((): ErrorBody | null => null),
  };
  const uncount = vi.fn<() => void>();
  const quotas = { watchRefusal: vi.fn((): ErrorBody | null => null), countWatch: () => uncount };
  const opener = new WatchOpener(world.hub, () => ({ readBarrier }), world.log.machine, {
    access,
    ...(hasQuotas && { quotas }),
  });
  const open = async (more: Partial<WatchRequest> = {}, meanwhile?: () => unknown): Promise<Client | string> => {
    const prepared = await opener.prepare({ range, ...more }, CALLER);
    if ('error' in prepared) return prepared.error.code;
    meanwhile?.();
    const client = new Client();
    return Object.assign(client, { watch: prepared.open(1, client) });
  };
  return { world, opener, open, readBarrier, access, quotas, uncount };
}

describe('opening a watch', () => {
  it('needs the permission to read its range', () => {
    expect(needsOfWatch({ range })).toEqual([{ permission: 'read', range: singleKey(key('a')) }]);
  });

  it.each([true, false])('from now on leaves out what was acknowledged before, with quotas %s', async (hasQuotas) => {
    const { world, open, readBarrier } = setUp(hasQuotas);
    const clients = [await open(), await open({ fromRevision: 2, previous: true })];
    world.write();
    await world.settle();
    expect(clients).toMatchObject([
      { seen: [3], watch: { withPrevious: false } },
      { seen: [2, 3], watch: { withPrevious: true } },
    ]);
    expect(readBarrier).toHaveBeenCalledOnce();
  });

  it('is refused without a leader, a grant or room', async () => {
    const { open, readBarrier, access, quotas } = setUp();
    readBarrier.mockRejectedValueOnce(NO_LEADER).mockRejectedValueOnce('a bug');
    expect(await open()).toBe('UNAVAILABLE');
    await expect(open()).rejects.toBe('a bug');
    access.admit.mockResolvedValueOnce(DENIED);
    expect([await open({ fromRevision: 1 }), access.admit.mock.lastCall]).toEqual([
      'PERMISSION_DENIED',
      [CALLER, { op: 'watch', range }, needsOfWatch],
    ]);
    quotas.watchRefusal.mockReturnValueOnce(FULL);
    expect(await open()).toBe('OVERLOADED');
  });

  it('is refused if the read barrier brings a revocation', async () => {
    const { open, readBarrier, access } = setUp();
    readBarrier.mockImplementation(async () =>
      Promise.resolve().then(() => access.requestDenial.mockReturnValue(DENIED) as never),
    );
    expect(await open()).toBe('PERMISSION_DENIED');
  });

  it('ends at once if the grant or the room has gone since it was prepared', async () => {
    const { open, access, quotas, uncount } = setUp();
    const clients = [
      await open({}, () => quotas.watchRefusal.mockReturnValueOnce(FULL)),
      await open({}, () => access.requestDenial.mockReturnValue(DENIED)),
    ];
    expect([...clients, uncount.mock.calls.length]).toMatchObject([
      { seen: ['OVERLOADED'] },
      { seen: ['PERMISSION_DENIED'] },
      2,
    ]);
  });

  it('is undone by a close', async () => {
    const { world, opener, open } = setUp();
    opener.close(((await open()) as Client).watch);
    expect(world.hub.size).toBe(0);
  });
});

it("resumes only what belongs to this cluster's history, and asks the leader before it says no", async () => {
  const { world, opener, readBarrier } = setUp();
  const historyId = world.log.machine.historyId as string;
  const results: unknown[] = [];
  for (const [revision, id] of [
    [1, undefined],
    [1, historyId],
    [2, historyId],
    [9, historyId],
    [1, 'another'],
  ] as const)
    results.push([await opener.continues({ revision, historyId: id }), readBarrier.mock.calls.length]);
  expect(results).toEqual([
    [true, 0],
    [true, 0],
    [true, 1],
    [false, 2],
    [false, 3],
  ]);
  readBarrier.mockRejectedValue(NO_LEADER);
  await expect(opener.continues({ revision: 9, historyId })).rejects.toMatchObject({ body: { code: 'UNAVAILABLE' } });
});
