import { describe, expect, it } from 'vitest';
import { track } from '../test-support/client-world.js';
import { FakeClient, FakePool, FakePostgres, FENCE } from '../test-support/fake-postgres.js';
import { microtasksDone } from '../../../../test/support/virtual-clock.js';
import { connectionSource } from './connections.js';
import { enclosingConnection, inFrame, openFrames, take as takeFor, type Taken } from './nesting.js';

const take = (source: Parameters<typeof takeFor>[0]) => takeFor(source, FENCE);
const newClient = () => connectionSource(new FakeClient(new FakePostgres()));
const newPool = () => connectionSource(new FakePool(new FakePostgres()));
const holding = <Result>(connection: Taken | null, inside: () => Result | Promise<Result>) =>
  inFrame({ resources: ['a'], connection }, async () => inside());

describe('calls on one connection', () => {
  it('get it one after another', async () => {
    const source = newClient();
    const first = await take(source);
    let second: Taken | undefined;
    void take(source).then((taken) => (second = taken));
    await microtasksDone();
    expect(second).toBeUndefined();
    first.release(false);
    await microtasksDone();
    expect(second).toMatchObject({ isNested: false, pool: null });
  });

  it('are nested only inside a call that has a transaction on it', async () => {
    const [source, other] = [newClient(), newClient()];
    const takeBoth = async () => {
      const both = await Promise.all([source, other].map(take));
      for (const taken of both) taken.release(false);
      return both.map(({ isNested }) => isNested);
    };
    expect(await holding(await take(source), () => holding(null, takeBoth))).toEqual([true, false]);
  });

  it('keep the enclosing call from ending, also if they begin while it waits', async () => {
    const source = newClient();
    const nested: Promise<Taken>[] = [];
    let hasEnded = false;
    void holding(await take(source), () => {
      nested.push(take(source));
      void microtasksDone().then(() => nested.push(take(source)));
    }).then(() => (hasEnded = true));
    for (const index of [0, 1]) {
      await microtasksDone();
      await microtasksDone();
      expect(hasEnded).toBe(false);
      (await nested[index])?.release(false);
    }
    await microtasksDone();
    expect(hasEnded).toBe(true);
  });
});

describe('calls on one pool', () => {
  it('wait for each other only if they have the same token and resource', async () => {
    const pool = newPool();
    const first = await take(pool);
    const fences = [FENCE, { ...FENCE, token: 8 }, { ...FENCE, resource: 'other' }];
    const later = fences.map((fence) => track(takeFor(pool, fence)));
    await microtasksDone();
    expect(later.map(({ state }) => state)).toEqual(['pending', 'resolved', 'resolved']);
    first.release(false);
    await microtasksDone();
    expect(later[0]?.state).toBe('resolved');
  });

  it('do not wait for each other inside another call, where only Postgres could detect a deadlock', async () => {
    const pool = newPool();
    await take(pool);
    const nested = track(holding(await take(newClient()), () => take(pool)));
    await microtasksDone();
    expect(nested.state).toBe('resolved');
  });
});

describe('the connection of an enclosing call', () => {
  it('is found only for its pool and its resource, until the call ends', async () => {
    const pool = newPool();
    const taken = await take(pool);
    const { found, later } = await holding(taken, () => ({
      found: [enclosingConnection(pool, 'a'), enclosingConnection(pool, 'b'), enclosingConnection(newPool(), 'a')],
      later: microtasksDone().then(() => enclosingConnection(pool, 'a')),
    }));
    expect([...found, await later]).toEqual([taken, null, null, null]);
  });

  it("is not found if it is the caller's own", async () => {
    const client = newClient();
    const find = () => [client, newClient(), newPool()].map((source) => enclosingConnection(source, 'a'));
    expect(await holding(await take(client), find)).toEqual([null, null, null]);
  });
});

it('forgets the calls that have ended, so that a chain of calls does not grow', async () => {
  expect(openFrames()).toEqual([]);
  const connection = await take(newClient());
  const depth = () => openFrames().length;
  expect(await holding(connection, () => holding(null, () => holding(connection, depth)))).toBe(2);
});
