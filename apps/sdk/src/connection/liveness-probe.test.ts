import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { CHECK_INTERVAL_MS, LivenessProbe, type ProbedTraffic } from './liveness-probe.js';

it.each([
  ['timed out', 1],
  ['got its response', 0],
])('after a short request that %s, probes and leaves a silent node %i times', async (outcome, count) => {
  const clock = new VirtualClock({ isForSdk: true });
  const [ask, dead] = [vi.fn<() => void>(), vi.fn<() => void>()];
  let traffic: ProbedTraffic = 'requests';
  const parts = { clock, traffic: () => traffic, receivedBytes: () => 0, checked: () => undefined, ask, dead };
  const probe = new LivenessProbe({ ...parts, late: () => undefined });
  probe.start();
  await clock.advance(CHECK_INTERVAL_MS);
  traffic = 'none';
  if (outcome === 'got its response') probe.heard();
  await clock.advance(10_000);
  expect([ask.mock.calls.length, dead.mock.calls.length]).toEqual([count, count]);
});

it.each([
  { transferMs: 500, isTransferring: false, lateMs: 1_500 },
  { transferMs: 2_000, isTransferring: true, lateMs: 1_500 },
])(
  'suspects a node $lateMs ms after a transfer of $transferMs ms stalls',
  async ({ transferMs, isTransferring, lateMs }) => {
    const clock = new VirtualClock({ isForSdk: true });
    const startMs = clock.nowMs();
    const lateAt: number[] = [];
    const probe = new LivenessProbe({
      clock,
      traffic: () => 'requests',
      receivedBytes: () => Math.min(clock.nowMs() - startMs, transferMs),
      checked: () => undefined,
      ask: () => undefined,
      late: () => lateAt.push(clock.nowMs() - startMs - transferMs),
      dead: () => undefined,
    });
    probe.start();
    await clock.advance(transferMs);
    expect(probe.isTransferring).toBe(isTransferring);
    await clock.advance(10_000);
    expect([lateAt, probe.isTransferring]).toEqual([[lateMs], false]);
  },
);

/** A client with a watch, whose node takes `responseMs` for every request and probe. */
function watcher(responseMs: number) {
  const clock = new VirtualClock({ isForSdk: true });
  const log = { askedAt: [] as number[], suspectedAt: [] as number[] };
  const startMs = clock.nowMs();
  let pending = 0;
  const request = (): void => {
    pending += 1;
    clock.setTimer(responseMs, () => {
      pending -= 1;
      probe.heard();
    });
  };
  const probe = new LivenessProbe({
    clock,
    traffic: () => (pending > 0 ? 'requests' : 'watches'),
    receivedBytes: () => 0,
    ask: () => {
      log.askedAt.push(clock.nowMs() - startMs);
      request();
    },
    suspect: () => log.suspectedAt.push(clock.nowMs() - startMs),
    checked: () => undefined,
    late: () => undefined,
    dead: () => undefined,
  });
  probe.start();
  return { clock, request, log };
}

it('never probes a node that responds to the requests of an idle client within a check, whenever they leave', async () => {
  for (let offsetMs = 0; offsetMs < CHECK_INTERVAL_MS; offsetMs += 7) {
    const { clock, request, log } = watcher(CHECK_INTERVAL_MS - 1);
    for (let count = 0; count < 5; count += 1) {
      await clock.advance(3_000 + offsetMs);
      request();
    }
    expect(log).toEqual({ askedAt: [], suspectedAt: [] });
  }
});

it('probes and suspects a silent node at the second check after the request of an idle client', async () => {
  const { clock, request, log } = watcher(60_000);
  await clock.advance(3_100);
  request();
  await clock.advance(2_000);
  expect(log).toEqual({ askedAt: [3_500], suspectedAt: [3_500] });
});

it.each([
  { responseMs: 1, suspectedAt: [] },
  { responseMs: 60_000, suspectedAt: [5_500] },
])('with only a watch and a response after $responseMs ms, suspects at $suspectedAt', async (each) => {
  const { clock, log } = watcher(each.responseMs);
  await clock.advance(10_000);
  expect(log).toEqual({ askedAt: [5_250], suspectedAt: each.suspectedAt });
});
