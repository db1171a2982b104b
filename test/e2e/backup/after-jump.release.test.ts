import { join } from 'node:path';
import { expect, it } from 'vitest';
import { run } from '../../support/cli.js';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { PostgresServer } from '../../support/replicated-postgres.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { clientOf, PairProcess } from '../standby/pair.js';

it(
  'keeps tokens rising through restores of backups from before and after a reboot',
  { tags: ['postgres'] },
  async () => {
    const directory = scratchDirectory();
    const tokens: number[] = [];
    const cli = async (...words: string[]) => expect(await run(words)).toMatchObject({ code: 0 });
    const lockAt = async (url: string): Promise<void> => {
      await using client = await clientOf({ url });
      const { fencingToken } = await client.lock('job').acquire();
      expect(fencingToken).toBeGreaterThan(Math.max(...tokens));
      tokens.push(fencingToken);
    };
    await using server = await PostgresServer.start();
    const database = new URL((await createManagedDatabase(server.url)).url);
    for (const backup of ['before', 'after']) {
      if (backup === 'after') await server.restart();
      database.port = String(server.port);
      const process = await PairProcess.start(database.href);
      await lockAt(process.url);
      await cli('backup', join(directory, backup), '--endpoints', process.url);
      await process.program.stop('SIGKILL');
    }
    expect(tokens.map((token) => String(token).length)).toEqual([1, 14]);

    for (const [backup, ids] of Object.entries({ after: ['n1'], before: ['n1', 'n2', 'n3'] })) {
      await using cluster = await ServerCluster.prepare({
        size: ids.length,
        settings: { LATCHKEY_CLUSTER_ID: backup },
      });
      const restore = ['restore', join(directory, backup), '--cluster-id', backup, '--peers', cluster.peers];
      for (const id of ids) await cli(...restore, '--node-id', id, '--database-url', cluster.databaseUrl(id));
      for (const id of ids) cluster.startNode(id);
      for (const id of ids) {
        await expect.poll(async () => (await fetch(`${cluster.url(id)}/readyz`)).status).toBe(200);
        await lockAt(cluster.url(id));
      }
      const hashes = () => Promise.all(ids.map(async (id) => (await cluster.status(id)).stateHash));
      await expect.poll(async () => new Set(await hashes()).size).toBe(1);
    }
  },
);
