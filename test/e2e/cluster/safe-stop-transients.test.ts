import { expect, it } from 'vitest';
import { ServiceCluster } from '../../support/service-cluster.js';

async function start() {
  const cluster = await new ServiceCluster({}, 'manual').start();
  const ask = () => cluster.settle(cluster.at('n1').safeStop.ask(true));
  /** Asks about every second, as the CLI does. Returns the first permission to stop, or the last refusal. */
  async function askFor(durationMs: number) {
    const untilMs = cluster.clock.nowMs() + durationMs;
    for (;;) {
      await cluster.clock.advance(1_000);
      const verdict = await ask();
      if (verdict.safe || cluster.clock.nowMs() >= untilMs) return verdict;
    }
  }
  return { cluster, ask, askFor };
}

it('a node waits while the third voter rejoins as a learner', async () => {
  const { cluster, ask, askFor } = await start();
  cluster.network.loses = (from, _to, { type }) => from === 'n3' && type === 'raft';
  await cluster.wipe('n3');
  await cluster.clock.advance(10_000);
  expect(cluster.at('n1').node.replica.status().membership.learners).toEqual(['n3']);
  expect(await ask()).toEqual({ safe: false, reason: 'n3 has not regained its vote yet' });
  cluster.network.loses = () => false;
  expect(await askFor(20_000)).toEqual({ safe: true, reason: 'n2, n3 have a majority without it' });
});

it('a brief loss of the majority does not end a wait, but a lasting one does', async () => {
  const { cluster, askFor } = await start();
  cluster.isolate('n3');
  expect(await askFor(3_000)).toMatchObject({ safe: false });
  cluster.isolate('n2');
  cluster.isolate('n1');
  expect(await askFor(8_000)).toMatchObject({ safe: false, reason: expect.stringContaining('lost its majority') });
  expect(await askFor(15_000)).toEqual({ safe: true, reason: 'the cluster has already lost its majority' });
});

it('a new wait gives a voter that is starting the time to take part', async () => {
  const { cluster, askFor } = await start();
  cluster.isolate('n3');
  cluster.network.loses = (from, to, { type }) => from === 'n3' || to === 'n3' || type === 'identity';
  await cluster.restart('n2');
  await cluster.clock.advance(5_000);
  expect(cluster.at('n2').status.whyNotReady()).toMatch(/identity of this store; that needs a majority/);
  expect(await askFor(10_000)).toMatchObject({ safe: false });
  expect(await askFor(10_000)).toEqual({ safe: true, reason: 'the cluster has already lost its majority' });
});
