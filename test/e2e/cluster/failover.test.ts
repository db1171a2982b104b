import type { AppliedWrite } from '../../simulator/linearizability/index.js';
import { connect, type Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RecordedLoad } from '../../support/recorded-load.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { STEADY_LEADER } from '../../support/stalls.js';
import { waitFor } from '../../support/wait-for.js';

const CLIENTS = 4;
const LEADER_KILLS = 3;
const WRITES_BETWEEN_KILLS = 200;
const LEADER_TRANSFERS = 3;

describe('fail-over under load', () => {
  let cluster: ServerCluster;

  beforeAll(async () => {
    cluster = await ServerCluster.start({ settings: STEADY_LEADER });
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  it('loses no acknowledged write, repeats none, and leaves no gap in a watch while leaders are killed', async () => {
    const watcher = await connect({ endpoints: cluster.endpoints });
    try {
      const watched: AppliedWrite[] = [];
      const watching = collect(watcher, watched);
      await using load = await RecordedLoad.start(cluster.endpoints, { clientCount: CLIENTS, pauseMs: 0 });

      for (let kill = 0; kill < LEADER_KILLS; kill += 1) {
        await load.more(WRITES_BETWEEN_KILLS);
        const leader = await cluster.leader();
        await cluster.kill(leader);
        await load.more(WRITES_BETWEEN_KILLS);
        cluster.startNode(leader);
      }
      await load.stop();

      const { revision } = await watcher.kv.put('the/end', 'reached');
      await waitFor('the watch to reach the end', () => ((watched.at(-1)?.revision ?? 0) >= revision ? true : null));
      await watching.return();
      const applied = watched.filter(({ key }) => key.startsWith('recorded/'));

      expect(load.refusals).toEqual([]);
      expect(await load.violations()).toEqual([]);
      expect(applied).toEqual(await load.history());
    } finally {
      await watcher.close();
    }
    const statuses = await cluster.settled();
    expect(new Set(statuses.map(({ stateHash }) => stateHash)).size).toBe(1);
  });

  it('leaves a client that writes with the leader, also after the leadership has moved, and one that watches where it was', async () => {
    const writer = await connect({ endpoints: cluster.endpoints });
    const [first = ''] = cluster.endpoints;
    // Of one endpoint there is nowhere to go.
    const bound = await connect({ endpoints: [first] });
    const watcher = await connect({ endpoints: cluster.endpoints });
    const endpointOf = async (client: Latchkey) => (await client.status()).endpoint;
    const watchedAt = await endpointOf(watcher);
    const watch = watcher.kv.watch({ prefix: 'colours/' });
    try {
      for (let count = 0; count < LEADER_TRANSFERS; count += 1) {
        const to = await cluster.follower();
        const answer = await fetch(`${cluster.url(to)}/v1/leadership/transfer`, {
          method: 'POST',
          headers: { 'content-type': 'application/json' },
          body: JSON.stringify({ to }),
        });
        expect(answer.ok).toBe(true);
        await waitFor('the client to be with the new leader', async () => {
          await Promise.all([writer.kv.put('colours/writer', to), bound.kv.put('colours/bound', to)]);
          return (await endpointOf(writer)) === cluster.url(to) ? true : null;
        });
      }
      expect([await endpointOf(watcher), await endpointOf(bound)]).toEqual([watchedAt, first]);
    } finally {
      await watch.return();
      await Promise.all([writer, bound, watcher].map((client) => client.close()));
    }
  });
});

function collect(client: Latchkey, into: AppliedWrite[]): { return(): Promise<unknown> } {
  const events = client.kv.watch({ prefix: '' }, { fromRevision: 1 });
  void (async () => {
    for await (const event of events) {
      into.push({ revision: event.revision, key: event.key, value: event.entry?.text() ?? null });
    }
  })();
  return { return: () => events.return() };
}
