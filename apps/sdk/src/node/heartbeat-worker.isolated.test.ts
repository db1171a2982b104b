// The heartbeat thread's module, loaded in the test's own thread, on a fake cluster and a fake port.
import type { ClientRequest } from '@latchkey/contracts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { LeaseRenewer } from '../session/lease-renewer.js';
import { A_MOMENT_MS, NODE_1, NODE_2 } from '../test-support/client-world.js';
import { FakeCluster } from '../test-support/fake-cluster.js';
import type { FromHeartbeatWorker, HeartbeatCommand, ToHeartbeatWorker } from './heartbeat.worker.js';

const TTL_MS = 3_000;
const INSTANCE = { name: 'shop', host: 'h', pid: 1, labels: {} };

async function thread(stallOutput: number | null = 2) {
  const clock = new VirtualClock({ isForSdk: true });
  const cluster = new FakeCluster(clock, [NODE_1, NODE_2]);
  const posted: FromHeartbeatWorker[] = [];
  const parentPort = { on: vi.fn(), postMessage: (message: FromHeartbeatWorker) => posted.push(message) };
  const [appendFile, adoptAddresses, createSocketConnector] = [vi.fn(), vi.fn(), vi.fn(() => cluster)];
  const afterLookUps = (callback: () => void): void => callback();
  const modules = {
    'node:worker_threads': { parentPort, workerData: stallOutput },
    'node:fs': { appendFile },
    '@latchkey/network': { adoptAddresses, afterLookUps, isResolved: (url: string) => url === NODE_2 },
    './node-clock.js': { nodeClock: clock },
    './socket-connector.js': { createSocketConnector },
    // The real one, which need not be loaded again.
    '../session/lease-renewer.js': { LeaseRenewer },
  };
  vi.resetModules();
  for (const [path, exports] of Object.entries(modules)) {
    vi.doMock(path, () => exports);
    onTestFinished(() => vi.doUnmock(path));
  }
  const setInterval = vi.spyOn(globalThis, 'setInterval').mockReturnValue(Object({}));
  vi.spyOn(Math, 'random').mockReturnValue(0);
  onTestFinished(() => void vi.restoreAllMocks());
  await import('./heartbeat.worker.js');
  const [tick, tickMs = 0] = setInterval.mock.lastCall ?? expect.fail('no interval');
  const post: (message: ToHeartbeatWorker) => void = parentPort.on.mock.lastCall?.[1];
  const command = (clientId: number, message: HeartbeatCommand): void => post({ ...message, clientId });
  /** A client that keeps the lease `lease <id>`. Returns when that was last renewed, in ms. */
  const join = (id: number, maxStallMs = Infinity): (() => number) => {
    const [leaseId, sentAt] = [`lease ${id}`, new SharedArrayBuffer(8)];
    cluster.store.grant(leaseId, TTL_MS);
    command(id, { type: 'open', target: { endpoints: [NODE_1, NODE_2], clientName: 'shop' }, addresses: new Map() });
    const policy = { maxStallMs, sessionTtlMs: TTL_MS, session: leaseId, instance: Object(INSTANCE) };
    command(id, { type: 'stallPolicy', policy });
    command(id, { type: 'keep', leaseId, ttlMs: TTL_MS, sentAt });
    return () => Number(new BigInt64Array(sentAt)[0]) / 1e6;
  };
  /** The main thread does not respond for this long after a ping. */
  const stall = async (ms: number): Promise<void> => {
    for (let passedMs = 0; passedMs < ms; passedMs += tickMs) await clock.advance(tickMs).then(() => tick());
  };
  const gone = () => posted.filter((message) => typeof message === 'object' && 'goneLeaseId' in message);
  const requests = (): ClientRequest[] =>
    cluster.node(NODE_2).frames.flatMap((frame) => frame[2].map(([, each]) => each));
  const spies = { appendFile, adoptAddresses, createSocketConnector };
  return { ...spies, clock, cluster, posted, post, command, join, tick, stall, gone, requests };
}

describe('a lease', () => {
  it('is renewed, and its client can read when the last acknowledged renewal was sent', async () => {
    const { clock, cluster, posted, join, createSocketConnector } = await thread();
    const renewedAtMs = join(1);
    await clock.advance(TTL_MS / 3 + A_MOMENT_MS);
    cluster.node(NODE_2).losesAnswers = true;
    await clock.advance(TTL_MS / 3);
    expect([renewedAtMs(), posted]).toEqual([1 + TTL_MS / 3, [{ dialled: [NODE_1, NODE_2] }]]);
    expect([createSocketConnector.mock.calls, cluster.node(NODE_1).frames]).toEqual([[['shop']], []]);
  });

  it('is not renewed again soon after its client has renewed it', async () => {
    const { clock, command, join } = await thread();
    const renewedAtMs = join(1);
    await clock.advance(TTL_MS / 6);
    command(1, { type: 'renewed', leaseId: 'lease 1', sentAtMs: clock.nowMs() });
    const dueMs = clock.nowMs() + TTL_MS / 3;
    await clock.advance(TTL_MS / 3 + A_MOMENT_MS);
    expect(renewedAtMs()).toBe(dueMs);
  });

  it('that the cluster has ended is reported to its own client, once', async () => {
    const { cluster, join, tick, stall, gone } = await thread();
    join(1);
    join(2, 1_000);
    cluster.store.endLease('lease 2');
    tick();
    await stall(1_000);
    expect(gone()).toEqual([{ clientId: 2, goneLeaseId: 'lease 2', reason: undefined }]);
  });

  it.each<HeartbeatCommand>([{ type: 'drop', leaseId: 'lease 1' }, { type: 'close' }])(
    'expires after a $type, and those of other clients do not',
    async (message) => {
      const { cluster, command, join, tick, stall, gone } = await thread();
      join(1, 1_000);
      join(2);
      command(1, message);
      command(3, message);
      tick();
      await stall(TTL_MS);
      expect([[...cluster.store.leases.keys()], gone()]).toEqual([['lease 2'], []]);
    },
  );

  it('is still renewed after its client has dropped another', async () => {
    const { clock, cluster, command, join } = await thread();
    join(1);
    command(1, { type: 'drop', leaseId: 'another' });
    await clock.advance(2 * TTL_MS);
    expect(cluster.store.leases.size).toBe(1);
  });

  it('is renewed only in the history of its client, with the latest credentials', async () => {
    const { clock, cluster, command, join } = await thread();
    const open = vi.spyOn(cluster, 'open');
    cluster.leader = NODE_2;
    cluster.node(NODE_2).historyId = cluster.node(NODE_1).historyId = 'restored';
    join(1);
    command(1, { type: 'credentials', credentials: { token: 'new' } });
    await clock.advance(2 * TTL_MS);
    expect([open.mock.lastCall?.at(2), cluster.store.leases.size]).toEqual([{ token: 'new' }, 1]);
    command(1, { type: 'history', historyId: 'original' });
    await clock.advance(TTL_MS);
    expect(cluster.store.leases.size).toBe(0);
  });
});

describe('a stall of the main thread', () => {
  it('ends the renewals at maxStallMs, counted for each client from its start', async () => {
    const { cluster, posted, join, tick, stall, gone } = await thread();
    join(1, 1_000);
    tick();
    await stall(750);
    join(2, 1_000);
    expect([gone(), posted.filter((message) => message === 'ping').length]).toEqual([[], 1]);
    await stall(750);
    expect(gone()).toEqual([{ clientId: 1, goneLeaseId: 'lease 1', reason: expect.stringContaining('maxStallMs') }]);
    await stall(250);
    expect(gone()).toHaveLength(2);
    await stall(TTL_MS);
    expect(cluster.store.leases.size).toBe(0);
  });

  it('is over when the main thread responds, and the next one counts from its own start', async () => {
    const { post, join, tick, stall, gone } = await thread();
    tick();
    await stall(500);
    join(1, 1_000);
    post('pong');
    tick();
    await stall(750);
    expect(gone()).toEqual([]);
    await stall(250);
    expect(gone()).toHaveLength(1);
  });

  it.each([
    [2, 2],
    [null, 0],
  ])('is shown on the instance, and written to the output %s once for all clients', async (output, lines) => {
    const { post, join, tick, stall, requests, appendFile } = await thread(output);
    join(1);
    join(2);
    for (let count = 0; count < 2; count += 1) {
      tick();
      await stall(TTL_MS);
      post('pong');
    }
    expect(appendFile.mock.calls.map(([file]) => file)).toEqual(Array.from({ length: lines }, () => output));
    expect(requests()).toContainEqual({ op: 'instanceRegister', lease: 'lease 1', instance: INSTANCE });
  });
});

it('takes the addresses that the main thread has found', async () => {
  const { post, join, adoptAddresses } = await thread();
  const addresses = new Map([['n1', []]]);
  join(1);
  post({ type: 'addresses', addresses });
  expect(adoptAddresses.mock.calls).toEqual([[new Map()], [addresses]]);
});
