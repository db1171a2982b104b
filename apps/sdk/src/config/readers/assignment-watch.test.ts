import type { WatchMessage } from '@latchkey/contracts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { track } from '../../test-support/client-world.js';
import { refusal } from '../../test-support/fake-store.js';
import { refused } from '../../test-support/lease-world.js';
import { ManualRequests, openPromise } from '../../test-support/manual-requests.js';
import { Sleeps } from '../../waiting/sleeps.js';
import { AssignmentWatch } from './assignment-watch.js';
import type { CanaryCandidate } from './reader.js';
import { OUTAGE_PAUSE_MS } from './retries.js';

const PROGRESS = { type: 'progress', revision: 1 } as const;
/** A refusal that is no outage, and causes no warning. */
const REFUSED = 'UPGRADE_REQUIRED';

/** An instance whose watch waits for its response. Its readers note the candidates that they adopt. */
function instance() {
  const [clock, requests] = [new VirtualClock({ isForSdk: true }), new ManualRequests()];
  const adopted: CanaryCandidate[] = [];
  const participant = {
    adopt: (candidate: CanaryCandidate) => (adopted.push(candidate), openPromise().promise),
    check: vi.fn(() => openPromise().promise),
    release: vi.fn<(candidate: CanaryCandidate) => void>(),
  };
  const lease = { id: 'me', lose: vi.fn<() => void>() };
  const [isWanted, dropCandidates] = [vi.fn(() => true), vi.fn<() => void>()];
  const parts = { clock, lease, isWanted, dropCandidates, requests: requests.port, sleeps: new Sleeps(clock) };
  const participants = (readers: number[]) => readers.map(() => participant);
  const accepted = vi.fn(() => ({}));
  const watch = new AssignmentWatch(Object({ ...parts, participants, accepted, random: () => 0 }));
  onTestFinished(() => watch.stop());
  watch.open();
  const tell = (message: WatchMessage, id = requests.last('watchRollouts').id) => {
    watch.frame([[id, message]]);
    return clock.advance(0);
  };
  const assign = (...given: object[]) => {
    const assignments = given.map((each) => ({ id: 1, role: 'canary', readers: [1], ...each }));
    return requests.respond('rolloutAssignments', { assignments });
  };
  return { ...parts, requests, watch, participant, adopted, accepted, tell, assign };
}

it("reports the progress of its validators only for a write's question", async () => {
  const { requests, watch, tell, assign } = instance();
  const reports = () => requests.sent.flatMap(({ request }) => (request.op === 'rolloutHealth' ? [request] : []));
  await requests.respond('watchRollouts');
  await assign({ role: 'check' });
  watch.reportProgress();
  expect(reports()).toEqual([]);
  await tell(PROGRESS);
  await assign({ role: 'check' }, { id: 9, role: 'check', wantsDeclared: true });
  watch.reportProgress();
  expect(reports()).toEqual([{ op: 'rolloutHealth', lease: 'me', id: 9 }]);
});

async function canary() {
  const parts = instance();
  await parts.requests.respond('watchRollouts');
  await parts.assign({});
  return { ...parts, candidate: parts.adopted[0] ?? expect.fail('nothing was adopted') };
}

it('sends what it has accepted by the time its read leaves, and notes whether the cluster takes that', async () => {
  const { requests, watch, accepted, tell, assign } = instance();
  await requests.respond('watchRollouts');
  accepted.mockReturnValue({ accepted: [7] });
  const sent = requests.last('rolloutAssignments').options?.refresh?.(0);
  expect([sent, watch.takesAccepted]).toEqual([{ op: 'rolloutAssignments', lease: 'me', accepted: [7] }, false]);
  await requests.respond('rolloutAssignments', { assignments: [], takesAccepted: true });
  expect(watch.takesAccepted).toBe(true);
  await tell(PROGRESS).then(() => assign());
  expect(watch.takesAccepted).toBe(false);
});

describe('a candidate', () => {
  it('is adopted once by each reader that it is assigned to as a canary, and only checked otherwise', async () => {
    const { requests, participant, adopted, candidate, tell, assign } = await canary();
    await tell(PROGRESS);
    await assign({ readers: [1, 2] }, { id: 2, role: 'check' });
    expect([adopted, participant.check.mock.calls.length]).toEqual([[candidate, candidate], 1]);
    expect([candidate.isActive, participant.release.mock.calls]).toEqual([true, []]);
    expect(requests.sent.map(({ request }) => Object(request).lease)).toEqual(['me', 'me', 'me']);
  });

  it.each([[[]], [[{ role: 'check' }]], [[{ id: 2 }]]])('is released when the assignments become %j', async (next) => {
    const { requests, participant, candidate, tell, assign } = await canary();
    await tell(PROGRESS, 99);
    expect(requests.open).toEqual([]);
    for (let count = 0; count < 2; count += 1) await tell(PROGRESS).then(() => assign(...next));
    expect([candidate.isActive, participant.release.mock.calls]).toEqual([false, [[candidate]]]);
  });

  it('is confirmed only by a read that begins after the call', async () => {
    const { candidate, tell, assign } = await canary();
    await tell(PROGRESS);
    const confirmed = track(candidate.confirm());
    await assign({});
    expect(confirmed.state).toBe('pending');
    await assign();
    expect([confirmed.state, candidate.isActive]).toEqual(['resolved', false]);
  });

  it.each([
    ['UNAVAILABLE', true, OUTAGE_PAUSE_MS],
    [REFUSED, false, 250],
  ] as const)('outlasts a read that fails with %s: %s', async (code, isActive, pauseMs) => {
    const { clock, requests, lease, dropCandidates, candidate, tell } = await canary();
    await tell(PROGRESS);
    await requests.respond('rolloutAssignments', refused(code));
    expect([candidate.isActive, dropCandidates.mock.calls.length, requests.open]).toEqual([
      isActive,
      isActive ? 0 : 1,
      [],
    ]);
    await clock.advance(pauseMs);
    expect([requests.open, lease.lose.mock.calls]).toEqual([['rolloutAssignments'], []]);
  });

  it.each([{ assignments: [{ id: 2, role: 'canary', readers: [1] }] }, refused(REFUSED)])(
    'is dropped with its session, and a late response (%#) starts nothing',
    async (response) => {
      const { clock, requests, watch, dropCandidates, adopted, candidate, tell } = await canary();
      await tell(PROGRESS);
      await tell(PROGRESS);
      watch.stop();
      await requests.respond('rolloutAssignments', response);
      watch.open();
      await clock.advance(10_000);
      expect([candidate.isActive, dropCandidates.mock.calls, adopted.length, requests.open]).toEqual([
        false,
        [[]],
        1,
        [],
      ]);
    },
  );
});

describe('the watch of assignments', () => {
  it('is opened once on each connection, and then reads what it has missed', async () => {
    const { requests, watch, isWanted } = await canary();
    watch.open();
    watch.disconnected();
    isWanted.mockReturnValueOnce(false);
    watch.open();
    expect(requests.open).toEqual([]);
    watch.open();
    await requests.respond('watchRollouts');
    expect(requests.open).toEqual(['rolloutAssignments']);
  });

  it.each([
    ['UNAVAILABLE', []],
    [REFUSED, ['rolloutAssignments']],
  ] as const)('that ends with %s is opened again, and a refused canary reads at once', async (code, open) => {
    const { clock, requests, tell } = await canary();
    await tell({ type: 'ended', error: refusal(code) });
    expect(requests.open).toEqual(open);
    await clock.advance(250);
    expect(requests.open).toEqual([...open, 'watchRollouts']);
  });

  it('that is refused is tried again, unless the next connection has one', async () => {
    const { clock, requests, watch } = instance();
    await requests.respond('watchRollouts', refused(REFUSED));
    await clock.advance(250);
    watch.disconnected();
    watch.open();
    await requests.respond('watchRollouts', refused('UNAVAILABLE'));
    await clock.advance(10_000);
    expect(requests.open).toEqual(['watchRollouts']);
  });

  it.each(['watchRollouts', 'rolloutAssignments'] as const)(
    'repeats a refused %s after the shortest pause again, once it has succeeded, and not after its stop',
    async (op) => {
      const { clock, requests, watch, tell, assign } = await canary();
      const refuse = async (): Promise<void> => {
        await tell(op === 'watchRollouts' ? { type: 'ended', error: refusal(REFUSED) } : PROGRESS);
        await (op === 'watchRollouts' ? assign({}) : requests.respond(op, refused(REFUSED)));
      };
      for (let count = 0; count < 2; count += 1) {
        await refuse();
        await clock.advance(250);
        expect(requests.open).toEqual([op]);
        if (op === 'watchRollouts') await requests.respond(op);
        await assign({});
      }
      await refuse();
      watch.stop();
      expect(clock.armedTimerCount).toBe(0);
    },
  );

  it.each(['watch', 'read'])('ends the session if its %s finds that gone', async (source) => {
    const { requests, lease, tell } = await canary();
    await tell(source === 'watch' ? { type: 'ended', error: refusal('LEASE_NOT_FOUND') } : PROGRESS);
    if (source === 'read') await requests.respond('rolloutAssignments', refused('LEASE_NOT_FOUND'));
    expect(lease.lose).toHaveBeenCalledOnce();
  });
});
