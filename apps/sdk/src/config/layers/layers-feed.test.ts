import { SECRET_MASK, type WireRange } from '@latchkey/contracts';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { microtasksDone } from '../../../../../test/support/virtual-clock.js';
import { ClientClosedError } from '../../errors/latchkey-error.js';
import { track } from '../../test-support/client-world.js';
import { refused } from '../../test-support/lease-world.js';
import { SEALED, sourced, StoredSettings } from '../../test-support/stored-settings.js';
import type { FeedParts, FeedState } from '../live/config-feed.js';
import { isWithin, rangeOf } from '../live/settings-object.js';
import { LayersFeed, readLayers } from './layers-feed.js';

const LAYERS = ['base', 'app'];
const PATH = 'net/http/limits';
const [BASE_MAX, APP_MAX] = [`base/${PATH}/max`, `app/${PATH}/max`];
const RETRIED = ['UNAVAILABLE', 'OVERLOADED', 'FUTURE_REVISION'] as const;

function feedOf(path = PATH, more: Partial<FeedParts> = {}) {
  const store = new StoredSettings();
  const parts: FeedParts = {
    ...{ requests: store.requests.port, watches: store.watches },
    rangeOf: (keyPrefix) => rangeOf(keyPrefix, path),
    includes: (key) => isWithin(path, key),
    ...more,
  };
  return { store, parts, feed: new LayersFeed(parts, LAYERS, 'parts') };
}

/** A feed that has given its first state, and waits for a write. */
async function following(path = PATH, more: Partial<FeedParts> = {}) {
  const { store, feed } = feedOf(path, more);
  store.write({ [BASE_MAX]: 1, [APP_MAX]: 2 });
  await store.finish(feed.next());
  const next = track(feed.next());
  await store.settle();
  /** Lets the watch or the following read fail. */
  const fail = async (step: string, error: Error) => {
    store.write({ [APP_MAX]: 3 });
    if (step === 'watch') store.openWatches[0]?.end(error);
    else await store.deliver(store.openWatches[1]).then(() => store.requests.respond('range', error));
    await microtasksDone();
  };
  return { store, feed, next, fail };
}

const NAMES = ['net', 'net/dns', 'net/http', PATH, `${PATH}-old`, `${PATH}/max`, `${PATH}/min`, 'zone'];
const keys = fc.constantFrom(...[...LAYERS, 'other'].flatMap((layer) => NAMES.map((name) => `${layer}/${name}`)));
const values = fc.constantFrom<unknown>(undefined, 1, 2, { limits: { max: 3 } }, { http: { limits: { min: 4 } } });
const steps = fc.oneof(
  { weight: 4, arbitrary: fc.dictionary(keys, values, { minKeys: 1, maxKeys: 3 }) },
  { weight: 6, arbitrary: fc.constantFrom('serve', 'serve', 'settle', 0, 1) },
  fc.constantFrom('compact', 'restore', 'outage'),
);

describe('the feed of layers', () => {
  it.each([PATH, `${PATH}/`, 'net', ''])(
    'at "%s" gives only states that existed and misses no write, however writes, reads and watches interleave',
    async (path) => {
      const property = fc.property(fc.array(steps, { minLength: 10, maxLength: 30 }), async (given) => {
        const { store, feed } = feedOf(path);
        const states: FeedState[] = [];
        const follow = async () => {
          for (let state = await feed.next(); state !== null; state = await feed.next()) states.push(state);
        };
        const ended = track(follow());
        const settle = async () => {
          for (const pause of store.pauses) pause.resolve();
          await store.settle();
          expect([feed.isAtRest, store.openWatches.length]).toEqual([true, LAYERS.length]);
          expect(states.at(-1)?.historyEpoch).toBe(store.history.epoch);
          expect(sourced(states.at(-1)?.settings)).toEqual(store.viewAt(store.revision, LAYERS, path));
        };
        for (const step of given) {
          if (typeof step === 'object') store.write(step);
          else if (typeof step === 'number') await store.deliver(store.openWatches[step]);
          else if (step === 'serve') await store.serve();
          else if (step === 'settle') await settle();
          else if (step === 'restore') store.history.epoch += 1;
          else store.openWatches[0]?.end(refused(step === 'compact' ? 'COMPACTED' : 'UNAVAILABLE'));
          await microtasksDone();
        }
        await settle();
        for (const { revision, settings } of states)
          expect(sourced(settings)).toEqual(store.viewAt(revision, LAYERS, path));
        feed.stop();
        await microtasksDone();
        expect([ended.state, store.openWatches]).toEqual(['resolved', []]);
      });
      await fc.assert(property, { numRuns: 25 });
    },
  );

  it('skips the siblings of its path, and counts the keys that the state is made from', async () => {
    const { store, next } = await following();
    const count = store.requests.sent.length;
    store.write({ [`app/${PATH}-old`]: 1, 'base/net/dns': 1 });
    store.write({ 'base/net/dns': undefined });
    await store.settle();
    expect([next.state, store.requests.sent.length]).toEqual(['pending', count]);
    store.write({ 'base/net/dns': 1, 'base/net': {} });
    await store.settle();
    expect(next.value).toMatchObject({ revision: 4, keyCount: 3 });
  });

  it.each<[string, (prefix: string) => WireRange, WireRange]>([
    ['a prefix', (prefix) => ({ prefix: `${prefix}net` }), { prefix: 'config/app/net' }],
    [
      'a folder',
      (prefix) => ({ prefix: `${prefix}net/http/` }),
      { from: 'config/app/net', to: 'config/app/net/http0' },
    ],
    ['a key', (prefix) => ({ key: `${prefix}net` }), { key: 'config/app/net' }],
  ])('watches no more than it needs for %s', async (_, given, range) => {
    const { store } = await following('net', { rangeOf: given });
    expect(store.watched.at(-1)?.options).toEqual({ range, fromRevision: 2, historyEpoch: 3 });
  });

  it.each([
    ['to an overridden setting', { [BASE_MAX]: 5 }, true],
    ['of the same value', { [APP_MAX]: 2 }, false],
    ['that uncovers a layer', { [APP_MAX]: undefined }, false],
  ])('tells whether a write %s is overridden', async (_, write, isOverridden) => {
    const { store, next } = await following();
    store.write(write);
    await store.settle();
    expect(next.value).toMatchObject({ revision: 2, isOverridden });
  });

  it('reads again at once after a restore, also one during a read, and calls nothing overridden', async () => {
    const { store, feed, next } = await following();
    store.history.epoch = 4;
    await store.deliver(store.openWatches[0]);
    store.history.epoch = 5;
    await store.settle();
    expect([next.value, await store.finish(feed.next())]).toMatchObject([
      { historyEpoch: 4, isOverridden: false },
      { historyEpoch: 5, isOverridden: false },
    ]);
  });

  it('is at rest only while a node serves all its watches', async () => {
    const { store, feed } = feedOf();
    const seen = [feed.isAtRest];
    await store.finish(feed.next());
    void feed.next();
    for (const subscription of store.openWatches)
      seen.push(await store.deliver(subscription).then(() => feed.isAtRest));
    store.write({ [APP_MAX]: 1 });
    await store.deliver(store.openWatches[1]);
    expect([...seen, feed.isAtRest]).toEqual([false, false, true, false]);
  });

  it('keeps to the time-out in its first read, which may be tried again', async () => {
    const { store, feed } = feedOf();
    const first = track(feed.next());
    await store.requests.respond('range', refused('UNAVAILABLE'));
    expect(first).toMatchObject({ state: 'rejected', value: { code: 'UNAVAILABLE' } });
    expect(await store.finish(feed.next())).toMatchObject({ revision: 0, settings: [], isOverridden: false });
    expect(store.requests.sent.filter(({ options }) => options?.awaitsResponse !== undefined)).toEqual([]);
  });

  it('waits for the response to a later read until it is stopped', async () => {
    const { store, feed } = await following();
    store.write({ [APP_MAX]: 3 });
    await store.deliver(store.openWatches[1]);
    const { options } = store.requests.last('range');
    expect(options?.awaitsResponse?.()).toBe(true);
    feed.stop();
    expect(options?.awaitsResponse?.()).toBe(false);
  });

  it('opens no watch if it is stopped during its first read', async () => {
    const { store, feed } = feedOf();
    const first = feed.next();
    feed.stop();
    await store.finish(first);
    expect([await store.finish(feed.next()), store.watched]).toEqual([null, []]);
  });

  it('ends without a read when the client ends a watch', async () => {
    const { store, next } = await following();
    store.openWatches[0]?.end(null);
    await microtasksDone();
    expect([next, store.openWatches]).toEqual([{ state: 'resolved', value: null }, []]);
  });
});

describe.each(['watch', 'read'])('the feed of layers whose %s fails', (step) => {
  it.each(RETRIED)('with %s pauses, and then gives the write', async (code) => {
    const { store, feed, next, fail } = await following();
    await fail(step, refused(code));
    expect([next.state, feed.isAtRest, store.openWatches, store.requests.open]).toEqual(['pending', false, [], []]);
    store.pauses[0]?.resolve();
    await store.settle();
    expect(next.value).toMatchObject({ revision: 2, settings: [{ value: 3 }] });
  });

  it('watches no more if it is stopped during the pause', async () => {
    const { store, feed, next, fail } = await following();
    await fail(step, refused('UNAVAILABLE'));
    feed.stop();
    store.pauses[0]?.resolve();
    await microtasksDone();
    expect([next, store.openWatches]).toEqual([{ state: 'resolved', value: null }, []]);
  });

  it.each([
    [new ClientClosedError(), { state: 'resolved', value: null }],
    [refused('PERMISSION_DENIED'), { state: 'rejected', value: { code: 'PERMISSION_DENIED' } }],
  ] as const)('with $code ends', async (error, outcome) => {
    const { store, next, fail } = await following();
    await fail(step, error);
    expect([next, store.openWatches]).toMatchObject([outcome, []]);
  });
});

describe('a read of layers', () => {
  it('finds a key in an object above it', async () => {
    const { store, parts } = feedOf(PATH, { rangeOf: (keyPrefix) => ({ key: keyPrefix + PATH }) });
    store.write({ [`base/${PATH}`]: 1, 'app/net': { http: { limits: 2 } } });
    const { settings } = await store.finish(readLayers(parts, LAYERS, 'get'));
    expect(settings).toMatchObject([{ namespace: 'app', key: PATH, value: 2, revision: 1 }]);
  });

  it('of no layer is empty', async () => {
    expect(await readLayers(feedOf().parts, [], 'list')).toEqual({ revision: 0, keyCount: 0, settings: [] });
  });

  it('lists no sibling that its range covers', async () => {
    const { store, parts } = feedOf();
    store.write({ [APP_MAX]: 1, [`app/${PATH}-old`]: 1 });
    const { settings } = await store.finish(readLayers(parts, LAYERS, 'list'));
    expect(settings.map(({ key }) => key)).toEqual([`${PATH}/max`]);
  });

  it.each([
    [true, `secret of ${APP_MAX}`, ['app']],
    [false, SECRET_MASK, []],
  ])('with `reveal: %s` reveals no more than it shows', async (reveal, value, asked) => {
    const { store, parts } = feedOf(PATH, { reveal });
    store.write({ [BASE_MAX]: SEALED, [APP_MAX]: SEALED });
    const { settings } = await store.finish(readLayers(parts, LAYERS, 'parts'));
    expect(settings).toMatchObject([{ value, secret: true }]);
    expect(store.requests.sent.flatMap(({ request }) => Object(request).namespace ?? [])).toEqual(asked);
  });
});
