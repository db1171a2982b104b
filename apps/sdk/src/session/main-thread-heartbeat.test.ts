import { describe, expect, it, vi } from 'vitest';
import { SuspendableClock } from '../test-support/lease-world.js';
import { ManualNodes } from '../test-support/manual-nodes.js';
import { MainThreadHeartbeat } from './main-thread-heartbeat.js';

const TTL_MS = 3_000;

/** A heartbeat that has sent the first renewal of the lease `a` to n1. */
async function start() {
  const clock = new SuspendableClock();
  const nodes = new ManualNodes(clock);
  nodes.histories.set('n1', 'old').set('n2', 'other').set('n3', 'new');
  const endpoints = [...nodes.histories.keys()];
  const heartbeat = new MainThreadHeartbeat({ endpoints, connector: nodes, clock, random: () => 0 });
  const renewals = heartbeat.keep('a', TTL_MS);
  await clock.advance(0);
  return { clock, nodes, heartbeat, renewals };
}

describe('the heartbeat of the main thread', () => {
  it('shows a renewal from its acknowledgement until the lease is dropped', async () => {
    const { clock, nodes, heartbeat, renewals } = await start();
    await clock.advance(10);
    expect(renewals.lastSentAtMs()).toBe(-Infinity);
    nodes.respond(0);
    expect(renewals.lastSentAtMs()).toBe(0);
    heartbeat.drop('a');
    await clock.advance(TTL_MS);
    expect([renewals.lastSentAtMs(), nodes.received.length]).toEqual([-Infinity, 1]);
  });

  it('puts off a renewal after one over the main connection', async () => {
    const { clock, nodes, heartbeat } = await start();
    nodes.respond(0);
    await clock.advance(500);
    heartbeat.renewedElsewhere('a', 500);
    await clock.advance(TTL_MS / 3);
    expect(nodes.received.map(({ atMs }) => atMs)).toEqual([0, 1_500]);
  });

  it('reports a lease that is gone, once it has a listener', async () => {
    const { nodes, heartbeat } = await start();
    nodes.respond(0, 'LEASE_NOT_FOUND');
    const onGone = (heartbeat.onGone = vi.fn<() => void>());
    heartbeat.keep('b', TTL_MS);
    nodes.respond(1, 'LEASE_NOT_FOUND');
    expect(onGone.mock.calls).toEqual([['b']]);
  });

  it('reconnects with new credentials', async () => {
    const { clock, nodes, heartbeat } = await start();
    heartbeat.setCredentials({ token: 'new' });
    await clock.advance(0);
    expect(nodes.received.map(({ link }) => link.credentials)).toEqual([undefined, { token: 'new' }]);
  });

  it.each([
    [null, ['n1']],
    ['old', ['n1']],
    ['new', ['n1', 'n3']],
  ])('renews only at nodes of the history %s', async (historyId, endpoints) => {
    const { clock, nodes, heartbeat } = await start();
    heartbeat.setHistory(historyId);
    await clock.advance(100);
    expect(nodes.received.map(({ link }) => link.endpoint)).toEqual(endpoints);
  });

  it('closes its connection', async () => {
    const { nodes, heartbeat } = await start();
    heartbeat.close();
    expect(nodes.openEndpoints).toEqual([]);
  });
});
