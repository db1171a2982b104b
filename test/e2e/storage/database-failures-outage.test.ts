// @module-tag postgres
// @module-tag pgrep
import { beforeAll, describe, expect, it } from 'vitest';
import { DatabaseCluster } from '../../support/database-cluster.js';
import type { StopMode } from '../../support/node-database.js';

/** They take about a second: the pauses between the node's attempts have grown by then. */
const WRITES_WHILE_AWAY = 100;
/** Of a node whose server does not listen, or ends sessions. */
const AWAY = /the database refused the connection|the database is stopping or starting|there is no connection/;
/** In the log of a node that does not lead any more. */
const FOLLOWS = '"role":"follower"';

describe('a leader whose Postgres goes away and comes back, under load', () => {
  let cluster: DatabaseCluster;
  beforeAll(async () => {
    // A leader steps down after five of these, and gives its write up after ten. One test must act in between.
    cluster = await DatabaseCluster.start({ settings: { LATCHKEY_ELECTION_TIMEOUT_MS: '1000' } });
    return () => cluster[Symbol.asyncDispose]();
  });

  it.each<[StopMode, string]>([
    ['fast', 'is stopped in order'],
    ['immediate', 'is stopped at once'],
    ['kill', 'loses its postmaster to the OOM killer'],
  ])('(%s) which %s: another node leads, and the old leader catches up after the server is back', async (mode) => {
    const leader = await cluster.nodes.leader();
    const database = cluster.database(leader);
    await cluster.survive(leader, async () => {
      await database.stop(mode);
      await cluster.nodes.leader(cluster.othersThan(leader));
      await cluster.load.more(WRITES_WHILE_AWAY);
      await cluster.blames(leader, AWAY);
      await database.startAgain();
    });
  });

  it('which hangs for a while: it gives its office up, and its late write does no harm (FAILURE-MODES 30)', async () => {
    const leader = await cluster.nodes.leader();
    await cluster.survive(leader, async () => {
      await cluster.database(leader).freeze();
      try {
        await cluster.says(leader, FOLLOWS);
        await cluster.blames(leader, /the database does not answer/);
      } finally {
        await cluster.database(leader).thaw();
      }
    });
    // It had not given its write up.
    expect(cluster.nodes.output(leader)).not.toContain('the store failed');
  });

  it('which hangs for so long that it gives it up: what the old session still writes then, it reads', async () => {
    const leader = await cluster.nodes.leader();
    await cluster.survive(leader, async () => {
      await cluster.database(leader).freeze();
      try {
        await cluster.nodes.leader(cluster.othersThan(leader));
        await cluster.says(leader, 'the server does not answer');
        await cluster.blames(leader, /the database does not answer/);
      } finally {
        await cluster.database(leader).thaw();
      }
    });
  });

  it('at the same moment as those of all others: the cluster recovers after the servers restart', async () => {
    const databases = cluster.nodes.ids.map((id) => cluster.database(id));
    const leader = await cluster.nodes.leader();
    await cluster.survive(leader, async () => {
      await Promise.all(databases.map((database) => database.stop('immediate')));
      // The others may have nothing to write before they know a leader again, and so notice nothing.
      await cluster.blames(leader, AWAY);
      await Promise.all(databases.map((database) => database.startAgain()));
    });
  });

  it('has lost nothing that was acknowledged, also when everything loses its power at the end', async () => {
    await cluster.blackout();
    expect(await cluster.load.violations()).toEqual([]);
    expect((await cluster.stateHashes()).size).toBe(1);
  });
});
