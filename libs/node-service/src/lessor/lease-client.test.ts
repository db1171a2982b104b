import { describe, expect, it } from 'vitest';
import { leaseId } from '@latchkey/state-machine';
import { NO_LEADER } from './test-support/local-log.js';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { BUSY_RENEWALS, LeaseClient } from './lease-client.js';
import type { RenewAnswer } from './lessor.js';
import { remainingMsOf } from './remaining-ms.js';

const LEASE = leaseId('0000000000000001');
const OTHER = leaseId('0000000000000002');
const PATIENT = leaseId('0000000000000003');
const TTL_MS = 1_000;
const JOURNEY_MS = 40;
const GATHER_MS = 10;

function world(answerTo: (leaseIds: readonly string[]) => readonly RenewAnswer[] | Error) {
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
  });
  return { clock, client, questions, applied, backlog };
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
