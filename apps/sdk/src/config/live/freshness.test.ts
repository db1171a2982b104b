import { describe, expect, it, vi } from 'vitest';
import { microtasksDone, VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { track } from '../../test-support/client-world.js';
import { refused } from '../../test-support/lease-world.js';
import { ManualRequests, openPromise, type OpenPromise } from '../../test-support/manual-requests.js';
import { ClusterContact, PAUSE_MS, PROOF_INTERVAL_MS } from '../../watch/cluster-contact.js';
import { Freshness, PROOF_LASTS_MS } from './freshness.js';
import type { StateTest } from './live-source.js';

const stateAt = (revision: number, historyEpoch = 0) => ({ revision, historyEpoch, settings: [] });
const from =
  (least: number): StateTest =>
  ({ revision }) =>
    revision >= least;

/** An object at rest, whose revision 5 was proven at time 0. */
async function proven(elapsedMs: number) {
  const [clock, requests] = [new VirtualClock({ isForSdk: true }), new ManualRequests()];
  const contact = new ClusterContact(requests.port, clock);
  contact.follow(() => undefined);
  const comparisons: OpenPromise<StateTest>[] = [];
  const testOfPresent = () => comparisons.at(comparisons.push(openPromise()) - 1)?.promise;
  const isAtRest = vi.fn(() => true);
  const freshness = new Freshness({ contact, source: Object({ testOfPresent }), isAtRest }, stateAt(5), 0);
  await clock.advance(elapsedMs);
  const renew = () => track(freshness.renew());
  const confirm = () => requests.respond('leaseInfo', refused('LEASE_NOT_FOUND'));
  const compare = (test: StateTest | Error) => {
    const comparison = comparisons.at(-1) ?? expect.fail('no keys were read');
    if (test instanceof Error) comparison.reject(test);
    else comparison.resolve(test);
    return microtasksDone();
  };
  const asked = () => ({ confirmations: requests.sent.length, comparisons: comparisons.length });
  return { clock, requests, contact, isAtRest, freshness, renew, confirm, compare, asked };
}
type World = Awaited<ReturnType<typeof proven>>;

const DOUBTS: [string, (world: World) => unknown][] = [
  ['has work left', ({ isAtRest }) => isAtRest.mockReturnValue(false)],
  ['has a proof that has expired', ({ clock }) => clock.advance(PROOF_LASTS_MS - PROOF_INTERVAL_MS)],
  ['was paused', ({ clock }) => clock.freeze(PAUSE_MS)],
  ['has moved to another node', ({ contact }) => [false, true].map((isKnown) => contact.leaderKnown(isKnown))],
];

describe('a proof', () => {
  it('lasts for five seconds, whatever events arrive', async () => {
    const { clock, freshness } = await proven(4_999);
    freshness.reached(stateAt(6));
    expect(freshness.isFresh).toBe(true);
    await clock.advance(1);
    expect([freshness.isFresh, freshness.provenAtMs]).toEqual([false, 0]);
  });

  it('ends with a pause of the process, and is then sought at once', async () => {
    const { clock, freshness, renew, asked } = await proven(0);
    clock.freeze(PAUSE_MS);
    expect(freshness.isFresh).toBe(false);
    renew();
    expect(asked()).toEqual({ confirmations: 0, comparisons: 1 });
  });

  it('ends with the leader, and is not sought until one is back', async () => {
    const { clock, contact, freshness, renew, asked } = await proven(0);
    contact.leaderKnown(false);
    renew();
    expect([freshness.isFresh, asked()]).toEqual([false, { confirmations: 0, comparisons: 0 }]);
    await clock.advance(1_000);
    contact.leaderKnown(true);
    renew();
    expect([freshness.isFresh, asked()]).toEqual([false, { confirmations: 0, comparisons: 1 }]);
  });
});

describe('an object at rest', () => {
  it('is confirmed every three seconds, as of the time of the request', async () => {
    const { clock, freshness, renew, confirm, asked } = await proven(0);
    for (const round of [1, 2]) {
      await clock.advance(round * PROOF_INTERVAL_MS - 1 - clock.nowMs());
      renew();
      expect(asked().confirmations).toBe(round - 1);
      await clock.advance(1);
      const renewals = [renew(), renew()];
      await clock.advance(1_000);
      expect(renewals.map(({ state }) => state)).toEqual(['pending', 'pending']);
      await confirm();
      expect(renewals.map(({ state }) => state)).toEqual(['resolved', 'resolved']);
      expect(freshness.provenAtMs).toBe(round * PROOF_INTERVAL_MS);
    }
    expect(asked()).toEqual({ confirmations: 2, comparisons: 0 });
  });

  it('takes the time of a confirmation that another object has asked for', async () => {
    const { clock, contact, freshness, renew, confirm } = await proven(2_000);
    void contact.confirm();
    await clock.advance(1_000);
    renew();
    await confirm();
    expect(freshness.provenAtMs).toBe(2_000);
  });

  it('keeps its old proof when the confirmation fails, and tries again', async () => {
    const { requests, freshness, renew, asked } = await proven(PROOF_INTERVAL_MS);
    const renewal = renew();
    await requests.respond('leaseInfo', refused('UNAVAILABLE'));
    renew();
    expect([renewal.state, freshness.provenAtMs, asked().confirmations]).toEqual(['resolved', 0, 2]);
  });
});

describe.each(DOUBTS)('an object that %s', (_, doubt) => {
  it.each(['before', 'during'])('%s a confirmation has to compare its keys', async (when) => {
    const world = await proven(PROOF_INTERVAL_MS);
    const { clock, freshness, renew, confirm, compare, asked } = world;
    if (when === 'during') renew();
    await doubt(world);
    await (when === 'during' ? confirm() : renew());
    const askedAtMs = clock.nowMs();
    expect([freshness.provenAtMs, asked()]).toEqual([0, { confirmations: Number(when === 'during'), comparisons: 1 }]);
    await clock.advance(700);
    await compare(from(5));
    expect([freshness.provenAtMs, freshness.isFresh]).toEqual([askedAtMs, true]);
  });
});

describe('a comparison', () => {
  const ASKED_AT_MS = PROOF_LASTS_MS;
  async function comparing() {
    const world = await proven(ASKED_AT_MS);
    return { ...world, renewal: world.renew() };
  }

  it('counts only when the object has caught up with it, and no other is made until then', async () => {
    const { clock, freshness, renew, compare, asked } = await comparing();
    renew();
    await compare(from(8));
    await clock.advance(PROOF_INTERVAL_MS);
    freshness.reached(stateAt(7));
    renew();
    expect([freshness.provenAtMs, asked()]).toEqual([0, { confirmations: 0, comparisons: 1 }]);
    freshness.reached(stateAt(8));
    renew();
    expect([freshness.provenAtMs, asked()]).toEqual([ASKED_AT_MS, { confirmations: 1, comparisons: 1 }]);
  });

  it.each([
    ['an earlier revision', stateAt(7), ASKED_AT_MS],
    ['a later history', stateAt(7, 1), 0],
  ])('is held against the latest state, when one of %s settles last', async (_, state, provenAtMs) => {
    const { freshness, compare } = await comparing();
    freshness.reached(stateAt(8));
    freshness.reached(state);
    await compare(from(8));
    expect(freshness.provenAtMs).toBe(provenAtMs);
  });

  it('does not count while the object has a key that was deleted before it', async () => {
    const { freshness, compare } = await comparing();
    await compare(({ revision }) => revision !== 6);
    const times = [5, 6, 7].map((revision) => (freshness.reached(stateAt(revision)), freshness.provenAtMs));
    expect(times).toEqual([ASKED_AT_MS, 0, ASKED_AT_MS]);
  });

  it('stands while the object is behind the next one, and until a later confirmation', async () => {
    const { clock, freshness, renew, confirm, compare } = await comparing();
    await compare(from(5));
    await clock.advance(PROOF_LASTS_MS);
    renew();
    await compare(from(8));
    expect(freshness.provenAtMs).toBe(ASKED_AT_MS);
    freshness.reached(stateAt(8));
    await clock.advance(PROOF_INTERVAL_MS);
    renew();
    await confirm();
    expect(freshness.provenAtMs).toBe(clock.nowMs());
  });

  it('makes no object fresh that was paused before the response', async () => {
    const { clock, freshness, compare } = await comparing();
    clock.freeze(PAUSE_MS);
    await compare(from(5));
    expect(freshness.isFresh).toBe(false);
  });

  it('that fails proves nothing, and is made again', async () => {
    const { freshness, renewal, renew, compare, asked } = await comparing();
    await compare(refused('UNAVAILABLE'));
    renew();
    expect([renewal.state, freshness.provenAtMs, asked().comparisons]).toEqual(['resolved', 0, 2]);
  });
});
