import { inspect } from 'node:util';
import { errorBody } from '@latchkey/contracts';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ClientWorld, NODE_1, NODE_2, NODE_3, SESSION_TTL_MS, track } from '../test-support/client-world.js';

function worldOf(...historyIds: string[]) {
  const world = new ClientWorld();
  world.endpoints.forEach((endpoint, index) => (world.cluster.node(endpoint).historyId = historyIds[index] ?? 'a'));
  world.cluster.leader = NODE_3;
  return world;
}

it('connects although the first node responds to status only', async () => {
  const world = worldOf('a', 'a', 'a');
  world.cluster.node(NODE_1).isBehind = true;
  const core = world.makeCore();
  await world.finish(core.open(), 4_000);
  expect(core.endpoint).toBe(NODE_2);
});

it('sends nothing to a node of another cluster, renewals included, and warns', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  const world = worldOf('a', 'a', 'a');
  const { core } = await world.connect();
  world.cluster.node(NODE_2).historyId = 'b';
  world.cluster.kill(NODE_1);
  await world.clock.advance(15_000);
  expect([core.endpoint, world.cluster.node(NODE_2).frames]).toEqual([NODE_3, []]);
  expect(warn.mock.calls[0]?.[0]).toContain(`skips ${NODE_2}`);
});

it('follows a recreated cluster on all its endpoints', async () => {
  const world = worldOf('a', 'a', 'a');
  const { core } = await world.connect();
  for (const endpoint of world.endpoints) world.cluster.node(endpoint).historyId = 'b';
  world.cluster.leader = NODE_3;
  await world.clock.advance(100);
  world.cluster.kill(NODE_1);
  await world.clock.advance(100);
  expect([core.endpoint, core.watches.history.epoch]).toEqual([NODE_2, 1]);
});

it('leaves a node that serves only serializable reads, however many succeed', async () => {
  const world = worldOf('a', 'a', 'a');
  const { core } = await world.connect();
  world.cluster.node(NODE_1).isBehind = true;
  const renewal = track(core.requests.call({ op: 'leaseKeepAlive', id: core.session?.id ?? '' }));
  for (let read = 0; read < 30; read += 1)
    await world.finish(core.requests.call({ op: 'get', key: 'k', consistency: 'serializable' }), 100);
  expect([renewal.state, core.endpoint]).toEqual(['resolved', NODE_2]);
});

it('keeps a session in a recreated cluster that has no history id', async () => {
  const world = worldOf('a', 'a', 'a');
  const { core } = await world.connect();
  const { session } = core;
  for (const endpoint of world.endpoints) delete world.cluster.node(endpoint).historyId;
  world.cluster.leader = NODE_3;
  await world.clock.advance(100);
  world.cluster.kill(NODE_1);
  await world.clock.advance(3 * SESSION_TTL_MS);
  expect(core.endpoint).toBe(NODE_2);
  expect(core.session).toBe(session);
});

it.each([
  ['an endpoint that never served it', [NODE_2], 'pending'],
  ['the endpoint that served it', [NODE_1], 'rejected'],
  ['all endpoints', [NODE_1, NODE_2, NODE_3], 'rejected'],
])('with no node to use and its token refused by %s (%j), a call is %s', async (_, refusing, state) => {
  const world = worldOf('a', 'a', 'a');
  const { client } = await world.connect();
  world.cluster.node(NODE_2).historyId = 'b';
  const open = world.cluster.open.bind(world.cluster);
  const error = errorBody('UNAUTHENTICATED', 'unknown token');
  world.cluster.open = (endpoint, listener) =>
    open(endpoint, {
      ...listener,
      closed: (end) => listener.closed(refusing.includes(endpoint) ? { ...end, error } : end),
    });
  for (const endpoint of world.endpoints) world.cluster.kill(endpoint);
  const read = track(client.kv.get('k'));
  await world.clock.advance(2_000);
  expect(read.state).toBe(state);
});

it('names the endpoints in the details of a time-out, and not in its message', async () => {
  const world = worldOf('a', 'a', 'a');
  const { client } = await world.connect();
  for (const endpoint of world.endpoints) world.cluster.kill(endpoint);
  const calls = [
    () => client.kv.get('k'),
    () => client.kv.put('k', 'v'),
    () => client.lock('a').acquire({ waitMs: 100 }),
    () => client.config('shop').get('k'),
    () => world.makeCore().open(),
  ];
  for (const call of calls) {
    const error = await world.finish<unknown>(call(), 20_000).catch(Object);
    expect(Object(error).details.endpoints).toContain(`${NODE_2}: connection refused`);
    expect(inspect([Object(error).stack, Object(error).cause?.stack])).not.toContain(NODE_2);
  }
});

it('does not wait out an endpoint that is silent, as the old address of a moved node is', async () => {
  const world = worldOf();
  const { core } = await world.connect();
  world.cluster.node(NODE_2).state = 'silent';
  world.cluster.kill(NODE_1);
  await world.clock.advance(300);
  expect([core.endpoint, world.cluster.node(NODE_2).connections.size]).toEqual([NODE_3, 0]);
});

it('still uses a slow endpoint that opens before the next one', async () => {
  const world = worldOf();
  const { core, client } = await world.connect();
  for (const endpoint of [NODE_2, NODE_3]) world.cluster.node(endpoint).state = 'silent';
  world.cluster.kill(NODE_1);
  await world.clock.advance(600);
  const slow = world.cluster.node(NODE_2);
  const overtaking = [...world.cluster.node(NODE_3).connections];
  expect(overtaking).not.toEqual([]);
  slow.state = 'up';
  for (const connection of slow.connections) connection.accept();
  await world.finish(client.kv.get('k'), 100);
  expect(core.endpoint).toBe(NODE_2);
  expect(overtaking.some((each) => world.cluster.node(NODE_3).connections.has(each))).toBe(false);
});
