import type { Latchkey, LiveConfig } from '@latchkey/sdk';
import { describe, expect, it } from 'vitest';
import { SERVICE_PROBE } from '../../../apps/sdk/src/requests/operation-traits.js';
import { MAX_HOLD_MS } from '../../../libs/node-service/src/cluster/log/held-reports.js';
import { MAX_GATHER_MS } from '../../../libs/node-service/src/leases/lessor/index.js';
import { ADMIN, ServiceCluster } from '../../support/service-cluster.js';

const REPLICAS = 100;
const SECONDS = 10;

/** Replicas that have started at different times. The later a replica has started, the longer its `apply` takes. */
async function startFleet({ gathersRequests = true, count = REPLICAS, applyStepMs = 0 } = {}) {
  const cluster = await new ServiceCluster({ gathersRequests }, 'manual').start();
  const config = (await cluster.connect()).config('app');
  await cluster.settle(config.set('limits/max', 1));
  const replicas: { readonly client: Latchkey; readonly live: LiveConfig<object> }[] = [];
  while (replicas.length < count) {
    const client = await cluster.connect();
    const applyMs = applyStepMs * replicas.length;
    const apply = (): unknown => applyMs > 0 && new Promise<void>((done) => cluster.clock.setTimer(applyMs, done));
    replicas.push({ client, live: await cluster.settle(client.config('app').live('limits', { apply })) });
    await cluster.clock.advance(13);
  }
  return { cluster, config, replicas };
}

describe('an idle fleet', () => {
  it('shares one round among its renewals and confirmations, and stays fresh', async () => {
    const { cluster, replicas } = await startFleet();
    // A real client that only follows settings renews over its main connection. These have a second one from the start.
    for (const { core } of replicas.map(({ client }) => Object(client)))
      await cluster.settle(core.requests.call({ op: 'leaseKeepAlive', id: core.session.id }));
    const rounds = new Set<number>();
    cluster.network.loses = (_from, _to, sent) => {
      if (sent.type === 'raft' && sent.message.type === 'appendRequest') rounds.add(sent.message.confirmRound);
      return false;
    };
    for (let step = 0; step < 10 * SECONDS; step += 1) {
      await cluster.clock.advance(100);
      expect(replicas.filter(({ live }) => live.staleMs > 0)).toEqual([]);
    }
    // Its 63 requests a second would otherwise start a round each.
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

describe("a fleet's reports of a change", () => {
  it.each([
    ['arrive in one turn', { gathersRequests: false }],
    ['arrive over 10 ms', { applyStepMs: 0.1 }],
  ])('share one log entry if they %s', async (_, options) => {
    const { cluster, config } = await startFleet(options);
    const commandsPerEntry: number[] = [];
    cluster.at('n1').node.state.onApply(({ outcomes }) => void commandsPerEntry.push(outcomes.length));
    await cluster.settle(config.set('limits/max', 2));
    await cluster.clock.advance(MAX_HOLD_MS);
    expect(commandsPerEntry).toEqual([1, REPLICAS]);
    const { instances } = await cluster.settle(config.status());
    expect(instances.filter(({ state }) => state === 'current')).toHaveLength(REPLICAS);
  });

  it('let a check, a roll-out and a wait for the instances end as usual', async () => {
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
