import type { ClientRequest } from '@latchkey/contracts';
import { describe, expect, it } from 'vitest';
import { A_MOMENT_MS, ClientWorld, NODE_1, REQUEST_TIMEOUT_MS, track } from '../test-support/client-world.js';
import { refusal } from '../test-support/fake-store.js';
import { ACQUIRE, BACKOFF_MS, GET, PipelineWorld, PUT, RELEASE, THROTTLED } from '../test-support/pipeline-world.js';
import { MAX_ID_WINDOW } from './request-limits.js';

const UNKNOWN_FIELD = refusal('INVALID_ARGUMENT', { field: 'follows' });

function calling(...requests: ClientRequest[]): PipelineWorld {
  const world = new PipelineWorld();
  for (const request of requests) world.call(request);
  return world;
}

/** The requests that were sent since the last look, each as `<id>` or `<id> after <id>`. */
async function sent(world: PipelineWorld, afterMs = 0): Promise<string[]> {
  await world.clock.advance(afterMs);
  return world.frames
    .splice(0)
    .flatMap(([, , requests]) => requests.map(([id, { follows }]) => `${id}${follows ? ` after ${follows}` : ''}`));
}

it('sends writes at once, each naming the write before it, and leaves reads and locks out', async () => {
  const world = calling(PUT, GET, ACQUIRE, PUT, RELEASE, PUT);
  expect(await sent(world)).toEqual(['1', '2', '3', '4 after 1', '5', '6 after 4']);
});

it.each([
  [[1], ['2', '3 after 2', '4 after 3']],
  [[2], ['1', '3 after 1', '4 after 3']],
  [[3], ['1', '2 after 1', '4 after 2']],
  [
    [2, 1],
    ['3', '4 after 3'],
  ],
  [
    [2, 3],
    ['1', '4 after 1'],
  ],
  [[3, 2, 1], ['4']],
])('names no write that has its response: %j', async (answered, expected) => {
  for (const error of [undefined, 'INVALID_ARGUMENT'] as const) {
    const world = calling(PUT, PUT, PUT);
    for (const id of answered) await world.respond(id, error);
    world.call(PUT);
    await sent(world);
    await world.reconnect();
    expect(await sent(world)).toEqual(expected);
  }
});

it('keeps a write back while the one before it waits for its retry, but no release', async () => {
  const world = calling(PUT);
  await world.respond(1, 'OVERLOADED');
  world.call(PUT);
  world.call(RELEASE);
  expect(await sent(world)).toEqual(['1', '3']);
  expect(await sent(world, BACKOFF_MS)).toEqual(['1', '2 after 1']);
});

it('repeats writes in the order of their calls, whatever that of their refusals', async () => {
  const world = calling(PUT, PUT, PUT);
  await sent(world);
  await world.respond(3, 'OVERLOADED');
  await world.respond(1, 'OVERLOADED');
  await world.respond(2, 'SESSION_NOT_FOUND');
  expect(await sent(world, BACKOFF_MS)).toEqual(['1', '2 after 1', '3 after 2']);
});

it('keeps a write of a new session back until that of the old one has its response', async () => {
  const world = calling(PUT);
  expect(await sent(world)).toEqual(['1']);
  world.pipeline.setSession('s2');
  world.call(PUT);
  expect(await sent(world)).toEqual([]);
  await world.respond(1, 'SESSION_NOT_FOUND');
  expect(await sent(world)).toEqual(['1', '2 after 1']);
});

it('repeats the writes of an old session together', async () => {
  const world = calling(PUT, PUT);
  await sent(world);
  world.pipeline.setSession('s2');
  await world.reconnect();
  expect(await sent(world)).toEqual(['1', '2 after 1']);
});

it('keeps writes behind one that is over the rate limit, but no release', async () => {
  const world = calling(PUT);
  await world.respond(1, THROTTLED);
  for (let count = 0; count < MAX_ID_WINDOW + 10; count += 1) world.call(PUT);
  world.call(RELEASE);
  const releaseId = MAX_ID_WINDOW + 12;
  expect(await sent(world)).toEqual(['1', `${releaseId}`]);
  await world.respond(releaseId);
  const again = await sent(world, 100 + BACKOFF_MS);
  expect(again.slice(0, 2)).toEqual([`${releaseId + 1}`, `${releaseId + 2} after ${releaseId + 1}`]);
  expect(again).toHaveLength(MAX_ID_WINDOW);
});

it('acknowledges a write that is over the rate limit only once no write in flight names it', async () => {
  const world = calling(PUT, PUT);
  await world.respond(1, THROTTLED);
  world.call(GET);
  expect(await world.sent()).toEqual(['0 s1: 1 2', '0 null: 3']);
  await world.respond(2, 'OVERLOADED');
  world.call(GET);
  expect(await world.sent()).toEqual(['2 null: 4']);
});

it('repeats a write with a new id before those that follow it, even from beyond the window', async () => {
  const world = calling(PUT, PUT, PUT);
  await world.respond(1, THROTTLED);
  await world.respond(2, THROTTLED);
  for (let count = 0; count < MAX_ID_WINDOW; count += 1) world.call(GET);
  await sent(world, 100 + BACKOFF_MS);
  await world.reconnect();
  const newId = MAX_ID_WINDOW + 4;
  expect((await sent(world)).slice(0, 3)).toEqual([`${newId}`, `2 after ${newId}`, '3 after 2']);
});

describe('a write that plans first', () => {
  const IMPORT = { op: 'configImport', namespace: 'app', format: 'json', content: new Uint8Array() };
  const SET = { ...PUT, key: 'config/app/k' };
  const txn = (fields: object) => ({ op: 'txn', compare: [], success: [], failure: [], ...fields });
  const deletion = (range: object) => ({ op: 'delete', range });

  it.each([
    SET,
    IMPORT,
    { ...IMPORT, namespace: 'team' },
    { op: 'configApply', namespace: 'team', changes: [{ key: 'other' }] },
    { op: 'configChange', namespace: 'team', changes: [{ key: 'k' }] },
    { op: 'configUndo', namespace: 'app', dryRun: true },
    { op: 'configRollback', namespace: 'app', dryRun: false },
    deletion({ key: SET.key }),
    deletion({ prefix: 'con' }),
    deletion({ prefix: 'config/app/db/' }),
    deletion({ from: 'a', to: 'z' }),
    txn({ success: [PUT, SET] }),
    txn({ failure: [txn({ success: [SET] })] }),
    txn({ compare: [{ range: { key: 'k' } }, { range: { key: SET.key } }] }),
  ])('takes turns with %j', async (other) => {
    for (const requests of [
      [IMPORT, other],
      [other, IMPORT],
    ]) {
      const world = calling(...Object(requests));
      expect(await sent(world)).toEqual(['1']);
      await world.respond(1);
      expect(await sent(world)).toEqual(['2']);
    }
  });

  it.each([
    PUT,
    GET,
    { ...PUT, key: 'configs/app/k' },
    { ...IMPORT, dryRun: true },
    { op: 'configUndo', namespace: 'app', dryRun: true, check: true },
    { op: 'configStatus', namespace: 'app' },
    deletion({ key: 'k' }),
    deletion({ from: 'jobs/1', to: 'jobs/9' }),
    deletion({ from: 'a', to: 'config/' }),
    deletion({ from: 'config0', to: 'z' }),
    deletion({ prefix: 'jobs/' }),
    txn({ compare: [{ range: { key: 'k' } }], success: [PUT] }),
    txn({ success: [PUT, { ...PUT, key: 'other' }] }),
    txn({}),
    txn({ success: [{ op: 'unknown' }] }),
    // Malformed, which must not throw.
    deletion({ prefix: 1 }),
    { op: 'delete', range: 42 },
  ])('is sent together with %j', async (other) => {
    expect(await sent(calling(...Object([IMPORT, other])))).toEqual(['1', '2']);
    expect(await sent(calling(...Object([other, IMPORT])))).toEqual(['1', '2']);
  });

  it.each([undefined, 'INVALID_ARGUMENT'] as const)(
    'gives each waiting write a whole timeout after %s',
    async (error) => {
      const world = new PipelineWorld();
      const writes = [SET, IMPORT, IMPORT, SET, IMPORT, SET].map((each) => world.call(Object(each)));
      for (const id of [1, 2, 3, 4, 5, 6]) {
        expect(await sent(world, REQUEST_TIMEOUT_MS - 1)).toEqual([`${id}`]);
        await world.respond(id, error);
      }
      expect(writes.map(({ state }) => state)).toEqual(writes.map(() => (error ? 'rejected' : 'resolved')));
    },
  );

  it.each([
    ['a put', [IMPORT, IMPORT, PUT], 3, undefined],
    ['a read', [IMPORT, IMPORT, { ...GET, key: SET.key }], 3, undefined],
    ['a refusal that is retried', [IMPORT, IMPORT], 1, 'UNAVAILABLE'],
    ['a write that it did not wait for', [SET, SET, IMPORT], 1, undefined],
  ] as const)('gets no more time from the response to %s', async (_name, [first, second, ...others], id, error) => {
    const world = calling(Object(first));
    const write = world.call(Object(second));
    for (const other of others) world.call(Object(other));
    await sent(world, REQUEST_TIMEOUT_MS / 2);
    await world.respond(id, error);
    await sent(world, REQUEST_TIMEOUT_MS / 2 + 1);
    expect(write.state).toBe('rejected');
  });

  it('delays a write of another key by one timeout at most', async () => {
    const world = calling(...Object([IMPORT, IMPORT, IMPORT]));
    const set = world.call(SET);
    await sent(world, 100);
    world.call(PUT);
    await sent(world, REQUEST_TIMEOUT_MS / 2);
    await world.respond(1);
    expect(await sent(world, REQUEST_TIMEOUT_MS / 2 - 99)).toEqual(['2', '5']);
    expect(set.state).toBe('rejected');
  });

  it('gives no more time to a plain write if none plans first', async () => {
    const world = calling(SET);
    const set = world.call(SET);
    await sent(world, REQUEST_TIMEOUT_MS - 1);
    await world.respond(2, 'OVERLOADED');
    await world.respond(1);
    await sent(world, 2);
    expect(set.state).toBe('rejected');
  });

  it('gives no more time to a put that is being refused', async () => {
    const world = new PipelineWorld();
    const [put] = [PUT, IMPORT].map((each) => world.call(Object(each)));
    await sent(world, REQUEST_TIMEOUT_MS - 1);
    await world.respond(1, 'OVERLOADED');
    await world.respond(2);
    await sent(world, 2);
    expect(put?.state).toBe('rejected');
  });

  it.each([
    [true, 'configImport: its deadline passed behind an earlier write of settings; request not executed'],
    [false, expect.stringContaining('its deadline passed (')],
  ])('names the cause if its turn never comes, and being connected is %s', async (isConnected, message) => {
    const world = new PipelineWorld({ whyUnanswered: () => 'no node' });
    const errors = [IMPORT, IMPORT].map((each) => world.pipeline.call(Object(each)).catch((error) => error));
    await sent(world);
    if (!isConnected) world.pipeline.disconnected();
    await sent(world, REQUEST_TIMEOUT_MS + 1);
    expect(await Promise.all(errors)).toMatchObject([{ code: 'OUTCOME_UNKNOWN' }, { code: 'UNAVAILABLE', message }]);
  });

  it('goes before later writes if it takes the place of an answered request', async () => {
    const world = calling(...Object([IMPORT, SET]));
    expect(await sent(world)).toEqual(['1']);
    world.pipeline.responses([[1, 1, { revision: 1 }]]);
    world.call(Object(IMPORT), { inPlaceOf: 1 });
    expect(await sent(world)).toEqual(['3']);
  });

  it('counts among the unanswered writes', async () => {
    const world = calling(...Object([PUT, GET, PUT, IMPORT]));
    const { order } = world.pipeline;
    await sent(world);
    expect([order.count(), order.hasSettings()]).toEqual([3, true]);
    await world.respond(4);
    expect([order.count(), order.hasSettings()]).toEqual([2, false]);
    world.call(SET);
    world.call(PUT);
    expect([order.count(), order.hasSettings()]).toEqual([4, true]);
  });

  it('gives up its turn when it fails, and counts as unanswered until then', async () => {
    const world = calling(...Object([IMPORT, IMPORT, SET, IMPORT]));
    const answered = track(world.pipeline.order.answered());
    for (const id of [1, 2, 3, 4]) {
      expect([await sent(world), answered.state]).toEqual([[`${id}`], 'pending']);
      await world.respond(id, 'INVALID_ARGUMENT');
    }
    expect(answered.state).toBe('resolved');
  });

  it('keeps no release out of the window while it waits behind the rate limit', async () => {
    const world = calling(SET);
    await world.respond(1, THROTTLED);
    for (let count = 0; count < MAX_ID_WINDOW; count += 1) world.call(Object(IMPORT));
    world.call(RELEASE);
    expect(await sent(world)).toEqual(['1', `${MAX_ID_WINDOW + 2}`]);
  });
});

it('leaves the field out for a node that does not know it, until the next connection', async () => {
  const world = calling(PUT, PUT, PUT);
  await sent(world);
  await world.respond(2, UNKNOWN_FIELD);
  await world.respond(3, 'OVERLOADED');
  expect(await sent(world, BACKOFF_MS)).toEqual(['2', '3']);
  await world.reconnect();
  expect(await sent(world)).toEqual(['1', '2 after 1', '3 after 2']);
});

it.each([refusal('INVALID_ARGUMENT', { field: 'key' }), refusal('TOO_LARGE', { field: 'follows' })])(
  'does not repeat a write after $code for $details.field',
  async (error) => {
    const world = calling(PUT, PUT, PUT);
    await sent(world);
    await world.respond(2, error);
    await world.reconnect();
    expect(await sent(world)).toEqual(['1', '3 after 1']);
  },
);

it('says when the last write has its response', async () => {
  const world = calling(PUT, PUT, GET);
  const answered = [track(world.pipeline.order.answered())];
  await world.respond(3);
  await world.respond(2);
  expect(answered).toMatchObject([{ state: 'pending' }]);
  await world.respond(1);
  answered.push(track(world.pipeline.order.answered()));
  await world.sent();
  expect(answered).toMatchObject([{ state: 'resolved' }, { state: 'resolved' }]);
});

it.each([
  [1, 'resolved'],
  [Infinity, 'rejected'],
])('ends the session at close() after a write that is refused %d times has been %s', async (count, state) => {
  const world = new ClientWorld();
  const { client } = await world.connect();
  let refusals = 0;
  world.cluster.node(NODE_1).refuse = ({ op }) => (op === 'put' && refusals++ < count ? refusal('OVERLOADED') : null);
  const put = track(client.kv.put('k', 'v'));
  await world.finish(client.close(), 1_000 + A_MOMENT_MS);
  expect([put.state, world.cluster.store.leases.size]).toEqual([state, 0]);
});
