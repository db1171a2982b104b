import type { TestCluster } from '@latchkey/testing';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { CORES } from '../client-internals.js';
import type { ConnectOptions, PartitionContext, PartitionHandler, PartitionOptions } from '../index.js';
import { whenAborted } from '../waiting/races.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';

let cluster: TestCluster;
let logged: string[];
const logger = { warn: (line: string) => logged.push(line), error: (line: string) => logged.push(line) };
const pass = (ms = 10) => cluster.advanceTime(ms);

beforeEach(async () => {
  cluster = await startVirtualCluster();
  logged = [];
});

async function join(options: PartitionOptions, handler?: PartitionHandler, connection?: Partial<ConnectOptions>) {
  const client = await cluster.connect(connection);
  const calls: PartitionContext[] = [];
  const group = await client.partitions('g', { settleMs: 0, logger, ...options }).join((partition) => {
    calls.push(partition);
    return handler?.(partition);
  });
  await pass();
  const record = async () => (await client.kv.get(`partitions/g/members/${CORES.get(client)?.session?.id}`))?.json();
  return { client, group, calls, record };
}
const shares = (...members: Awaited<ReturnType<typeof join>>[]) => members.map(({ group }) => group.owned.length);

describe('the members of a group', () => {
  it('gather, take a newcomer in once it has settled, and write nothing while idle', async () => {
    const options = { count: 12, settleMs: undefined };
    const [a, b] = [await join(options), await join(options)];
    await pass(3_000);
    const c = await join(options);
    await pass(29_000);
    expect(shares(a, b, c)).toEqual([6, 6, 0]);
    await pass(1_000);
    expect(shares(a, b, c)).toEqual([4, 4, 4]);
    expect([a, b, c].flatMap(({ calls }) => calls)).toHaveLength(16);
    const { revision } = await a.client.kv.range({ key: 'x' });
    await pass(60_000);
    expect(await a.client.kv.range({ key: 'x' })).toMatchObject({ revision });
    expect(logged).toEqual([]);
  });

  it('hand over with the checkpoint that was saved while draining, and leave no key behind', async () => {
    const a = await join({ names: ['x/y'], owner: 'a' }, ({ signal, save }) => {
      signal.addEventListener('abort', () => void Promise.all([save(1), save(2)]));
    });
    const b = await join({ names: ['x/y'], owner: 'b', settleMs: 30_000 });
    expect(await b.group.ownerOf('x/y')).toEqual({ owner: 'a', fencingToken: a.group.assertOwns('x/y').fencingToken });
    await a.group.leave();
    await pass();
    expect(b.calls).toMatchObject([{ name: 'x/y', checkpoint: 2 }]);
    expect(() => a.group.assertOwns('x/y')).toThrow('does not run on this replica');
    await expect(a.calls[0]?.save(3)).rejects.toThrow('no longer held');
    await b.group.leave();
    await pass();
    const { entries } = await a.client.kv.range({ prefix: 'partitions/g/' });
    expect(entries.map(({ key }) => key.slice(13))).toEqual(['count', 'names', 'refreshed', 'state/x%2Fy']);
    expect([(await a.client.listLocks()).locks, await a.group.ownerOf('x/y')]).toEqual([[], null]);
  });

  it('take over from a coordinator that is cut off, which then joins again', async () => {
    const [a, b] = [await join({ count: 4 }), await join({ count: 4 })];
    await cluster.partition(a.client);
    await pass(10_500);
    expect(shares(a, b)).toEqual([0, 4]);
    await cluster.heal();
    await pass(5_000);
    expect(shares(a, b)).toEqual([2, 2]);
  });

  it('recover when their keys are deleted and their locks are forced', async () => {
    const [a, b] = [await join({ count: 4 }), await join({ count: 4 })];
    for (const prefix of ['partitions/', 'locks/']) {
      await a.client.kv.delete({ prefix });
      await pass(2_000);
      expect(shares(a, b)).toEqual([2, 2]);
    }
  });

  it('say when max leaves partitions unassigned', async () => {
    expect(shares(await join({ count: 4, max: 3 }))).toEqual([3]);
    expect(logged.join()).toContain('1 of the 4 partitions of g run nowhere');
  });

  it.each([
    [undefined, 60_000],
    [5_000, 5_000],
    [Infinity, Infinity],
  ])('turn a maxStallMs of %s into %s', async (given, maxStallMs) => {
    const { client } = await join({ count: 1 }, undefined, { maxStallMs: given });
    const setStallPolicy = vi.fn<() => void>();
    Object.assign(CORES.get(client)?.platform.heartbeat ?? {}, { setStallPolicy });
    await cluster.expireSession(client);
    expect(setStallPolicy).toHaveBeenLastCalledWith(expect.objectContaining({ maxStallMs }));
  });

  it('work under a narrow token, and report once when its grants are withdrawn', async () => {
    cluster = await startVirtualCluster({ nodes: 1, auth: true });
    const grants = [
      { permission: 'lock', resource: 'lock', name: 'partitions/g' },
      { permission: 'read', resource: 'key', name: 'partitions/g/' },
      { permission: 'write', resource: 'key', name: 'partitions/g/' },
    ] as const;
    const token = await cluster.createToken({ grants: grants.slice(1) });
    await expect(join({ count: 3 }, undefined, { token })).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
    await cluster.createToken({ grants });
    const a = await join({ count: 3 }, ({ save }) => save(1), { token });
    await cluster.createToken({ grants: [] });
    await pass(10_000);
    await cluster.createToken({ grants });
    await pass(5_000);
    expect(shares(a)).toEqual([3]);
    expect(logged).toEqual([
      expect.stringContaining('is not working: PermissionDenied'),
      'partition group g is working again',
    ]);
  });
});

describe('a handler', () => {
  it('that throws is retried with its last checkpoint, backing off to a minute, and with new tokens after three failures', async () => {
    const a = await join({ count: 1 }, async ({ checkpoint = 0, save }) => {
      await save(Number(checkpoint) + 1);
      if (Number(checkpoint) < 8) throw new Error('no database');
    });
    await expect(a.calls[0]?.save(0)).rejects.toThrow('has ended');
    await pass(100_000);
    expect(await a.record()).toMatchObject({ failing: ['0'], errors: [{ message: 'Error: no database' }] });
    await expect(a.calls[0]?.save(0)).rejects.toThrow('no longer held');
    await pass(90_000);
    expect(logged.map((line) => Number(/in (\d+) s/.exec(line)?.[1]))).toEqual([1, 2, 4, 8, 16, 32, 60, 60]);
    const tokens = a.calls.map(({ fencingToken }) => fencingToken);
    expect(tokens.map((token) => tokens.indexOf(token))).toEqual([0, 0, 0, 3, 4, 5, 6, 7, 8]);
    expect(a.calls.filter(({ signal }) => !signal.aborted)).toMatchObject([{ checkpoint: 8 }]);
    expect(await a.record()).toMatchObject({ failing: [] });
  });

  it('that ignores its signal keeps the lock and is stuck, and its successor stops waiting with its session', async () => {
    const finish = new AbortController();
    const a = await join({ count: 2 }, () => whenAborted(finish.signal));
    const b = await join({ count: 2, settleMs: 5_000 });
    await pass(6_000);
    expect((await a.client.lock('partitions/g/1').inspect()).queue).toHaveLength(1);
    await cluster.expireSession(b.client);
    await pass();
    expect((await a.client.lock('partitions/g/1').inspect()).queue).toEqual([]);
    await pass(10_000);
    expect([await a.record(), b.calls]).toMatchObject([{ stuck: ['1'] }, []]);
    expect(a.calls).toHaveLength(2);
    finish.abort();
    await pass();
    expect(shares(a, b)).toEqual([1, 1]);
  });

  it('keeps its lock until a save that waits behind another is stored', async () => {
    const { client, group } = await join({ count: 1 }, async ({ signal, save }) => {
      await whenAborted(signal);
      void save(1);
      await Promise.resolve();
      save(2).catch(() => undefined);
    });
    await group.leave();
    expect((await client.kv.get('partitions/g/state/0'))?.json()).toBe(2);
  });

  it('cannot save once the cluster has taken its lock, although it does not know yet', async () => {
    const { client, calls } = await join({ count: 2 });
    const forced = client.kv.delete({ prefix: 'locks/partitions/g/0/' });
    const saves = await Promise.allSettled(calls.map(({ save }) => save('late')));
    await forced;
    expect(saves.map(({ status }) => status)).toEqual(['rejected', 'fulfilled']);
    expect(await client.kv.get('partitions/g/state/0')).toBeNull();
  });

  it('shares transactions with the other handlers, and is refused a checkpoint that cannot be stored', async () => {
    const { client, calls } = await join({ count: 300 });
    await Promise.all(calls.map(({ save }) => save(1)));
    const { entries } = await client.kv.range({ prefix: 'partitions/g/state/' });
    expect([entries.length, new Set(entries.map(({ modRevision }) => modRevision)).size]).toEqual([300, 3]);
    await expect(calls[0]?.save('x'.repeat(65_535))).rejects.toMatchObject({ code: 'TOO_LARGE' });
    await expect(calls[0]?.save(1n)).rejects.toThrow('pass it as a string');
  });

  it('that has killed three owners starts late', async () => {
    for (let crash = 0; crash < 3; crash += 1) {
      const doomed = await join({ count: 1 });
      expect(doomed.calls).toHaveLength(1);
      await cluster.partition(doomed.client);
      await pass(11_000);
    }
    const next = await join({ count: 1 });
    await pass(14_000);
    expect([await next.record(), next.calls]).toMatchObject([{ delayed: ['0'] }, []]);
    await pass(1_000);
    expect(next.calls).toHaveLength(1);
  });
});

describe('the names', () => {
  it('come from the coordinator, on any refresh and by themselves, and stay if it fails', async () => {
    const names = vi.fn<() => string[]>(() => ['x']);
    const broken = vi.fn<() => Promise<string[]>>(() => Promise.reject(new Error('no database')));
    const [a, b] = [await join({ names }), await join({ names: broken })];
    const running = () => [...a.group.owned, ...b.group.owned].sort();
    names.mockReturnValue(['x', 'y', 'y']);
    await b.group.refresh();
    await pass();
    expect(running()).toEqual(['x', 'y']);
    names.mockReturnValue(['z', 'y']);
    await pass(10_000);
    expect([running(), broken.mock.calls]).toEqual([['y', 'z'], []]);
    await a.client.close();
    await expect(b.group.refresh()).rejects.toThrow('no database');
    await pass();
    expect(running()).toEqual(['y', 'z']);
  });

  it('do not hold up a failover when their function hangs', async () => {
    const [a, b] = [await join({ names: ['x'] }), await join({ names: () => new Promise(() => undefined) })];
    await a.client.close();
    await pass(500);
    expect(b.group.owned).toEqual(['x']);
  });

  it('take another count only without members and checkpoints', async () => {
    const a = await join({ count: 2 });
    await expect(join({ count: 3 })).rejects.toThrow('uses count 2, but this replica gives count 3');
    await expect(join({ names: ['0'] })).rejects.toThrow('gives names');
    await expect(a.client.partitions('g', { count: 3 }).ownerOf('0')).rejects.toThrow('uses count 2');
    await a.calls[0]?.save(1);
    await a.group.leave();
    await expect(join({ count: 3 })).rejects.toThrow('--reset');
    await a.client.kv.delete({ prefix: 'partitions/g/state/' });
    const racing = await Promise.allSettled([join({ count: 3 }), join({ count: 4 })]);
    expect(racing.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
  });

  it('hash keys as documented', async () => {
    const group = (await cluster.connect()).partitions('g', { count: 1_000 });
    // The SHA-256 of "abc" in FIPS 180 begins with ba7816bf.
    expect(group.nameFor('abc')).toBe(String(0xba7816bf % 1_000));
    expect([group.nameFor(42), group.nameFor(42n)]).toEqual(Array(2).fill(group.nameFor('42')));
    expect(() => group.nameFor(NaN)).toThrow('key must be');
  });

  it.each<[PartitionOptions, string]>([
    [{}, 'count or names must be given'],
    [{ count: 10_001 }, 'from 1 to 10000'],
    [{ count: 1, names: [] }, 'cannot both'],
    [{ names: 'abc' }, 'must be a list'],
    [{ names: ['x'.repeat(321)] }, '1 to 320 bytes'],
    [{ names: Array.from({ length: 2_000 }, (_, index) => `${index}`.padEnd(300, 'x')) }, 'must not be larger'],
  ])('are refused if they cannot work (%#)', async (options, message) => {
    await expect(join(options)).rejects.toThrow(message);
  });
});
