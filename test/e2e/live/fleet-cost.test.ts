import type { Latchkey, LiveConfig } from '@latchkey/sdk';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { SERVICE_PROBE } from '../../../apps/sdk/src/requests/operation-traits.js';
import { PROOF_INTERVAL_MS } from '../../../apps/sdk/src/watch/cluster-contact.js';
import { QUIET_MS } from '../../../libs/node-service/src/config/readers/acceptance-calls.js';
import { MAX_GATHER_MS } from '../../../libs/node-service/src/leases/lessor/index.js';
import { InProcessConnection } from '../../../libs/testing/src/in-process-connection.js';
import { ADMIN, ServiceCluster } from '../../support/service-cluster.js';

const REPLICAS = 60;
const SECONDS = 10;

/** Replicas that have started at different times, and whose first renewals are over. */
async function startFleet({ count = REPLICAS, nodes = ['n1'] } = {}) {
  const cluster = await new ServiceCluster({ gathersRequests: true }, 'manual').start();
  const config = (await cluster.connect()).config('app');
  await cluster.settle(config.set('limits/max', 1));
  const replicas: { readonly client: Latchkey; readonly live: LiveConfig<object> }[] = [];
  while (replicas.length < count) {
    const client = await cluster.connect([nodes[replicas.length % nodes.length] ?? '']);
    replicas.push({ client, live: await cluster.settle(client.config('app').live('limits')) });
    await cluster.clock.advance(13);
  }
  await cluster.clock.advance(2 * PROOF_INTERVAL_MS);
  return { cluster, config, replicas };
}

/** Returns a function that counts what the replicas and the nodes have exchanged, and the log entries, since this call. */
function meter({ cluster, replicas }: Awaited<ReturnType<typeof startFleet>>) {
  const ofReplicas = new Set(replicas.map(({ client }) => Object(client).core.platform.connector));
  const spies = (['send', 'sendResponses', 'sendWatch'] as const).map((name) =>
    vi.spyOn(InProcessConnection.prototype, name),
  );
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()));
  const { reader } = cluster.at('n1').node.state;
  const { lastApplied } = reader;
  return () => {
    const [sent, responses, pushed] = spies.map(
      ({ mock }) =>
        mock.contexts.filter((each) => ofReplicas.has(Object(each).client.core.platform.connector)).length /
        replicas.length,
    );
    return { sent, responses, pushed, entries: reader.lastApplied - lastApplied };
  };
}

describe('an idle fleet', () => {
  it('sends one message in each period for a session, its locks and its live values', async () => {
    const fleet = await startFleet({ count: 32 });
    for (const [at, { client }] of fleet.replicas.entries()) {
      await fleet.cluster.settle(client.config('app').live('other'));
      if (at % 2 === 0) await fleet.cluster.settle(client.lock(`own/${at}`).acquire());
    }
    // Until each watch has been told of the locks' revisions.
    await fleet.cluster.clock.advance(4 * PROOF_INTERVAL_MS);
    const counted = meter(fleet);
    await fleet.cluster.clock.advance(4 * PROOF_INTERVAL_MS);
    expect(counted()).toEqual({ sent: 4, responses: 4, pushed: 0, entries: 0 });
  });

  it('shares one round among its renewals and confirmations, and stays fresh', async () => {
    const { cluster, replicas } = await startFleet();
    const rounds = new Set<number>();
    cluster.network.loses = (_from, _to, sent) => {
      if (sent.type === 'raft' && sent.message.type === 'appendRequest') rounds.add(sent.message.confirmRound);
      return false;
    };
    for (let step = 0; step < 10 * SECONDS; step += 1) {
      await cluster.clock.advance(100);
      expect(replicas.filter(({ live }) => live.staleMs > 0)).toEqual([]);
    }
    // Its 40 requests a second would otherwise start a round each.
    expect(rounds.size / SECONDS).toBeLessThan(1_000 / MAX_GATHER_MS);
  });

  it('gets no confirmation from a leader that was cut off while the request waited', async () => {
    const { cluster, config } = await startFleet({ count: 40 });
    const { instances } = await cluster.settle(config.status());
    const { error } = cluster.send('n1', ADMIN, SERVICE_PROBE, { op: 'leaseKeepAlive', id: instances[0]?.lease ?? '' });
    await cluster.clock.advance(0);
    cluster.isolate('n1');
    expect(await cluster.settle(error)).toMatchObject({ code: 'UNAVAILABLE' });
  });

  it('delays neither the renewal nor the confirmation of an earlier SDK, which would look for another node', async () => {
    const { cluster } = await startFleet({ count: 40 });
    const [id, instance] = ['0000000000000abc', { name: 'old', host: 'a', pid: 1, version: '0.9.0', labels: {} }];
    expect(await cluster.codes('n1', ADMIN, { op: 'leaseGrant', id, ttlMs: 10_000 })).toEqual(['ok']);
    expect(await cluster.codes('n1', ADMIN, { op: 'instanceRegister', lease: id, instance })).toEqual(['ok']);
    await cluster.clock.advance(1_000);
    const renewal = { op: 'leaseKeepAlive', id } as const;
    const errors = [cluster.send('n1', ADMIN, renewal).error, cluster.send('n1', ADMIN, SERVICE_PROBE, renewal).error];
    const responses = await Promise.race([Promise.all(errors), cluster.clock.advance(0)]);
    expect(responses).toMatchObject([null, { code: 'LEASE_NOT_FOUND' }]);
  });

  it('delays no renewal that a caller waits for', async () => {
    const { cluster, replicas } = await startFleet({ count: 40 });
    const lease = await cluster.settle(Promise.resolve(replicas[0]?.client.lease({ ttlMs: 60_000 })));
    await cluster.clock.advance(1_000);
    const { error } = cluster.send('n1', ADMIN, { op: 'leaseKeepAlive', id: lease?.id ?? '' });
    expect(await Promise.race([error, cluster.clock.advance(0)])).toBeNull();
  });
});

describe('a change', () => {
  const SPREAD = { count: 12, nodes: ['n1', 'n2', 'n3'] };

  it('costs each replica one message, and the log one entry', async () => {
    const fleet = await startFleet(SPREAD);
    const counted = meter(fleet);
    await fleet.cluster.settle(fleet.config.set('limits/max', 2, { force: true }));
    await fleet.cluster.clock.advance(8 * PROOF_INTERVAL_MS);
    // Renewals have told every node by now, so the status asks nobody.
    const { instances } = await fleet.cluster.settle(fleet.config.status());
    expect(instances.map(({ state }) => state)).toEqual(fleet.replicas.map(() => 'current'));
    expect(counted()).toMatchObject({ pushed: 1, entries: 1, sent: expect.closeTo(8, 0) });
  });

  it('shows in the status at once, without a log entry', async () => {
    const fleet = await startFleet(SPREAD);
    await fleet.cluster.settle(fleet.config.set('limits/max', 2));
    await fleet.cluster.clock.advance(0);
    const counted = meter(fleet);
    const unasked = await fleet.cluster.settle(fleet.config.status({ ask: false }));
    expect([unasked.instances.length, counted().pushed]).toEqual([SPREAD.count, 0]);
    const status = await Promise.race([fleet.config.status(), fleet.cluster.clock.advance(0)]);
    expect(status?.instances.map(({ state }) => state)).toEqual(fleet.replicas.map(() => 'current'));
    expect(counted().entries).toBe(0);
  });

  it('of which a replica tells nothing delays only the first status', async () => {
    const { cluster, config, replicas } = await startFleet({ count: 2, nodes: ['n2'] });
    Object(replicas[0]?.client).core.watches.frame = () => undefined;
    Object(replicas[0]?.client).core.config.readers.frame = () => undefined;
    await cluster.settle(config.set('limits/max', 2, { force: true }));
    for (const limitMs of [QUIET_MS + 100, 0]) {
      const status = await Promise.race([config.status(), cluster.clock.advance(limitMs).then(() => undefined)]);
      expect(status?.instances.map(({ state }) => state).sort()).toEqual(['behind', 'current']);
      await cluster.clock.advance(QUIET_MS);
    }
  });

  it('lets a check, a roll-out and a wait for the instances end as usual', async () => {
    const { cluster, config, replicas } = await startFleet({ count: 40 });
    const rollout = await cluster.settle(
      config.rollout([{ key: 'limits/max', value: 2 }], { stages: [5], bakeMs: 500 }),
    );
    await cluster.settle(rollout.done());
    const { revision } = await cluster.settle(config.set('limits/min', 0));
    const { instances } = await cluster.settle(config.waitForInstances(revision));
    expect(instances.map(({ state }) => state)).toEqual(replicas.map(() => 'current'));
    expect(replicas.map(({ live }) => live.value)).toEqual(replicas.map(() => ({ max: 2, min: 0 })));
  });
});
