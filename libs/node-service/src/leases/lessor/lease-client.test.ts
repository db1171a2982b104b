import { describe, expect, it } from 'vitest';
import { leaseId, type LeaseChange } from '@latchkey/state-machine';
import { NO_LEADER } from './test-support/local-log.js';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { BUSY_RENEWALS, LeaseClient, MAX_GATHER_MS, type LeaseClientOptions } from './lease-client.js';
import { MAX_LEASES_PER_QUESTION } from './lessor-handler.js';
import type { RenewAnswer } from './lessor.js';
import { remainingMsOf } from './remaining-ms.js';

const LEASE = leaseId('0000000000000001');
const OTHER = leaseId('0000000000000002');
const PATIENT = leaseId('0000000000000003');
const TTL_MS = 1_000;
const JOURNEY_MS = 40;
const GATHER_MS = 10;

function world(
  answerTo: (leaseIds: readonly string[]) => readonly RenewAnswer[] | Error,
  options: Partial<LeaseClientOptions> = {},
) {
  const clock = new VirtualClock();
  const questions: { type: string; leaseIds: string[] }[] = [];
  const applied = new Set<string>();
  /** Granted by way of other nodes, and not applied here before somebody waits for it. */
  const backlog = new Set<string>();
  const client = new LeaseClient({
    clock,
    busyGatherMs: (id) => (id === PATIENT ? 5 * GATHER_MS : GATHER_MS),
    lives: (id) => applied.has(id),
    readBarrier: async () => {
      for (const id of backlog) applied.add(id);
    },
    askLeader: async (body) => {
      const question: { type: string; leaseIds: string[] } = JSON.parse(new TextDecoder().decode(body));
      questions.push(question);
      await new Promise<void>((resolve) => clock.setTimer(JOURNEY_MS, resolve));
      const answers = answerTo(question.leaseIds);
      if (answers instanceof Error) throw answers;
      return new TextEncoder().encode(JSON.stringify(answers));
    },
    ...options,
  });
  const apply = (change: LeaseChange): void =>
    client.applied({ outcomes: [], revisions: [], grants: [], leaseChanges: [change] });
  const sizes = (): number[] => questions.map(({ leaseIds }) => leaseIds.length);
  return { clock, client, questions, applied, backlog, apply, sizes };
}

const full: RenewAnswer = { ttlMs: TTL_MS, remainingMs: TTL_MS };

describe('what a node knows of a lease', () => {
  it('asks for all renewals of one turn together', async () => {
    const { clock, client, questions, applied } = world((ids) => ids.map((id) => (id === LEASE ? full : 'gone')));
    applied.add(LEASE);
    const renewals = Promise.all([client.renew(LEASE), client.renew(OTHER)]);
    await clock.advance(JOURNEY_MS);
    expect(await renewals).toEqual([{ ttlMs: TTL_MS, remainingMs: TTL_MS - JOURNEY_MS }, null]);
    expect(questions).toEqual([{ type: 'renew', leaseIds: [LEASE, OTHER] }]);
  });

  it('gathers renewals for a while as long as there are many, and asks at once again afterwards', async () => {
    const { clock, client, questions, applied } = world((ids) => ids.map(() => full));
    applied.add(LEASE);
    for (let count = 0; count < BUSY_RENEWALS + 15 * GATHER_MS; count += 1) {
      void client.renew(LEASE);
      await clock.advance(1);
    }
    await clock.advance(1_000);
    void client.renew(LEASE);
    await clock.advance(0);
    const sizes = questions.map(({ leaseIds }) => leaseIds.length);
    expect(sizes).toEqual([...Array(BUSY_RENEWALS).fill(1), ...Array(15).fill(GATHER_MS), 1]);
  });

  it('counts what the leader said from when it was asked, so that it never claims too much', async () => {
    const { clock, client, backlog } = world(() => [full]);
    backlog.add(LEASE);
    const renewal = client.renew(LEASE);
    await clock.advance(JOURNEY_MS);
    await renewal;
    expect(client.knownRemainingMs(LEASE)).toBe(TTL_MS - JOURNEY_MS);
    await clock.advance(TTL_MS);
    expect(client.knownRemainingMs(LEASE)).toBeNull();
  });

  it('knows of at most 200,000 leases, because it may never hear of the end of some', () => {
    const { client } = world(() => []);
    const grant = (number: number) => client.granted(leaseId(number.toString(16).padStart(16, '0')), TTL_MS, 0);
    for (let number = 1; number <= 200_000; number += 1) grant(number);
    expect(client.knownRemainingMs(LEASE)).toBe(TTL_MS);
    grant(200_001);
    expect(client.knownRemainingMs(LEASE)).toBeNull();
  });

  it('forgets a lease that has ended', () => {
    const { clock, client } = world(() => [full]);
    client.granted(LEASE, TTL_MS, clock.nowMs());
    expect(client.knownRemainingMs(LEASE)).toBe(TTL_MS);
    const leaseChanges = [{ type: 'ended', leaseId: LEASE, reason: 'expired' }] as const;
    client.applied({ outcomes: [], revisions: [], grants: [], leaseChanges });
    expect(client.knownRemainingMs(LEASE)).toBeNull();
  });

  it('reports a lease as gone once it has applied its end, even if the leader has not', async () => {
    const { clock, client } = world(() => [full]);
    const responses = Promise.all([client.renew(LEASE), client.askRemaining(LEASE)]);
    await clock.advance(JOURNEY_MS);
    expect(await responses).toEqual([null, null]);
  });

  it('asks again while an expiry decides', async () => {
    let attempts = 0;
    const { clock, client } = world(() => [(attempts += 1) < 3 ? 'ending' : 'gone']);
    const renewal = client.renew(LEASE);
    await clock.advance(TTL_MS);
    expect(await renewal).toBeNull();
    expect(attempts).toBe(3);
  });

  it('asks again for one that it has applied and the leader has not, until the two agree', async () => {
    let attempts = 0;
    const { clock, client, applied } = world(() => [(attempts += 1) < 3 ? 'gone' : full]);
    applied.add(LEASE);
    const renewal = client.renew(LEASE);
    await clock.advance(TTL_MS);
    expect(await renewal).toMatchObject({ ttlMs: TTL_MS });
    attempts = 0;
    const remaining = client.askRemaining(LEASE);
    applied.delete(LEASE);
    await clock.advance(TTL_MS);
    expect(await remaining).toBeNull();
    expect(attempts).toBe(1);
  });

  it('asks again, too, for one that was granted by way of a node that is ahead of both', async () => {
    let attempts = 0;
    const { clock, client, backlog } = world(() => [(attempts += 1) < 3 ? 'gone' : full]);
    backlog.add(LEASE);
    const renewal = client.renew(LEASE);
    await clock.advance(TTL_MS);
    expect(await renewal).toMatchObject({ ttlMs: TTL_MS });
  });

  it('claims nothing when no leader can be asked', async () => {
    const { clock, client } = world(() => NO_LEADER);
    const remaining = remainingMsOf(client, LEASE);
    await clock.advance(JOURNEY_MS);
    expect(await remaining).toBe(0);
  });
});

it('sends gathered renewals when the least patient one is due', async () => {
  const { clock, client, questions, applied } = world((ids) => ids.map(() => ({ ttlMs: TTL_MS, remainingMs: TTL_MS })));
  applied.add(LEASE).add(PATIENT);
  for (let count = 0; count <= BUSY_RENEWALS; count += 1) void client.renew(LEASE);
  await clock.advance(1);
  questions.length = 0;

  void client.renew(PATIENT);
  await clock.advance(2 * GATHER_MS);
  void client.renew(LEASE);
  void client.renew(PATIENT);
  expect(questions).toEqual([]);
  await clock.advance(GATHER_MS);
  expect(questions).toMatchObject([{ leaseIds: [PATIENT, LEASE, PATIENT] }]);
  await clock.advance(10 * GATHER_MS);
  expect(questions).toHaveLength(1);
});

const allFull = (ids: readonly string[]): RenewAnswer[] => ids.map(() => full);
const manyIds = (length: number) => Array.from({ length }, (_, index) => leaseId(String(index + 1).padStart(16, '0')));
const RETIMED: LeaseChange = { type: 'retimed', leaseId: LEASE, ttlMs: 200 };

describe('the time that a lease is known to have left', () => {
  it('is kept for each lease, and is unknown from the moment at which it runs out', async () => {
    const { clock, client } = world(allFull);
    client.granted(LEASE, TTL_MS, 0);
    client.granted(OTHER, 2 * TTL_MS, 0);
    expect(client.knownRemainingMs(LEASE)).toBe(TTL_MS);
    await clock.advance(TTL_MS);
    expect([client.knownRemainingMs(LEASE), client.knownRemainingMs(OTHER)]).toEqual([null, TTL_MS]);
  });

  it.each<readonly [LeaseChange, number | null]>([
    [RETIMED, null],
    [{ type: 'renewed', leaseId: LEASE }, TTL_MS],
    [{ type: 'checkpointed', leaseId: LEASE, remainingTtlMs: TTL_MS }, TTL_MS],
  ])('after %j is %j', (change, remainingMs) => {
    const { client, apply } = world(allFull);
    client.granted(LEASE, TTL_MS, 0);
    apply(change);
    expect(client.knownRemainingMs(LEASE)).toBe(remainingMs);
  });

  it.each<readonly [LeaseChange, number, number | null]>([
    [RETIMED, 0, null],
    [RETIMED, 1, null],
    [{ type: 'ended', leaseId: OTHER, reason: 'revoked' }, 1, TTL_MS - JOURNEY_MS],
  ])('with %j applied %i ms after the request, is %j', async (change, afterMs, remainingMs) => {
    const { clock, client, applied, apply } = world(allFull);
    applied.add(LEASE);
    void client.renew(LEASE);
    await clock.advance(afterMs);
    apply(change);
    await clock.advance(JOURNEY_MS - afterMs);
    expect(client.knownRemainingMs(LEASE)).toBe(remainingMs);
  });

  it('comes from the leader if nothing is known, and is 0 for a lease that is gone', async () => {
    const { clock, client, applied } = world(allFull);
    applied.add(LEASE);
    const times = Promise.all([LEASE, OTHER].map(async (id) => remainingMsOf(client, id)));
    await clock.advance(JOURNEY_MS);
    expect(await times).toEqual([TTL_MS - JOURNEY_MS, 0]);
  });

  it('does not hide an unexpected error', async () => {
    const { client } = world(allFull, { askLeader: () => Promise.reject(new TypeError('a bug')) });
    await expect(remainingMsOf(client, LEASE)).rejects.toThrow('a bug');
  });
});

describe('a renewal', () => {
  it('of a lease that this node has needs no read barrier', async () => {
    const { clock, client } = world(allFull, { lives: () => true, readBarrier: () => Promise.reject(NO_LEADER) });
    const [renewed] = await Promise.all([client.renew(LEASE), clock.advance(JOURNEY_MS)]);
    expect(renewed).toMatchObject({ ttlMs: TTL_MS });
  });

  it('is repeated until the leader has applied the TTL that this node has', async () => {
    const ttls = [5 * TTL_MS, TTL_MS];
    const { clock, client } = world(() => [{ ttlMs: ttls.shift() ?? 0, remainingMs: TTL_MS }], { lives: () => true });
    const [renewed] = await Promise.all([client.renew(LEASE, () => TTL_MS), clock.advance(TTL_MS)]);
    expect(renewed).toMatchObject({ ttlMs: TTL_MS });
  });

  it('fails as safe to retry after 50 requests that decide nothing', async () => {
    const { clock, client, questions } = world(() => ['ending']);
    const renewal = client.renew(LEASE).catch((error: unknown) => error);
    await clock.advance(4 * TTL_MS);
    expect(questions).toHaveLength(50);
    expect(await renewal).toMatchObject({ code: 'NO_LEADER' });
  });

  it.each([
    [MAX_LEASES_PER_QUESTION, [MAX_LEASES_PER_QUESTION]],
    [MAX_LEASES_PER_QUESTION + 1, [MAX_LEASES_PER_QUESTION, 1]],
  ])('among %i is by default sent when the turn ends, in requests of %j', async (count, expected) => {
    const { clock, client, sizes } = world(allFull, { busyGatherMs: undefined });
    for (let index = 0; index < count; index += 1) void client.renew(LEASE);
    await clock.settle();
    expect(sizes()).toEqual(expected);
  });

  it.each([
    [BUSY_RENEWALS, 100, false],
    [BUSY_RENEWALS + 1, 199, true],
    [BUSY_RENEWALS + 1, 200, false],
  ])('that follows %i others by %i ms waits for more: %j', async (count, afterMs, waits) => {
    const { clock, client, sizes } = world(allFull, { lives: () => true });
    for (let index = 0; index < count; index += 1) void client.renew(LEASE);
    await clock.advance(afterMs);
    void client.renew(LEASE);
    await clock.settle();
    expect(sizes()).toEqual(waits ? [count] : [count, 1]);
  });
});

describe('queries for the remaining time', () => {
  it('of timed holds share one request in each turn, and renew nothing', async () => {
    const { clock, client, questions, applied } = world(allFull);
    applied.add(LEASE);
    const ask = (id = LEASE) => client.askRemainingOfHold(id, () => TTL_MS);
    const first = Promise.all([ask(), ask(OTHER)]);
    await clock.settle();
    const second = ask();
    await clock.advance(JOURNEY_MS);
    expect(questions).toEqual([
      { type: 'remaining', leaseIds: [LEASE, OTHER] },
      { type: 'remaining', leaseIds: [LEASE] },
    ]);
    const left = { ttlMs: TTL_MS, remainingMs: TTL_MS - JOURNEY_MS };
    expect([await first, await second]).toEqual([[left, null], left]);
  });

  it.each([
    [0, []],
    [MAX_LEASES_PER_QUESTION + 1, [MAX_LEASES_PER_QUESTION, 1]],
  ])('of %i leases for display go in requests of %j', async (count, expected) => {
    const { clock, client, sizes } = world((ids) => ids.map((id) => ({ ttlMs: 9_000, remainingMs: Number(id) + 0.5 })));
    const ids = manyIds(count);
    const times = client.askRemainingOfAll(ids);
    await clock.advance(TTL_MS);
    expect(sizes()).toEqual(expected);
    expect([...(await times)].join()).toBe(ids.map((id) => [id, Number(id)]).join());
  });

  it('for display ask again about the first 16 leases that the leader is unsure of', async () => {
    const { clock, client, applied } = world((ids) =>
      ids.map((id) => (id === LEASE || (id === OTHER && ids.length === 1) ? full : 'gone')),
    );
    applied.add(LEASE).add(OTHER);
    const [times] = await Promise.all([client.askRemainingOfAll(manyIds(20)), clock.advance(TTL_MS)]);
    expect([...times.values()]).toEqual([TTL_MS, TTL_MS - JOURNEY_MS, ...Array(15).fill(0)]);
  });
});

describe('the background requests', () => {
  function worldOf(options: Partial<LeaseClientOptions>) {
    const made = world((ids) => ids.map(() => full), options);
    made.applied.add(LEASE).add(PATIENT);
    return made;
  }

  it.each([{}, { isFleet: () => false }])('of a small cluster wait for nothing', async (options) => {
    const { clock, client, sizes } = worldOf(options);
    await client.awaitNextBatch();
    const renewal = client.renewInBackground(LEASE);
    await clock.advance(0);
    expect(sizes()).toEqual([1]);
    await clock.advance(JOURNEY_MS);
    expect(await renewal).toEqual({ ttlMs: TTL_MS, remainingMs: TTL_MS - JOURNEY_MS });
  });

  it('of a fleet share the next request to the leader, and its reads go on after that', async () => {
    const { clock, client, sizes } = worldOf({ isFleet: () => true });
    const askedBeforeRead: number[][] = [];
    void client.awaitNextBatch().then(() => askedBeforeRead.push(sizes()));
    void client.renewInBackground(PATIENT);
    await clock.advance(1);
    void client.renewInBackground(LEASE);
    await clock.advance(GATHER_MS - 1);
    expect([sizes(), askedBeforeRead]).toEqual([[], []]);
    await clock.advance(1);
    expect(askedBeforeRead).toEqual([[2]]);
  });

  it('of a fleet go on within a limit if no renewal comes', async () => {
    const { clock, client } = worldOf({ isFleet: () => true });
    const startMs = clock.nowMs();
    const waitedMs = client.awaitNextBatch().then(() => clock.nowMs() - startMs);
    await clock.advance(2 * MAX_GATHER_MS);
    expect(await waitedMs).toBe(MAX_GATHER_MS);
  });
});
