// @module-tag postgres
import { beforeAll, describe, expect, it } from 'vitest';
import { withServerSetting, endSessions, useOwnPostgres } from '../../support/postgres.js';
import { RecordedLoad } from '../../support/recorded-load.js';
import { ServerCluster } from '../../support/server-cluster.js';

useOwnPostgres();

/** docs/reference/node-settings.md, `node`: it cannot use its database. */
const DATABASE_EXIT_CODE = 4;
const WRITES_BETWEEN = 30;

describe('a database that a node must not go on with, under load', () => {
  let cluster: ServerCluster;
  let load: RecordedLoad;
  beforeAll(async () => {
    cluster = await ServerCluster.start();
    load = await RecordedLoad.start(cluster.endpoints);
    return async () => {
      await load.stop();
      await cluster[Symbol.asyncDispose]();
    };
  });

  it('has been taken over by a second process: the older one, which leads, ends at its next write (FAILURE-MODES 33)', async () => {
    const leader = await cluster.leader();
    const twin = await twinOf(cluster, leader);
    try {
      twin.startNode(leader);
      expect(await cluster.ended(leader)).toBe(DATABASE_EXIT_CODE);
      expect(cluster.output(leader)).toMatch(/^latchkey: database \(fenced\): [^\n]*another process[^\n]*$/m);
      await load.more(WRITES_BETWEEN);
    } finally {
      await twin[Symbol.asyncDispose]();
    }
    cluster.startNode(leader);
    await cluster.leader();
    await load.more(WRITES_BETWEEN);
  });

  it('is on a server with fsync off: the node refuses to start, and says why in one line (FAILURE-MODES 28)', async () => {
    const node = await cluster.follower();
    await cluster.kill(node);
    cluster.forgetOutput();
    await withServerSetting('fsync', 'off', async () => {
      cluster.startNode(node);
      expect(await cluster.ended(node)).toBe(DATABASE_EXIT_CODE);
      expect(cluster.output(node)).toMatch(/^latchkey: database \(unsafe\): [^\n]*fsync = off[^\n]*$/m);
    });
    cluster.startNode(node);
    await cluster.leader();
  });

  it('has become unsafe when the node must connect anew: it ends instead of going on', async () => {
    const node = await cluster.follower();
    cluster.forgetOutput();
    await withServerSetting('fsync', 'off', async () => {
      await endSessions(cluster.databaseUrl(node));
      expect(await cluster.ended(node)).toBe(DATABASE_EXIT_CODE);
      expect(cluster.output(node)).toMatch(/^latchkey: database \(unsafe\): [^\n]*fsync = off[^\n]*$/m);
    });
    cluster.startNode(node);
    await cluster.leader();
  });

  it('has cost no acknowledged write', async () => {
    await load.stop();
    expect(await load.violations()).toEqual([]);
    const statuses = await cluster.settled();
    expect(new Set(statuses.map(({ stateHash }) => stateHash)).size).toBe(1);
  });
});

/** A process with the same name on the same database, as an overlapping restart on another machine would start it. */
function twinOf(cluster: ServerCluster, id: string): Promise<ServerCluster> {
  return ServerCluster.prepare({
    settings: { LATCHKEY_PEERS: cluster.peers },
    databaseUrls: new Map([[id, cluster.databaseUrl(id)]]),
  });
}
