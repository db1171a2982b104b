import { SECRET_MASK } from '@latchkey/contracts';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { toJsonBytes } from '../../kv/text-codec.js';
import { SEALED, sourced, StoredSettings } from '../../test-support/stored-settings.js';
import type { FeedState } from './config-feed.js';
import { LiveSource } from './live-source.js';

const PATH = 'http/limits';
const KEYS = ['app/http/limits/a', 'app/http/limits/b', 'app/http/limits-old', 'base/http/limits/a', 'base/http'];

function sourceOf(namespaces: readonly string[], more: object = {}) {
  const store = new StoredSettings();
  const parts = { requests: store.requests.port, watches: store.watches, namespaces, path: PATH, options: {} };
  const source = new LiveSource(Object({ ...parts, ...more }));
  const present = async (): Promise<FeedState> =>
    (await store.finish(source.feed().next())) ?? expect.fail('the feed has no first state');
  return { store, source, present };
}

const change = (key: string, value?: unknown) => ({ key, value: value === undefined ? null : toJsonBytes(value) });

it.each([
  [['app'], undefined, PATH, false],
  [['app'], false, PATH, false],
  [['app'], true, 'http', false],
  [['app'], true, PATH, true],
  [['base', 'app'], true, 'http', true],
])('merges %j (layered: %s) at %s: %s', async (namespaces, isLayered, path, isMerged) => {
  const { store, source, present } = sourceOf(namespaces, { isLayered, path });
  store.write({ 'app/http': { limits: 1 } });
  const { settings } = await present();
  expect([source.isMerged, settings.map(({ key }) => key)]).toEqual([
    isMerged,
    isMerged || path === 'http' ? [path] : [],
  ]);
});

it("takes from a candidate only the object's own namespaces", () => {
  const { source } = sourceOf(['base', 'app']);
  const [base, app, other] = ['base', 'app', 'other'].map((namespace) => ({ namespace, changes: [change(namespace)] }));
  const layersOf = (first: object | undefined, otherLayers?: unknown[]) =>
    source.layersOf(Object({ id: 7, ...first, otherLayers }));
  expect([layersOf(app), layersOf(other)]).toEqual([[{ id: 7, ...app }], []]);
  expect(layersOf(other, [base, other, app])).toEqual([base, app].map((layer) => ({ id: 7, ...layer })));
});

describe.each([[['app']], [['base', 'app']]])('the source of %j', (namespaces) => {
  it('keeps to the time-out only in the feed that a caller waits for', () => {
    const { store, source } = sourceOf(namespaces);
    for (const feed of [source.firstFeed(), source.feed()]) void feed.next();
    expect(store.requests.sent.map(({ options }) => options?.awaitsResponse?.())).toEqual([undefined, true]);
  });

  it('lays candidates over the revision that it has read, and keeps them out of other views', async () => {
    const { store, source } = sourceOf(namespaces);
    store.write({ ...Object.fromEntries(KEYS.map((key) => [key, 1])), 'base/http': { limits: { d: 1 } } });
    const reading = source.read();
    // A restore during the read must not make the old settings look new.
    store.history.epoch = 4;
    const views = await store.finish(reading);
    const changes = [change(`${PATH}/a`), change(`${PATH}/b`, 2), change(`${PATH}/c`, 3), change('http/other', 4)];
    const candidates = [changes, [change(`${PATH}/c`, 5)]].map((each, id) => ({ id, namespace: 'app', changes: each }));
    store.write({ [`app/${PATH}/a`]: undefined, [`app/${PATH}/b`]: 2, [`app/${PATH}/c`]: 5 });
    for (const [given, asOf] of [
      [candidates, 2],
      [[], 1],
    ] as const) {
      const { settings, ...position } = await views(given);
      expect(position).toEqual({ revision: 1, historyEpoch: 3 });
      expect(sourced(settings)).toEqual(store.viewAt(asOf, namespaces, PATH));
    }
  });

  it.each([
    [true, `secret of app/${PATH}/a`],
    [undefined, SECRET_MASK],
  ])('shows a secret as `reveal: %s` asks, but compares without values', async (reveal, value) => {
    const { store, source, present } = sourceOf(namespaces, { options: { reveal } });
    store.write({ [`app/${PATH}/a`]: SEALED });
    await store.finish(source.testOfPresent());
    for (const { request } of store.requests.sent) expect(request).toMatchObject({ op: 'range', keysOnly: true });
    const views = await store.finish(source.read());
    for (const { settings } of [await present(), await store.finish(views([]))])
      expect(settings).toMatchObject([{ value, secret: true }]);
  });

  it('takes a state for current exactly if it has every write, or is as late as the comparison', async () => {
    const counted = KEYS.filter((key) => !key.endsWith('-old') && namespaces.some((each) => key.startsWith(each)));
    const writes = fc.array(fc.tuple(fc.constantFrom(...KEYS), fc.boolean()), { maxLength: 8 });
    const property = fc.property(writes, writes, async (before, after) => {
      const { store, source, present } = sourceOf(namespaces);
      const versions = new Map<string, number | undefined>();
      const content = () => JSON.stringify(counted.map((key) => versions.get(key)));
      const states = [{ state: await present(), content: content() }];
      const write = async (steps: typeof before) => {
        for (const [key, isPut] of steps) {
          versions.set(key, isPut ? store.revision : undefined);
          store.write({ [key]: versions.get(key) });
          states.push({ state: await present(), content: content() });
        }
      };
      await write(before);
      const [compared, isCurrent] = [content(), await store.finish(source.testOfPresent())];
      await write(after);
      for (const each of states)
        expect(isCurrent(each.state)).toBe(each.content === compared || each.state.revision >= before.length);
    });
    await fc.assert(property, { numRuns: 40 });
  });

  it('takes no state for current that is from before a restore during the comparison', async () => {
    const { store, source, present } = sourceOf(namespaces);
    store.write({ [`app/${PATH}/a`]: 1 });
    const old = await present();
    const comparing = source.testOfPresent();
    store.history.epoch = 4;
    const isCurrent = await store.finish(comparing);
    expect([isCurrent(old), isCurrent(await present())]).toEqual([false, true]);
  });
});
