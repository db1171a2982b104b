// @module-tag postgres
import { connect, type Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { queryOnce, testPostgres } from '../../support/postgres.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { WriteLoad } from '../../support/write-load.js';
import { expectRejoined, expectRejoining, untilVoterAgain } from './rejoin.js';

const SNAPSHOT_ENTRIES = 50;
/** Several checkpoints, and a log after the last one. */
const WRITES = 180;

const databaseOf = (cluster: ServerCluster, id: string): string => new URL(cluster.databaseUrl(id)).pathname.slice(1);

async function onServer(statement: string): Promise<void> {
  await queryOnce((await testPostgres()).url, statement);
}

/** The database of a node that does not run, as it is. @returns the name of the copy */
async function backUp(cluster: ServerCluster, id: string): Promise<string> {
  const copy = `${databaseOf(cluster, id)}_backup`;
  await waitFor('the sessions of the node to end', async () => {
    await onServer(`CREATE DATABASE ${copy} TEMPLATE ${databaseOf(cluster, id)}`);
    return true;
  });
  return copy;
}

async function replaceDatabase(cluster: ServerCluster, id: string, template: string): Promise<void> {
  const name = databaseOf(cluster, id);
  await onServer(`DROP DATABASE ${name} WITH (FORCE)`);
  await onServer(`CREATE DATABASE ${name} TEMPLATE ${template}`);
}

/** One bit of what was written is another one now. */
const flipBit = (table: string, column: string, row: string): string =>
  `UPDATE latchkey.${table} SET ${column} = set_byte(${column}, 0, get_byte(${column}, 0) # 1) WHERE ${row}`;

/** Damages the database of a node that does not run. */
type Harm = (cluster: ServerCluster, id: string) => Promise<void>;

const HARMS: readonly (readonly [what: string, reason: string, harm: Harm])[] = [
  ['was wiped', 'replaced', (cluster, id) => replaceDatabase(cluster, id, 'template0')],
  [
    'was restored from a backup',
    'behind',
    (cluster, id) => replaceDatabase(cluster, id, `${databaseOf(cluster, id)}_backup`),
  ],
  [
    'has a flipped bit in its log',
    'corrupt',
    async (cluster, id) => {
      const last = 'first_index = (SELECT max(first_index) FROM latchkey.log_batch)';
      await queryOnce(cluster.databaseUrl(id), flipBit('log_batch', 'bytes', last));
    },
  ],
  [
    'has a flipped bit in its checkpoint',
    'corrupt',
    async (cluster, id) => {
      const one = '(generation, key) = (SELECT generation, key FROM latchkey.state_row ORDER BY 1 DESC, 2 LIMIT 1)';
      await queryOnce(cluster.databaseUrl(id), flipBit('state_row', 'value', one));
    },
  ],
];

describe('a node whose database, FAILURE-MODES 29, 32,', () => {
  let cluster: ServerCluster;
  let client: Latchkey;
  beforeAll(async () => {
    cluster = await ServerCluster.start({ settings: { LATCHKEY_SNAPSHOT_ENTRIES: String(SNAPSHOT_ENTRIES) } });
    client = await connect({ endpoints: cluster.endpoints, requestTimeoutMs: 20_000 });
  });
  afterAll(async () => {
    await client.close();
    await cluster[Symbol.asyncDispose]();
  });

  it.each(HARMS)(
    '%s comes back by itself as a learner, and then as a voter; nothing is lost',
    async (what, reason, harm) => {
      const harmed = await cluster.follower();
      const others = cluster.ids.filter((id) => id !== harmed);
      await cluster.stop(harmed);
      if (reason === 'behind') await backUp(cluster, harmed);
      cluster.startNode(harmed);
      await cluster.leader();
      for (let count = 0; count < WRITES; count += 1) await client.kv.put(`${reason}/${count}`, what);
      await cluster.settled();

      await cluster.kill(harmed);
      cluster.forgetOutput();
      await harm(cluster, harmed);
      const load = await WriteLoad.start(
        others.map((id) => cluster.url(id)),
        { pauseMs: 10 },
      );
      cluster.startNode(harmed);
      await expectRejoined({ cluster, client, load }, harmed, reason);
      expect(cluster.output(harmed)).toContain(reason);
      expect(cluster.output(harmed)).toContain('discarding local state');
      expect(load.failures).toEqual([]);
      await client.kv.delete({ prefix: 'load/' });
    },
  );

  it('was wiped while the others have no majority is told so, is not ready, and begins nothing anew', async () => {
    const harmed = await cluster.follower();
    const [other = '', third = ''] = cluster.ids.filter((id) => id !== harmed);
    await cluster.kill(harmed);
    await cluster.kill(other);
    await replaceDatabase(cluster, harmed, 'template0');
    cluster.startNode(harmed);
    await expectRejoining(cluster, harmed, 'replaced', 'database was replaced');
    expect(
      await queryOnce(cluster.databaseUrl(harmed), 'SELECT current_term::int AS term FROM latchkey.store'),
    ).toEqual([{ term: 0 }]);
    expect((await cluster.status(third)).nodeId).toBe(third);
    cluster.startNode(other);
    await untilVoterAgain(cluster, harmed);
    await client.kv.put('after', 'all');
  });
});
