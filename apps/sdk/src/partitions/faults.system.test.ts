import type { TestCluster } from '@latchkey/testing';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { CORES } from '../client-internals.js';
import type { Latchkey, PartitionGroup, PartitionHandler, PartitionOptions } from '../index.js';
import { statusOf } from '../test-support/group-status.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';
import { endAbruptly } from '../test-support/end-abruptly.js';

type Replica = { readonly client: Latchkey; readonly group: PartitionGroup };

let cluster: TestCluster;
let operator: Latchkey;
const logger = { warn: () => undefined, error: () => undefined };
const pass = (ms = 10) => cluster.advanceTime(ms);
const never = () => new Promise<never>(() => undefined);

beforeEach(async () => {
  cluster = await startVirtualCluster({ nodes: 1 });
  operator = await cluster.connect();
});

async function join(options: PartitionOptions, handler: PartitionHandler = () => undefined): Promise<Replica> {
  const client = await cluster.connect();
  const group = await client.partitions('g', { settleMs: 0, logger, ...options }).join(handler);
  await pass();
  return { client, group };
}

const status = async () => (await statusOf(operator)).partitions;

const DEATHS = {
  'lets its session expire': ({ client }: Replica) => cluster.expireSession(client).then(() => endAbruptly(client)),
  'closes its client': ({ client }: Replica) => client.close(),
  'leaves after an uncaught error': async ({ client, group }: Replica) => {
    process.emit('uncaughtExceptionMonitor', new Error('bad row'));
    await group.leave();
    await client.close();
  },
};

type Scenario = { count: number; replicas: number; bad: string[]; afterS: number; death: keyof typeof DEATHS };

/** Restarts each replica that dies, and returns the status once only the bad partitions have been held back for longer than a turn. */
async function supervise({ count, replicas, bad, afterS, death }: Scenario) {
  let [nowS, deaths, calmS] = [0, 0, 0];
  const doomed = new Map<number, number>();
  const start = (slot: number) =>
    join({ count, settleMs: 5_000 }, ({ name }) => {
      if (bad.includes(name) && !doomed.has(slot)) doomed.set(slot, nowS + afterS);
    });
  const slots: Replica[] = [];
  while (slots.length < replicas) slots.push(await start(slots.length));
  for (; calmS < 130 && nowS < 3_600; nowS += 1) {
    await pass(1_000);
    for (const [slot, replica] of slots.entries()) {
      if ((doomed.get(slot) ?? Infinity) > nowS) continue;
      await DEATHS[death](replica);
      doomed.delete(slot);
      deaths += 1;
      slots[slot] = await start(slot);
    }
    const owned = slots.flatMap(({ group }) => group.owned);
    calmS = doomed.size === 0 && owned.length === count - bad.length ? calmS + 1 : 0;
  }
  return { deaths, troubled: (await status()).filter(({ state }) => state !== 'running') };
}

describe('a partition that kills its owners', () => {
  it.each<[Scenario, number]>([
    [{ count: 8, replicas: 1, bad: ['5'], afterS: 0, death: 'lets its session expire' }, 7],
    [{ count: 12, replicas: 3, bad: ['7'], afterS: 0, death: 'closes its client' }, 7],
    [{ count: 6, replicas: 2, bad: ['0'], afterS: 0, death: 'leaves after an uncaught error' }, 7],
    [{ count: 12, replicas: 3, bad: ['9'], afterS: 70, death: 'lets its session expire' }, 10],
    [{ count: 4, replicas: 1, bad: ['2'], afterS: 20, death: 'closes its client' }, 10],
    [{ count: 200, replicas: 2, bad: ['77'], afterS: 0, death: 'closes its client' }, 10],
    [{ count: 8, replicas: 2, bad: ['1', '5'], afterS: 0, death: 'closes its client' }, 16],
  ])('is named and held back, while the others run: %j', async (scenario, maxDeaths) => {
    const { deaths, troubled } = await supervise(scenario);
    const error = expect.stringContaining('is the likely cause');
    expect(troubled).toMatchObject(scenario.bad.map((name) => ({ name, state: 'delayed', error })));
    expect(deaths).toBeLessThanOrEqual(maxDeaths);
  });

  it('starts at once when it is unlocked, and is forgiven after it has run for two minutes', async () => {
    for (let death = 0; death < 3; death += 1) await (await join({ count: 1 })).client.close();
    const { group } = await join({ count: 1 });
    expect(group.owned).toEqual([]);
    await operator.kv.delete({ prefix: 'locks/partitions/g/0/' });
    await pass();
    expect(group.owned).toEqual(['0']);
    await pass(120_000);
    expect((await operator.kv.range({ prefix: 'partitions/g/crashes/' })).entries).toEqual([]);
  });

  it('is not suspected after planned hand-overs', async () => {
    for (let deploy = 0; deploy < 4; deploy += 1) await (await join({ count: 1 })).group.leave();
    expect((await join({ count: 1 })).group.owned).toEqual(['0']);
  });
});

describe('a partition whose handler ignores its signal', () => {
  it.each([
    ['is unlocked', () => operator.kv.delete({ prefix: 'locks/partitions/g/0/' })],
    ['loses its session', ({ client }: Replica) => cluster.expireSession(client)],
  ])('runs on another member once it %s', async (_, fault) => {
    const a = await join({ names: ['0'] }, never);
    const b = await join({ names: ['0'] });
    await fault(a);
    await pass(11_000);
    expect(b.group.owned).toEqual(['0']);
    const owner = CORES.get(b.client)?.session?.id;
    expect(await status()).toMatchObject([{ state: 'running', owner, error: expect.stringContaining('not returned') }]);
  });
});

describe('a coordinator whose names() fails', () => {
  const fails = () => Promise.reject(new Error('no database'));

  it.each([
    ['throws', fails],
    ['hangs', never],
  ])('gives way to another member if it %s from the start', async (_, names) => {
    const [a, b] = [await join({ names }), await join({ names: () => ['x', 'y'] })];
    await pass(31_000);
    expect([a.group.owned.length, b.group.owned.length]).toEqual([1, 1]);
  });

  it('leaves a refresh to the next member', async () => {
    const names = vi.fn<() => string[] | Promise<never>>(() => ['x']);
    const [a, b] = [await join({ names }), await join({ names: () => ['x', 'y'] })];
    names.mockImplementation(fails);
    await a.group.refresh();
    await pass();
    expect([a.group.owned, b.group.owned]).toEqual([['x'], ['y']]);
  });

  it('takes slow turns with members that fail too, until one recovers', async () => {
    const [first, second] = [vi.fn<() => Promise<string[]>>(fails), vi.fn<() => Promise<string[]>>(fails)];
    const [a, b] = [await join({ names: first }), await join({ names: second })];
    await pass(60_000);
    expect(first.mock.calls.length + second.mock.calls.length).toBeLessThanOrEqual(16);
    await expect(a.group.refresh()).rejects.toThrow('no database');
    second.mockResolvedValue(['x']);
    await pass(21_000);
    expect([...a.group.owned, ...b.group.owned]).toEqual(['x']);
  });
});

// A large change of the assignment takes several writes, so a name can be assigned twice.
it('blames no partition that a dead member shared with a living one, whose owner would never clear it', async () => {
  await join({ count: 2 });
  await operator.kv.put('partitions/g/assigned/0000000000000abc', '["0"]');
  await pass();
  const keysIn = async (folder: string) => (await operator.kv.range({ prefix: `partitions/g/${folder}/` })).entries;
  expect([await keysIn('assigned'), await keysIn('crashes')]).toMatchObject([{ length: 1 }, []]);
});
