import { nodeId } from '@latchkey/raft';
import { describe, expect, it } from 'vitest';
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
  expect(await ask()).toEqual({ safe: false, code: 'NEEDED', reason: 'n3 has not regained its vote yet' });
  cluster.network.loses = () => false;
  expect(await askFor(20_000)).toEqual({ safe: true, code: 'SPARE', reason: 'n2, n3 have a majority without it' });
});

it('a brief loss of the majority does not end a wait, but a lasting one does', async () => {
  const { cluster, askFor } = await start();
  cluster.isolate('n3');
  expect(await askFor(3_000)).toMatchObject({ safe: false });
  cluster.isolate('n2');
  cluster.isolate('n1');
  expect(await askFor(8_000)).toMatchObject({ safe: false, reason: expect.stringContaining('lost its majority') });
  expect(await askFor(15_000)).toEqual({
    safe: true,
    code: 'OUTAGE',
    reason: 'the cluster has already lost its majority',
  });
});

it('a new wait gives a voter that is starting the time to take part', async () => {
  const { cluster, askFor } = await start();
  cluster.isolate('n3');
  cluster.network.loses = (from, to, { type }) => from === 'n3' || to === 'n3' || type === 'identity';
  await cluster.restart('n2');
  await cluster.clock.advance(5_000);
  expect(cluster.at('n2').status.whyNotReady()).toMatch(/identity of this store; that needs a majority/);
  expect(await askFor(10_000)).toMatchObject({ safe: false });
  expect(await askFor(10_000)).toEqual({
    safe: true,
    code: 'OUTAGE',
    reason: 'the cluster has already lost its majority',
  });
});

describe.each([[[]], [['n1']]])('beside two voters, after a restart of %j, an absent learner', (restarted) => {
  const N3 = nodeId('n3');

  async function addAgain(cluster: ServiceCluster): Promise<void> {
    const { administration } = cluster.at('n1');
    cluster.isolate('n3');
    await cluster.settle(administration.removeMember(N3));
    await cluster.clock.advance(1_000);
    await cluster.settle(administration.addMember(N3, 'http://127.0.0.1:7403'));
  }

  it('is not waited for if it has never voted since it was added', async () => {
    const { cluster, ask } = await start();
    await addAgain(cluster);
    for (const id of restarted) await cluster.restart(id);
    await cluster.clock.advance(5_000);
    expect(await ask()).toEqual({
      safe: true,
      code: 'OUTAGE',
      reason: expect.stringContaining('fewer than three voters'),
    });
  });

  it.each(['an initial', 'an added'])('is waited for if it is %s voter that lost its store', async (kind) => {
    const { cluster, askFor } = await start();
    if (kind === 'an added') {
      await addAgain(cluster);
      cluster.network.heal();
      await cluster.clock.advance(5_000);
      await cluster.settle(cluster.at('n1').administration.promoteMember(N3));
      await cluster.clock.advance(5_000);
    }
    cluster.network.loses = (from, _to, { type }) => from === 'n3' && type === 'raft';
    await cluster.wipe('n3');
    await cluster.clock.advance(10_000);
    cluster.isolate('n3');
    for (const id of restarted) await cluster.restart(id);
    await cluster.clock.advance(5_000);
    expect(await askFor(20_000)).toEqual({ safe: false, code: 'NEEDED', reason: 'n3 has not regained its vote yet' });
  });
});
