import { getEventListeners } from 'node:events';
import { MAX_WATCHES_PER_CONNECTION, type WatchMessage, type WireEvent } from '@latchkey/contracts';
import { describe, expect, it } from 'vitest';
import { microtasksDone, VirtualClock } from '../../../../test/support/virtual-clock.js';
import { LatchkeyError } from '../errors/latchkey-error.js';
import type { RequestPort } from '../requests/request-port.js';
import type { Subscription, SubscriptionOptions } from './subscription.js';
import { eventRevision, WATCH_BUFFER_HIGH } from './watch-buffer.js';
import { TOO_MANY_WATCHES_PAUSE_MS, WATCH_REOPEN_MS, WatchHub } from './watch-hub.js';

type Sent = { readonly request: Record<string, unknown>; resolve(result: unknown): void; reject(error: unknown): void };

const range = { key: 'k' };
const created = (revision: number): WatchMessage => ({ type: 'created', revision });
const progress = (revision: number): WatchMessage => ({ type: 'progress', revision });
const events = (...revisions: number[]): WatchMessage => ({
  type: 'events',
  revision: revisions.at(-1) ?? 0,
  events: revisions.map((revision): WireEvent => ({ type: 'delete', key: 'k', revision, previous: null })),
});
const failure = (code: LatchkeyError['code'], retry: LatchkeyError['retry'] = 'never', details = {}): LatchkeyError =>
  new LatchkeyError(code, code, { retry, details });
const ended = ({ code, retry, details, message }: LatchkeyError): WatchMessage =>
  ({ type: 'ended', error: { code, retry, details, message } }) as WatchMessage;

/** What the next read gives without a further message: revisions, the code of an error, or null at the end. */
const read = (subscription: Subscription): Promise<unknown> =>
  soon(subscription.next().then((batch) => batch?.map(eventRevision) ?? null));
const soon = (call: Promise<unknown>): Promise<unknown> =>
  Promise.race([call.catch((error: unknown) => Object(error).code ?? error), microtasksDone().then(() => 'waits')]);

/** The test plays the node. The id of a request is its position, from 1. */
function setUp() {
  const clock = new VirtualClock({ isForSdk: true });
  const [sent, changes] = [new Array<Sent>(), new Array<string>()];
  const port = { hasRoom: true };
  const submit = (request: Sent['request']) => {
    const result = new Promise((resolve, reject) => void sent.push({ request, resolve, reject }));
    return { id: port.hasRoom ? sent.length : 0, result };
  };
  const requests = { submit, call: (request: Sent['request']) => submit(request).result } as unknown as RequestPort;
  const hub = new WatchHub(requests, clock, (reason) => changes.push(reason));
  hub.connected();
  const watch = (options: Partial<SubscriptionOptions> = {}): Subscription => hub.subscribe({ range, ...options });
  const tell = (id: number, ...messages: WatchMessage[]): void => hub.frame(messages.map((message) => [id, message]));
  const respond = (id: number, response: Error | object): Promise<void> => {
    if (response instanceof Error) sent[id - 1]?.reject(response);
    else sent[id - 1]?.resolve(response);
    return microtasksDone();
  };
  const ops = (): string[] =>
    sent.map(({ request }) => [request['op'], request['fromRevision'] ?? request['watchId'] ?? []].flat().join(' '));
  return { clock, hub, requests, sent, changes, port, watch, tell, respond, ops };
}

describe('a watch', () => {
  it('goes on after each reconnect where it was, and drops what comes twice or on an old connection', async () => {
    const { hub, watch, tell, respond, ops, sent } = setUp();
    const subscription = watch({ previous: true });
    const reconnect = (): void => {
      hub.disconnected();
      hub.connected();
      hub.connected();
    };
    expect([subscription.receivedThrough, sent[0]?.request, await soon(subscription.opened())]).toStrictEqual([
      null,
      { op: 'watch', range, previous: true },
      'waits',
    ]);
    const opened = subscription.opened();
    tell(1, created(5));
    reconnect();
    await respond(1, failure('UNAVAILABLE'));
    tell(1, events(99));
    tell(2, created(9), events(5, 6), events(6), events(), events(7));
    expect([await soon(opened), await read(subscription), subscription.receivedThrough]).toEqual([
      undefined,
      [6, 7],
      7,
    ]);
    expect(subscription.createdAtRevision).toBe(5);
    tell(2, progress(8), progress(3));
    reconnect();
    expect([ops(), hub.size, await soon(subscription.opened())]).toEqual([
      ['watch', 'watch 6', 'watch 9'],
      1,
      undefined,
    ]);
  });

  it('is opened only on a connection', () => {
    const { hub, watch, ops, sent } = setUp();
    hub.leaderKnown(true);
    hub.disconnected();
    watch({ fromRevision: 3 });
    const unconnected = new WatchHub({} as RequestPort, hub.clock);
    expect([ops(), hub.contact.hasLeader, unconnected.subscribe({ range }).wantsEvents]).toEqual([[], false, true]);
    hub.connected();
    expect(sent.map(({ request }) => request)).toStrictEqual([{ op: 'watch', range, fromRevision: 3 }]);
  });

  it('gives its readers the events in turn, and is at rest only while one waits on a served watch', async () => {
    const { watch, tell } = setUp();
    const subscription = watch();
    const reads = [subscription.next(), subscription.next()].map(async (next) => (await next)?.map(eventRevision));
    const atRest = [[], [created(1), events(1)], [events(2), events(3)]].map(
      (messages) => (tell(1, ...messages), subscription.isAtRest),
    );
    expect([atRest, await soon(Promise.all(reads))]).toEqual([
      [false, true, false],
      [[2], [3]],
    ]);
    const last = subscription.next();
    tell(1, ended(failure('UNAVAILABLE', 'safe')));
    expect(subscription.isAtRest).toBe(false);
    subscription.end(failure('INTERNAL'));
    expect(await soon(last)).toBe('INTERNAL');
  });

  it.each([false, true])(
    'pauses for a slow reader, and goes on without a gap unless it has ended: %s',
    async (hasEnded) => {
      const { hub, watch, tell, ops } = setUp();
      const subscription = watch();
      const revisions = Array.from({ length: WATCH_BUFFER_HIGH }, (_, at) => at + 2);
      tell(1, created(1), events(...revisions.slice(0, -1)));
      expect(ops()).toEqual(['watch']);
      tell(1, events(...revisions.slice(-1)));
      subscription.receive(events(5_000));
      hub.connected();
      if (hasEnded) subscription.end(failure('COMPACTED'));
      expect([await read(subscription), await read(subscription), subscription.isAtRest]).toEqual([
        revisions,
        hasEnded ? 'COMPACTED' : 'waits',
        false,
      ]);
      expect(ops()).toEqual(['watch', 'unwatch 1', ...(hasEnded ? [] : [`watch ${WATCH_BUFFER_HIGH + 2}`])]);
    },
  );

  it.each<[LatchkeyError, boolean, number | null]>([
    [failure('UNAVAILABLE', 'safe'), false, 0],
    [failure('OUTCOME_UNKNOWN', 'onlyIfIdempotent'), false, 0],
    [failure('OVERLOADED', 'safe', { limit: 'requestRate', retryAfterMs: 70 }), false, 70],
    [failure('FUTURE_REVISION'), true, 0],
    [failure('FUTURE_REVISION'), false, null],
    [failure('TOO_MANY', 'safe'), true, 0],
    [failure('TOO_MANY', 'safe'), false, null],
    [failure('COMPACTED'), true, null],
  ])('that ends with %s, having run: %s, is opened again after %s ms more', async (error, hasRun, delayMs) => {
    const { clock, watch, tell, ops } = setUp();
    const subscription = watch({ fromRevision: 3 });
    tell(1, ...(hasRun ? [progress(2)] : []), ended(error));
    await clock.advance(WATCH_REOPEN_MS + (delayMs ?? 0) - 1);
    expect(ops().lastIndexOf('watch 3')).toBe(0);
    await clock.advance(1);
    expect([ops().at(-1), await read(subscription)]).toEqual(
      delayMs === null ? ['unwatch 1', error.code] : ['watch 3', 'waits'],
    );
  });

  it.each<[Error, boolean, unknown, string[]]>([
    [failure('PERMISSION_DENIED'), true, 'PERMISSION_DENIED', ['unwatch 1']],
    [failure('COMPACTED'), true, undefined, ['unwatch 1']],
    [failure('OVERLOADED', 'safe'), false, 'waits', ['watch']],
    [Object.assign(new Error('a bug'), { code: 'bug', retry: 'safe' }), true, 'bug', ['unwatch 1']],
  ])('whose request fails with %s, sent: %s, is opened with %s', async (thrown, hasRoom, outcome, later) => {
    const { clock, port, watch, respond, ops } = setUp();
    port.hasRoom = hasRoom;
    const opened = watch()
      .opened()
      .catch((error: unknown) => Object(error).code);
    await respond(1, thrown);
    await clock.advance(WATCH_REOPEN_MS);
    expect([await soon(opened), ops().slice(1)]).toEqual([outcome, later]);
  });

  it('is not opened again any sooner because its reader takes what it has', async () => {
    const { watch, tell, ops } = setUp();
    const subscription = watch({ fromRevision: 3 });
    tell(1, events(3), ended(failure('OVERLOADED', 'safe')));
    expect([await read(subscription), ops()]).toEqual([[3], ['watch 3']]);
  });

  it('ends once: by its signal, a refusal of all, or a close', async () => {
    const { clock, hub, watch, tell, ops } = setUp();
    const cancel = new AbortController();
    const [cancelled, refused] = [watch({ signal: cancel.signal }), watch()];
    const waiting = cancelled.next();
    tell(2, created(1));
    cancel.abort();
    cancelled.end(failure('INTERNAL'));
    cancelled.refused(failure('UNAVAILABLE', 'safe'));
    const early = watch({ signal: cancel.signal });
    hub.refuseAll(failure('UNAUTHENTICATED'));
    const [during, armed] = [watch(), clock.armedTimerCount];
    hub.refuseAll(null);
    const closed = watch();
    hub.refuseAll(null);
    expect([closed.wantsEvents, hub.room, armed, refused.isAtRest]).toEqual([
      true,
      MAX_WATCHES_PER_CONNECTION - 1,
      0,
      false,
    ]);
    hub.close();
    const all = [cancelled, early, refused, during, closed, watch()];
    expect([await waiting, ...(await Promise.all(all.map(read)))]).toEqual([
      null,
      null,
      null,
      'UNAUTHENTICATED',
      'UNAUTHENTICATED',
      null,
      'CLIENT_CLOSED',
    ]);
    expect(await Promise.all(all.slice(0, 4).map((each) => soon(each.opened())))).toEqual([
      undefined,
      undefined,
      undefined,
      'UNAUTHENTICATED',
    ]);
    expect([ops(), hub.size]).toEqual([['watch', 'watch', 'unwatch 1', 'unwatch 2', 'watch', 'unwatch 5'], 0]);
  });

  it('leaves no listener on its signal, and the close leaves no timer', () => {
    const { clock, hub, watch } = setUp();
    const { signal } = new AbortController();
    watch({ signal });
    hub.contact.follow(() => undefined);
    hub.close();
    expect([getEventListeners(signal, 'abort'), clock.armedTimerCount]).toEqual([[], 0]);
  });

  it('is not closed on the node if its request was never sent', async () => {
    const { port, watch, respond, ops } = setUp();
    port.hasRoom = false;
    const subscription = watch();
    await respond(1, failure('TOO_MANY'));
    expect([await read(subscription), ops()]).toEqual(['TOO_MANY', ['watch']]);
  });
});

describe("the client's later writes", () => {
  function holding(options: Partial<SubscriptionOptions> = {}) {
    const world = setUp();
    const holds = new Set<string>();
    Object.assign(world.requests, { holdWrites: (which: string) => (holds.add(which), () => holds.delete(which)) });
    return { ...world, holds, subscription: world.watch(options) };
  }

  it.each([
    [{}, ['later']],
    [{ fromRevision: 3 }, []],
    [{ givesWay: true }, []],
  ])('wait for a watch with %j only if it begins now', (options, expected) => {
    expect([...holding(options).holds]).toEqual(expected);
  });

  it.each([
    [created(1), 0],
    [ended(failure('PERMISSION_DENIED')), 0],
    [ended(failure('OVERLOADED', 'safe')), 0],
    [ended(failure('UNAVAILABLE', 'safe')), 1],
  ])('go out once the watch is open or over, or the node has no room for it (%#)', (message, count) => {
    const { holds, tell } = holding();
    tell(1, message);
    expect(holds.size).toBe(count);
  });
});

describe('a watch that gives way', () => {
  it("ends for another kind at the client's limit", async () => {
    const { hub, clock, watch } = setUp();
    watch({ givesWay: true }).end(null);
    const yielding = watch({ givesWay: true });
    for (let count = 1; count < MAX_WATCHES_PER_CONNECTION; count += 1) watch();
    expect([await read(watch({ givesWay: true })), yielding.wantsEvents]).toEqual(['TOO_MANY', true]);
    expect([watch().wantsEvents, await read(yielding)]).toEqual([true, 'TOO_MANY']);
    await expect(watch().next()).rejects.toMatchObject({ retry: 'safe', details: { limit: 'watches' } });
    const [pausedMs] = await Promise.all([hub.pause().then(() => clock.nowMs()), clock.advance(5_000)]);
    expect(pausedMs).toBe(TOO_MANY_WATCHES_PAUSE_MS);
  });

  it.each([
    ['TOO_MANY', 'watches', [false, true, true], [true, true, false]],
    ['TOO_MANY', 'watches', [true, true, true], [false, true, true]],
    ['TOO_MANY', 'watches', [false, false, false], [false, true, true]],
    ['TOO_MANY', 'leases', [false, true, true], [false, true, true]],
    ['INTERNAL', 'watches', [false, true, true], [false, true, true]],
  ] as const)('after %s of %s for the first of %j leaves %j', async (code, limit, kinds, expected) => {
    const { watch, respond, tell, ops } = setUp();
    const all = kinds.map((givesWay) => watch({ givesWay }));
    // The second takes no room at the node for now.
    tell(2, ended(failure('UNAVAILABLE', 'safe')));
    await respond(1, failure(code, 'never', { limit }));
    expect([all.map(({ wantsEvents }) => wantsEvents), ops().at(-1)]).toEqual([
      expected,
      expected[0] ? 'watch' : 'unwatch 1',
    ]);
  });
});

describe('another history', () => {
  it('ends the watches that have a revision, and refuses one from before', async () => {
    const { hub, watch, changes } = setUp();
    const [placed, fresh] = [watch({ fromRevision: 3 }), watch()];
    for (const id of ['a', null, 'a']) hub.history.announced(id);
    expect(changes).toEqual([]);
    hub.history.announced('b');
    await expect(placed.next()).rejects.toMatchObject({ code: 'COMPACTED', details: { reason: 'historyChanged' } });
    const later = [watch({ historyEpoch: 0 }), watch({ historyEpoch: 1 }), watch(), fresh];
    expect([await Promise.all(later.map(read)), changes.length]).toEqual([['COMPACTED', 'waits', 'waits', 'waits'], 1]);
  });

  it.each([
    [{ key: 'a' }, 'a', 8, 1],
    [{ prefix: 'p' }, 'p', 9, 0],
    [{ prefix: '' }, '\0', 9, 0],
    [{ from: 'f', to: 'g' }, 'f', 9, 0],
  ])('is looked for, once, when a watch of %j begins in the past', async (watched, key, revision, epoch) => {
    const { hub, watch, tell, sent, respond } = setUp();
    watch({ range: watched });
    tell(1, created(9), created(9), progress(3), ended(failure('UNAVAILABLE', 'safe')));
    watch({ range: watched });
    tell(2, created(7), created(7), progress(20));
    expect(sent.slice(2).map(({ request }) => request)).toEqual([{ op: 'range', range: { key }, keysOnly: true }]);
    await respond(3, { revision });
    hub.history.watchCreated(7, key);
    expect([hub.history.epoch, sent.filter(({ request }) => request['op'] === 'range').length]).toEqual([
      epoch,
      2 - epoch,
    ]);
  });

  it.each([
    ['a', true],
    [null, false],
  ])('with a lower revision and the id %s counts as a rollback: %s', async (id, isRolledBack) => {
    const { hub, respond } = setUp();
    const { history } = hub;
    history.announced(id);
    expect([history.id, history.isRolledBack]).toEqual([id, false]);
    history.saw(9);
    history.watchCreated(1, 'k');
    await respond(1, { revision: 1 });
    expect([history.epoch, history.isRolledBack]).toEqual([1, isRolledBack]);
    for (const each of ['a', 'b']) history.announced(each);
    expect([history.id, history.isRolledBack]).toEqual(['b', false]);
  });

  it('is looked for until a leader responds, and counts once however it is noticed', async () => {
    const { hub, clock, respond, sent } = setUp();
    const { history } = hub;
    const suspect = (): void => {
      history.saw(9);
      history.watchCreated(1, 'k');
    };
    history.announced('a');
    suspect();
    await respond(1, failure('PERMISSION_DENIED'));
    await clock.advance(250);
    expect(sent).toHaveLength(1);
    suspect();
    await respond(2, failure('UNAVAILABLE'));
    suspect();
    expect(sent).toHaveLength(2);
    await clock.advance(250);
    history.announced('b');
    await respond(3, { revision: 1 });
    expect([history.epoch, sent.length]).toEqual([1, 3]);
    history.announced(null);
    suspect();
    await respond(4, { revision: 1 });
    history.announced('c');
    expect(history.epoch).toBe(2);
  });
});
