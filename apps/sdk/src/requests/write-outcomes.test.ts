import { LARGE_BYTES } from '@latchkey/bytes';
import type { ClientRequest, ErrorBody } from '@latchkey/contracts';
import { describe, expect, it, vi } from 'vitest';
import { SessionLostError } from '../errors/latchkey-error.js';
import { REQUEST_TIMEOUT_MS, track } from '../test-support/client-world.js';
import { refusal } from '../test-support/fake-store.js';
import { refused } from '../test-support/lease-world.js';
import {
  ACQUIRE,
  BACKOFF_MS,
  GET,
  PipelineWorld,
  PUT,
  RELEASE,
  THROTTLED,
  WATCH,
} from '../test-support/pipeline-world.js';

const REQUESTS = { put: PUT, get: GET, watch: WATCH, acquire: ACQUIRE, release: RELEASE };
const codeOf = ({ state, value }: ReturnType<typeof track>): string =>
  state === 'rejected' ? Object(value).code : state;

describe('a refusal', () => {
  type Row = [keyof typeof REQUESTS, ErrorBody | ErrorBody['code'], first: string, repeat: string];

  // The last two columns say what follows for a first attempt, and for the repeat of one that got no response.
  it.each<Row>([
    ['put', 'UNAVAILABLE', 'again', 'again'],
    ['put', 'OVERLOADED', 'again', 'again'],
    ['put', 'OUTCOME_UNKNOWN', 'again', 'again'],
    ['put', { ...refusal('OUTCOME_UNKNOWN'), retry: 'never' }, 'OUTCOME_UNKNOWN', 'OUTCOME_UNKNOWN'],
    ['put', 'INTERNAL', 'again', 'again'],
    ['put', 'UNAUTHENTICATED', 'UNAUTHENTICATED', 'OUTCOME_UNKNOWN'],
    ['put', 'PERMISSION_DENIED', 'PERMISSION_DENIED', 'OUTCOME_UNKNOWN'],
    ['put', 'TOO_MANY', 'again', 'again'],
    ['put', refusal('TOO_MANY', { limit: 'leases' }), 'TOO_MANY', 'TOO_MANY'],
    ['put', 'SESSION_NOT_FOUND', 'again', 'OUTCOME_UNKNOWN'],
    ['put', 'SEQUENCE_ACKNOWLEDGED', 'SEQUENCE_ACKNOWLEDGED', 'SEQUENCE_ACKNOWLEDGED'],
    ['put', 'REVISION_MISMATCH', 'REVISION_MISMATCH', 'REVISION_MISMATCH'],
    ['release', 'PERMISSION_DENIED', 'PERMISSION_DENIED', 'OUTCOME_UNKNOWN'],
    ['release', 'SESSION_NOT_FOUND', 'SESSION_LOST', 'SESSION_LOST'],
    ['acquire', 'SEQUENCE_ACKNOWLEDGED', 'anew', 'anew'],
    ['get', 'PERMISSION_DENIED', 'PERMISSION_DENIED', 'PERMISSION_DENIED'],
    ['get', 'TOO_MANY', 'TOO_MANY', 'TOO_MANY'],
    ['get', THROTTLED, 'again', 'again'],
    ['get', 'SESSION_NOT_FOUND', 'SESSION_LOST', 'SESSION_LOST'],
    ['watch', THROTTLED, 'TOO_MANY', 'UNAVAILABLE'],
    ['watch', 'OUTCOME_UNKNOWN', 'OUTCOME_UNKNOWN', 'UNAVAILABLE'],
    ['watch', 'INTERNAL', 'INTERNAL', 'UNAVAILABLE'],
  ])('of a %s (%#) leads to a repeat or the right error', async (op, error, ...expected) => {
    const results: string[] = [];
    for (const isRepeat of [false, true]) {
      const world = new PipelineWorld();
      const outcome = world.call(REQUESTS[op]);
      await (isRepeat ? world.reconnect() : undefined);
      await world.sent();
      await world.respond(1, error);
      const ids = (await world.sent(BACKOFF_MS)).map((frame) => frame.slice(-1)).join();
      results.push({ '1': 'again', '2': 'anew' }[ids] ?? codeOf(outcome));
      const isSessionGone = error === 'SESSION_NOT_FOUND' && op !== 'get';
      expect(world.sessionRefused.mock.calls).toEqual(isSessionGone ? [['s1']] : []);
    }
    expect(results).toEqual(expected);
  });

  it.each(['a repeat', 'the credentials'])('of %s is the cause of the unknown outcome', async (subject) => {
    const world = new PipelineWorld();
    const outcome = world.call(PUT);
    await world.reconnect();
    if (subject === 'the credentials') world.pipeline.refuseAll(refused('PERMISSION_DENIED'));
    await world.respond(1, 'PERMISSION_DENIED');
    expect(outcome.value).toMatchObject({ code: 'OUTCOME_UNKNOWN', cause: { code: 'PERMISSION_DENIED' } });
  });

  it.each([
    [PUT, 'OUTCOME_UNKNOWN'],
    [GET, 'INTERNAL'],
  ])('as an internal error is repeated three times (%#), and then gives %s', async (request, code) => {
    const world = new PipelineWorld();
    const outcome = world.call(request);
    const states: string[] = [];
    for (const each of ['OVERLOADED', 'INTERNAL', 'INTERNAL', 'INTERNAL', 'INTERNAL'] as const) {
      await world.respond(1, refusal(each, { why: 'bug' }));
      await world.sent(BACKOFF_MS);
      states.push(outcome.state);
    }
    expect([states.indexOf('rejected'), outcome.value]).toMatchObject([4, { code, details: { why: 'bug' } }]);
  });

  it('counts only for an attempt that is in flight, whereas a late success always does', async () => {
    const world = new PipelineWorld();
    const outcome = world.call(PUT);
    await world.respond(1, 'UNAVAILABLE');
    await world.respond(1, 'REVISION_MISMATCH');
    await world.respond(2);
    await world.sent();
    await world.respond(1);
    expect([outcome, await world.sent(BACKOFF_MS)]).toEqual([{ state: 'resolved', value: { revision: 1 } }, []]);
  });
});

describe('a request that is given up', () => {
  type Step = (world: PipelineWorld) => unknown;
  const cut: Step = ({ pipeline }) => pipeline.disconnected();
  const refuse = (code: ErrorBody['code']) => (world: PipelineWorld) => world.respond(1, code).then(() => cut(world));
  const pasts: Record<string, Step> = {
    unsent: cut,
    'in flight': (world) => world.sent(),
    'cut off': (world) => world.sent().then(() => cut(world)),
    refused: refuse('UNAVAILABLE'),
    'in doubt': refuse('OUTCOME_UNKNOWN'),
    'in doubt, then refused': (world) => world.reconnect().then(() => refuse('UNAVAILABLE')(world)),
  };
  const ends: [string, Step, string][] = [
    ['its deadline', (world) => world.sent(REQUEST_TIMEOUT_MS), 'UNAVAILABLE'],
    ['a close', ({ pipeline }) => pipeline.close(), 'CLIENT_CLOSED'],
    // Credentials are refused only while there is no connection.
    [
      'a refusal of all',
      (world) => [cut(world), world.pipeline.refuseAll(refused('UNAUTHENTICATED'))],
      'UNAUTHENTICATED',
    ],
  ];

  it.each(ends)('at %s has an unknown outcome exactly if it is a write that may have arrived', async (_, end, code) => {
    for (const request of [PUT, RELEASE, GET] as ClientRequest[]) {
      for (const [name, past] of Object.entries(pasts)) {
        const world = new PipelineWorld();
        const outcome = world.call(request);
        await past(world);
        await end(world);
        await world.sent();
        const isUnknown = request !== GET && name !== 'unsent' && name !== 'refused';
        expect(codeOf(outcome), `${request.op}, ${name}`).toBe(isUnknown ? 'OUTCOME_UNKNOWN' : code);
        expect(world.pipeline.awaitsAnswers).toBe(false);
      }
    }
  });

  it.each<[ErrorBody['code'] | null, string | undefined, RegExp, string | undefined]>([
    [null, undefined, /\(no node answered\); request not executed$/, undefined],
    [null, 'n1 is down', /\(see details.endpoints\); request not executed$/, undefined],
    ['OVERLOADED', 'n1 is down', /\(last answer: OVERLOADED says the fake\)/, 'OVERLOADED'],
    ['TOO_MANY', undefined, /^TOO_MANY says the fake$/, undefined],
    ['INTERNAL', undefined, /taken effect$/, 'INTERNAL'],
    ['INTERNAL', 'n1 is down', /taken effect \(see details.endpoints\)$/, 'INTERNAL'],
  ])('after %s, while %s, says why', async (code, state, message, cause) => {
    const world = new PipelineWorld(state === undefined ? {} : { whyUnanswered: () => state });
    const outcome = world.call(PUT);
    await (code === null ? cut : refuse(code))(world);
    await world.sent(REQUEST_TIMEOUT_MS);
    expect([Object(outcome.value).message, Object(outcome.value).cause?.code]).toEqual([
      expect.stringMatching(message),
      cause,
    ]);
    expect(Object(outcome.value).details.endpoints).toBe(state);
  });

  it('is not sent afterwards, and later ones keep their own deadlines', async () => {
    const world = new PipelineWorld();
    world.pipeline.disconnected();
    const outcomes = [300, 100, 200, 400].map((deadlineMs) => world.call(PUT, { deadlineMs }));
    for (const count of [1, 2, 3]) {
      await world.sent(100);
      expect(outcomes.filter(({ state }) => state === 'rejected')).toHaveLength(count);
    }
    world.pipeline.connected();
    expect(await world.sent()).toEqual(['3 s1: 4']);
  });

  it.each([
    [true, true, true, 'pending'],
    [false, true, true, 'rejected'],
    [true, false, true, 'rejected'],
    [true, true, false, 'rejected'],
    [true, true, undefined, 'rejected'],
  ])(
    'on a busy link: %s, if sent: %s and awaited: %s, is %s past its deadline',
    async (isBusy, isSent, isAwaited, state) => {
      let isLinkBusy = isBusy;
      const world = new PipelineWorld({ isLinkBusy: () => isLinkBusy });
      if (!isSent) world.pipeline.disconnected();
      const outcome = world.call(GET, {
        deadlineMs: 100,
        ...(isAwaited !== undefined && { awaitsResponse: () => isAwaited }),
      });
      await world.sent(1_000);
      expect(outcome.state).toBe(state);
      isLinkBusy = false;
      await world.sent(250);
      expect(outcome.state).toBe('rejected');
    },
  );
});

describe('a session', () => {
  it('is asked for only by a write that needs one', () => {
    const sessionNeeded = vi.fn<() => void>();
    const world = new PipelineWorld({ sessionNeeded });
    for (const request of [GET, RELEASE, PUT]) {
      expect(sessionNeeded).not.toHaveBeenCalled();
      world.call(request);
    }
    expect(sessionNeeded).toHaveBeenCalledOnce();
  });

  it('stays with a write that was sent under it, and the others wait for the next', async () => {
    const world = new PipelineWorld();
    const error = new SessionLostError('lost');
    const outcomes = [world.call(PUT), world.call(RELEASE), world.call(RELEASE, { session: 'other' })];
    world.pipeline.endSession('unrelated', error);
    expect(await world.sent()).toEqual(['0 s1: 1 2', '0 other: 3']);
    world.pipeline.endSession('s1', error);
    world.call(PUT);
    world.call(GET);
    expect([await world.sent(), outcomes.map(codeOf)]).toEqual([['0 null: 5'], ['pending', 'SESSION_LOST', 'pending']]);
    world.pipeline.setSession('s2');
    await world.reconnect();
    expect(await world.sent()).toEqual(['0 s1: 1', '0 other: 3 5']);
    await world.respond(1);
    expect(await world.sent()).toEqual(['2 s2: 4']);
  });

  it('that was gone before a write arrived is replaced for it, in the order of the calls', async () => {
    const world = new PipelineWorld();
    for (const request of [PUT, PUT]) world.call(request);
    await world.sent();
    world.pipeline.setSession(null);
    for (const id of [2, 1]) await world.respond(id, 'SESSION_NOT_FOUND');
    world.pipeline.setSession('s2');
    expect(await world.sent()).toEqual(['0 s2: 1 2']);
  });

  it('that cannot be granted fails only the writes that wait for it', async () => {
    const world = new PipelineWorld();
    const sent = world.call(PUT);
    await world.sent();
    world.pipeline.setSession(null);
    const outcomes = [sent, world.call(PUT), world.call(GET)];
    world.pipeline.refuseWaitingWrites(refused('TOO_MANY'));
    await world.sent();
    expect(outcomes.map(codeOf)).toEqual(['pending', 'TOO_MANY', 'pending']);
  });

  it('that is lost under a request of a lease passes on the details', async () => {
    const world = new PipelineWorld();
    const outcome = world.call(RELEASE);
    await world.respond(1, refusal('SESSION_NOT_FOUND', { lease: 's1' }));
    expect(outcome.value).toMatchObject({ details: { lease: 's1' } });
  });

  it('is not blamed for a request that was sent without it', async () => {
    const world = new PipelineWorld();
    const outcome = track(world.pipeline.call(RELEASE));
    await world.respond(1, 'SESSION_NOT_FOUND');
    expect([codeOf(outcome), world.sessionRefused.mock.calls]).toEqual(['SESSION_LOST', []]);
  });
});

describe('a cancelled request', () => {
  it('that has not been sent fails at once', async () => {
    const world = new PipelineWorld();
    const { id, result, cancel } = world.pipeline.submit(ACQUIRE);
    cancel();
    await expect(result).rejects.toMatchObject({ code: 'CANCELLED', retry: 'safe' });
    expect([id, await world.sent()]).toEqual([1, []]);
  });

  it.each<[string, (world: PipelineWorld) => Promise<void>]>([
    ['resolved', (world) => world.respond(1)],
    ['UNAVAILABLE', (world) => world.respond(1, 'UNAVAILABLE')],
    ['CANCELLED', (world) => world.reconnect()],
  ])('in flight is cancelled once at the node, is never repeated, and is %s', async (expected, end) => {
    const world = new PipelineWorld();
    const { result, cancel } = world.pipeline.submit(ACQUIRE);
    const outcome = track(result);
    await world.sent();
    cancel();
    cancel();
    await world.sent();
    expect([outcome.state, world.frames.at(-1)?.[2]]).toEqual(['pending', [[2, { op: 'cancel', request: 1 }]]]);
    await end(world);
    expect([codeOf(outcome), await world.sent(BACKOFF_MS)]).toEqual([expected, []]);
  });

  it('that has its response stays as it is', async () => {
    const world = new PipelineWorld();
    const { cancel } = world.pipeline.submit(ACQUIRE);
    await world.respond(1);
    cancel();
    expect(await world.sent()).toHaveLength(1);
  });
});

it('refuses new requests while all are refused, and for good after a close', async () => {
  const world = new PipelineWorld();
  const { pipeline } = world;
  pipeline.refuseAll(refused('UNAUTHENTICATED'));
  const { id, result, cancel } = pipeline.submit(PUT);
  cancel();
  await expect(result).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
  pipeline.refuseAll(null);
  const admitted = world.call(PUT);
  pipeline.refuseAll(null);
  expect([id, await world.sent(), admitted.state]).toEqual([0, ['0 s1: 1'], 'pending']);
  const outcomes = [world.call(PUT, { afterAllEarlier: true })];
  pipeline.close();
  outcomes.push(world.call(PUT));
  expect([await world.sent(), outcomes.map(codeOf)]).toEqual([[], ['CLIENT_CLOSED', 'CLIENT_CLOSED']]);
  expect(world.clock.armedTimerCount).toBe(0);
});

it('repeats after the shortest pause again, once a request has succeeded', async () => {
  const world = new PipelineWorld();
  const pausesMs: number[] = [];
  for (const id of [1, 2]) {
    world.call(PUT);
    await world.respond(id, 'OVERLOADED');
    const [refusedAtMs, count] = [world.clock.nowMs(), world.frames.length];
    await world.clock.until(() => world.frames.length > count);
    pausesMs.push(world.clock.nowMs() - refusedAtMs);
    await world.respond(id);
  }
  expect(pausesMs[1]).toBe(pausesMs[0]);
});

it('awaits nothing under the old id of a request that it has sent under a new one', async () => {
  const world = new PipelineWorld();
  const outcome = world.call(ACQUIRE);
  await world.respond(1, 'SEQUENCE_ACKNOWLEDGED');
  await world.sent(BACKOFF_MS);
  await world.respond(2);
  expect([outcome.state, world.pipeline.awaitsAnswers]).toEqual(['resolved', false]);
});

it.each(['a repeat', 'a move to the leader'])('leaves no timer if it is closed while it waits for %s', async (wait) => {
  const world = new PipelineWorld({ expectMove: () => 100 });
  world.call(wait === 'a repeat' ? PUT : { ...PUT, value: new Uint8Array(LARGE_BYTES) });
  await (wait === 'a repeat' ? world.respond(1, 'OVERLOADED') : world.sent());
  world.pipeline.close();
  expect(world.clock.armedTimerCount).toBe(0);
});
