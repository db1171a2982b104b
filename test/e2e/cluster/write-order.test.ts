import { connect } from '@latchkey/sdk';
import { BEHAVIOURS } from '@latchkey/state-machine';
import { expect, it } from 'vitest';
import { setTimeout as sleep } from 'node:timers/promises';
import { ServerCluster } from '../../support/server-cluster.js';
import { STEADY_LEADER } from '../../support/stalls.js';
import { waitFor } from '../../support/wait-for.js';

const LEADER_KILLS = 2;
const WRITES_AFTER_A_KILL = 100;

it('stores writes that are not awaited in the order of their calls, while leaders are killed', async () => {
  await using cluster = await ServerCluster.start({ settings: STEADY_LEADER });
  // A new cluster reaches it a moment after its first election, and not while a member is away.
  await waitFor(
    'the cluster version that orders writes',
    async () => (await cluster.statuses()).every(({ clusterVersion }) => clusterVersion >= BEHAVIOURS.release2) || null,
  );
  for (let kill = 0; kill < LEADER_KILLS; kill += 1) {
    const leader = await cluster.leader();
    // It stays connected, so its node refuses some writes and forwards later ones to the next leader.
    await using client = await connect({
      endpoints: [cluster.url(await cluster.follower())],
      requestTimeoutMs: 60_000,
      sessionTtlMs: 60_000,
    });
    const writes: Promise<number>[] = [];
    const stored = new Set<number>();
    const writeUntil = async (count: number) => {
      for (; stored.size < count; await sleep(2)) {
        const at = writes.length;
        const write = at % 5 === 0 ? client.config('order').set('last', at) : client.kv.put(`order/${at % 3}`, `${at}`);
        writes.push(write.then(({ revision }) => (stored.add(at), revision)));
      }
    };
    await writeUntil(20);
    await Promise.all([cluster.kill(leader), writeUntil(writes.length + WRITES_AFTER_A_KILL)]);

    const revisions = await Promise.all(writes);
    expect(revisions.filter((revision, at) => revision <= (revisions[at - 1] ?? 0))).toEqual([]);
    cluster.startNode(leader);
    await cluster.settled();
  }
});
