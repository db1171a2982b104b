import { LARGE_BYTES } from '@latchkey/bytes';
import { MAX_REQUESTS_PER_FRAME, type ClientRequest, type ErrorBody } from '@latchkey/contracts';
import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { SessionLostError } from '../errors/latchkey-error.js';
import {
  ACQUIRE,
  BACKOFF_MS,
  GET,
  PipelineWorld,
  PUT,
  RELEASE,
  RENEWAL,
  THROTTLED,
  WATCH,
} from '../test-support/pipeline-world.js';
import { buildFrames, MAX_FRAME_ESTIMATED_BYTES } from './frame-builder.js';
import { MAX_ID_WINDOW, MAX_PENDING_REQUESTS } from './request-limits.js';
import { RequestPipeline } from './request-pipeline.js';
import { UNAVAILABLE_FAILOVER_MS } from './unavailable-streak.js';
import { UnansweredRequests } from './unanswered-requests.js';

const LAST = { afterAllEarlier: true };

/** Uses up ids with reads that are answered at once. */
async function spend(world: PipelineWorld, count: number): Promise<void> {
  const ids = Array.from({ length: count }, () => world.pipeline.submit(GET).id);
  await world.sent();
  world.pipeline.responses(ids.map((id) => [id, 1, {}]));
}

describe('the acknowledgement', () => {
  it('stays behind the oldest request without a response, whose repeat has the same id', async () => {
    const world = new PipelineWorld();
    for (const request of [PUT, GET, PUT, PUT]) world.call(request);
    expect([world.pipeline.awaitsAnswers, world.pipeline.hasInFlight]).toEqual([true, false]);
    expect(await world.sent()).toEqual(['0 s1: 1 2 3 4']);
    for (const id of [1, 3]) await world.respond(id);
    await world.respond(2, 'OVERLOADED');
    expect(world.pipeline.hasInFlight).toBe(true);
    await world.reconnect();
    expect(await world.sent(BACKOFF_MS)).toEqual(['1 s1: 2 4']);
    for (const id of [2, 4]) await world.respond(id);
    world.call(PUT);
    expect(await world.sent()).toEqual(['4 s1: 5']);
  });

  it.each<[ClientRequest, boolean, string]>([
    [PUT, false, '2 s1: 3'],
    [PUT, true, '0 s1: 1'],
    [GET, false, '2 null: 1'],
  ])('passes a throttled request, unless it may have taken effect (%#)', async (request, isRepeat, repeat) => {
    const world = new PipelineWorld();
    world.call(request);
    await (isRepeat ? world.reconnect() : undefined);
    await world.respond(1, THROTTLED);
    await spend(world, 1);
    expect(await world.sent(BACKOFF_MS)).toEqual([repeat]);
  });

  it('does not pass the repeat of a throttled write that is in flight', async () => {
    const world = new PipelineWorld();
    world.call(PUT);
    await world.respond(1, THROTTLED);
    expect(await world.sent(BACKOFF_MS)).toEqual(['0 s1: 1', '1 s1: 2']);
    world.call(PUT);
    expect(await world.sent()).toEqual(['1 s1: 3']);
  });

  it.each<[ClientRequest, boolean, number, boolean]>([
    [ACQUIRE, false, MAX_ID_WINDOW / 2, true],
    [ACQUIRE, false, MAX_ID_WINDOW / 2 - 1, false],
    [ACQUIRE, true, MAX_ID_WINDOW / 2, false],
    [RELEASE, false, MAX_ID_WINDOW / 2, false],
  ])(
    'passes only an acquire that has waited at a node for half a window (%#)',
    async (request, isRefused, count, isPassed) => {
      const world = new PipelineWorld();
      world.call(request);
      await (isRefused ? world.respond(1, 'UNAVAILABLE') : world.sent());
      await spend(world, count);
      await world.reconnect();
      expect(await world.sent()).toEqual([isPassed ? `${count + 1} s1: ${count + 2}` : '0 s1: 1']);
    },
  );

  it.each<[ClientRequest, ErrorBody['code'], string]>([
    [PUT, 'TOO_MANY', '2 s1: 3'],
    [ACQUIRE, 'TOO_MANY', '2 s1: 3'],
    [ACQUIRE, 'OVERLOADED', '3 s1: 4'],
    [ACQUIRE, 'UNAVAILABLE', '0 s1: 3'],
    [PUT, 'OVERLOADED', '0 s1: 3'],
  ])('passes earlier reads and acquires when a node has no room (%#, %s)', async (request, code, repeat) => {
    const world = new PipelineWorld();
    for (const each of [GET, ACQUIRE, request]) world.call(each);
    await world.sent();
    await world.respond(3, code);
    expect(await world.sent(BACKOFF_MS)).toEqual([repeat]);
  });
});

describe('a request that is the last word on all earlier ones', () => {
  it('waits until the earlier writes have a response or are given up, but not for reads and acquires', async () => {
    const world = new PipelineWorld();
    world.call(GET);
    world.call(ACQUIRE);
    world.call(PUT);
    await world.sent();
    world.call(PUT, LAST);
    world.call(PUT, { deadlineMs: 100 });
    world.call(RELEASE, LAST);
    expect(await world.sent()).toEqual(['2 s1: 4']);
    await world.respond(3);
    expect([await world.sent(99), await world.sent(1)]).toEqual([['3 s1: 5'], ['4 s1: 6']]);
  });

  it('is sent when the write before it is cancelled', async () => {
    const world = new PipelineWorld();
    const { result, cancel } = world.pipeline.submit(PUT);
    await world.respond(1, 'UNAVAILABLE');
    world.call(PUT, LAST);
    await world.sent();
    cancel();
    await expect(result).rejects.toMatchObject({ code: 'CANCELLED' });
    expect(await world.sent()).toEqual(['1 s1: 2']);
  });

  it('ends with its own session', async () => {
    const world = new PipelineWorld();
    world.call(PUT);
    const outcomes = [world.call(RELEASE, LAST), world.call(RELEASE, { ...LAST, session: 'other' })];
    await world.sent();
    world.pipeline.endSession('s1', new SessionLostError('lost'));
    await world.respond(1);
    expect([await world.sent(), outcomes.map(({ state }) => state)]).toEqual([['1 other: 2'], ['rejected', 'pending']]);
  });
});

describe('the window of ids', () => {
  async function full() {
    const world = new PipelineWorld();
    world.call(PUT);
    await spend(world, MAX_ID_WINDOW - 2);
    for (const request of [PUT, PUT, PUT]) world.call(request);
    expect(await world.sent()).toEqual([`0 s1: ${MAX_ID_WINDOW}`]);
    return world;
  }

  it('keeps back later requests until the oldest has its response', async () => {
    const world = await full();
    await world.respond(MAX_ID_WINDOW);
    await world.respond(1);
    expect(await world.sent()).toEqual([`${MAX_ID_WINDOW} s1: ${MAX_ID_WINDOW + 1} ${MAX_ID_WINDOW + 2}`]);
  });

  it('never keeps back a renewal, nor its repeats', async () => {
    const [world, id] = [await full(), MAX_ID_WINDOW + 3];
    world.call(RENEWAL);
    expect(await world.sent()).toEqual([`0 null: ${id}`]);
    await world.respond(id, 'OVERLOADED');
    expect(await world.sent(BACKOFF_MS)).toEqual([`0 null: ${id}`]);
    await world.reconnect();
    expect(await world.sent()).toEqual([`0 s1: 1 ${MAX_ID_WINDOW}`, `0 null: ${id}`]);
  });
});

describe('a repeat', () => {
  it('is rebuilt for its time, and keeps its place among the others', async () => {
    const world = new PipelineWorld();
    world.call(ACQUIRE, { refresh: (nowMs) => ({ ...ACQUIRE, waitMs: 100 - nowMs }) });
    world.call(PUT);
    for (const id of [2, 1]) await world.respond(id, 'UNAVAILABLE');
    await world.sent(BACKOFF_MS);
    expect(world.frames.at(-1)?.[2]).toEqual([
      [1, { ...ACQUIRE, waitMs: 95 }],
      [2, PUT],
    ]);
  });

  it('waits for the next connection', async () => {
    const world = new PipelineWorld();
    world.call(PUT);
    world.pipeline.disconnected();
    world.call(PUT);
    expect(await world.sent(BACKOFF_MS)).toEqual([]);
    await world.reconnect();
    expect(await world.sent()).toEqual(['0 s1: 1 2']);
  });

  const LARGE = { ...PUT, value: new Uint8Array(LARGE_BYTES) };
  const opsOf = ({ frames }: PipelineWorld) => frames.flatMap(([, , requests]) => requests.map(([, { op }]) => op));

  it.each<[string, (world: PipelineWorld) => Promise<unknown>, string[]]>([
    ['a lost connection', (world) => world.reconnect(), ['put', 'leaseInfo']],
    ['UNAVAILABLE', (world) => world.respond(1, 'UNAVAILABLE'), ['put', 'leaseInfo']],
    ['TOO_MANY', (world) => world.respond(1, 'TOO_MANY'), ['put', 'put']],
  ])('of a large write after %s waits for a probe, unless the node serves', async (_, fail, ops) => {
    const world = new PipelineWorld();
    world.call(LARGE);
    await fail(world);
    await world.sent(BACKOFF_MS);
    expect(opsOf(world)).toEqual(ops);
  });

  it.each([
    [3, ['put']],
    [1, []],
  ])('of a large write stops waiting only if the probe itself is throttled (%#)', async (id, ops) => {
    const world = new PipelineWorld();
    for (const request of [GET, LARGE]) world.call(request);
    await world.respond(2, 'UNAVAILABLE');
    await world.sent(BACKOFF_MS);
    expect(world.frames.at(-1)?.[2]).toMatchObject([[3, { op: 'leaseInfo' }]]);
    await world.respond(id, THROTTLED);
    expect(opsOf(world).slice(3)).toEqual(ops);
  });

  it('of a large write is probed for only after its pause, and the requests beyond the window follow the probe', async () => {
    const world = new PipelineWorld();
    world.call(LARGE);
    await spend(world, MAX_ID_WINDOW - 1);
    await world.respond(1, 'UNAVAILABLE');
    world.pipeline.setSession('s1');
    expect(await world.sent()).toEqual([]);
    world.call({ op: 'leaseGrant', id: 's2', ttlMs: 1_000 });
    expect(await world.sent(BACKOFF_MS)).toEqual([`0 null: ${MAX_ID_WINDOW + 2}`]);
    await world.respond(MAX_ID_WINDOW + 2);
    expect(await world.sent()).toEqual(['0 s1: 1', `0 null: ${MAX_ID_WINDOW + 1}`]);
  });

  it('of a large write is not probed for beyond its deadline', async () => {
    const world = new PipelineWorld();
    world.call(LARGE, { deadlineMs: 100 });
    await world.reconnect();
    await world.sent(100);
    expect(world.pipeline.awaitsAnswers).toBe(false);
  });
});

it('sends nothing before its first connection', async () => {
  const [clock, send] = [new VirtualClock({ isForSdk: true }), vi.fn<() => void>()];
  new RequestPipeline(Object({ clock, send, requestTimeoutMs: 1_000 })).submit(GET);
  await clock.advance(0);
  expect(send).not.toHaveBeenCalled();
});

it('holds a large write back while the client moves to the leader', async () => {
  const expectMove = vi.fn(() => 0).mockReturnValueOnce(100);
  const world = new PipelineWorld({ expectMove });
  world.call({ ...PUT, value: new Uint8Array(LARGE_BYTES) });
  expect([await world.sent(99), await world.sent(1)]).toEqual([[], ['0 s1: 1']]);
});

it('counts waiting last words among the requests that may be pending', () => {
  const world = new PipelineWorld();
  world.call(PUT, LAST);
  // Cheaper than 65,535 real requests.
  const size = vi.spyOn(UnansweredRequests.prototype, 'size', 'get').mockReturnValue(MAX_PENDING_REQUESTS - 1);
  const { result } = world.pipeline.submit(PUT);
  size.mockRestore();
  return expect(result).rejects.toMatchObject({ code: 'OVERLOADED' });
});

describe('a node', () => {
  it('is not left for the refusals of the node before it', async () => {
    const world = new PipelineWorld();
    world.call(PUT);
    await world.respond(1, 'UNAVAILABLE');
    await world.sent(UNAVAILABLE_FAILOVER_MS);
    await world.reconnect();
    await world.respond(1, 'UNAVAILABLE');
    expect(world.nodeUseless).not.toHaveBeenCalled();
  });

  it.each<[string, ErrorBody['code'], number, (world: PipelineWorld) => unknown, number]>([
    ['nothing', 'UNAVAILABLE', UNAVAILABLE_FAILOVER_MS, () => undefined, 1],
    ['nothing', 'UNAVAILABLE', UNAVAILABLE_FAILOVER_MS - 1, () => undefined, 0],
    ['nothing', 'OVERLOADED', UNAVAILABLE_FAILOVER_MS, () => undefined, 0],
    ['a watch', 'UNAVAILABLE', UNAVAILABLE_FAILOVER_MS, (world) => world.respond(3), 1],
    ['a write', 'UNAVAILABLE', UNAVAILABLE_FAILOVER_MS, (world) => world.respond(2), 0],
  ])(
    'that serves %s between two responses %s, %i ms apart, is left or not',
    async (what, code, ms, meanwhile, count) => {
      const world = new PipelineWorld();
      await world.sent(1_000);
      for (const request of [PUT, PUT, WATCH]) world.call(request);
      await world.respond(1, code);
      await meanwhile(world);
      const { servedCount, lastRefusal } = world.pipeline;
      expect([servedCount, lastRefusal]).toEqual(what === 'a write' ? [1, undefined] : [0, `${code} says the fake`]);
      await world.sent(ms);
      await world.respond(1, code);
      expect(world.nodeUseless).toHaveBeenCalledTimes(count);
    },
  );
});

describe('a frame', () => {
  const HALF = MAX_FRAME_ESTIMATED_BYTES / 2;
  type Entry = readonly [kind: string, session: string | null, bytes?: number];
  const framesOf = (entries: readonly Entry[]): string[] => {
    const requests = entries.map(([kind, session, bytes = 0], index) => ({ id: index + 1, kind, session, bytes }));
    return buildFrames(0, Object(requests), ({ request }) => request).map(
      ([, session, each]) => `${session}: ${each.map(([id]) => id).join(' ')}`,
    );
  };

  it.each<[Entry[], string[]]>([
    [[], []],
    [[['read', 'a']], ['null: 1']],
    [
      [
        ['read', null],
        ['sessionWrite', 'a'],
        ['connection', null],
        ['sessionWrite', 'a'],
      ],
      ['a: 1 2 3 4'],
    ],
    [
      [
        ['sessionWrite', 'a'],
        ['read', null],
        ['leaseWrite', 'b'],
        ['idempotentWrite', null],
      ],
      ['a: 1 2', 'b: 3', 'null: 4'],
    ],
    [
      [
        ['sessionWrite', 'a', HALF],
        ['read', null, HALF],
        ['read', null, 1],
        ['read', null, HALF],
      ],
      ['a: 1 2', 'null: 3 4'],
    ],
    [
      [
        ['read', null, 3 * HALF],
        ['read', null],
      ],
      ['null: 1', 'null: 2'],
    ],
  ])('has the writes of one session, up to a size (%#)', (entries, expected) => {
    expect(framesOf(entries)).toEqual(expected);
  });

  it('has no more requests than a node accepts', () => {
    const frames = framesOf(Array.from({ length: MAX_REQUESTS_PER_FRAME + 1 }, () => ['read', null]));
    expect(frames.slice(1)).toEqual([`null: ${MAX_REQUESTS_PER_FRAME + 1}`]);
  });
});

it.each([
  ['all', '3', '1 2'],
  ['later', '1 3', '2'],
] as const)('holds %s writes back, and no read, until they are resumed', async (which, atOnce, resumed) => {
  const world = new PipelineWorld();
  const ids = async () => (await world.sent()).map((frame) => frame.split(': ')[1]).join(' ');
  world.call(PUT);
  const resume = world.pipeline.holdWrites(which);
  for (const request of [PUT, GET]) world.call(request);
  expect(await ids()).toBe(atOnce);
  resume();
  expect(await ids()).toBe(resumed);
});
