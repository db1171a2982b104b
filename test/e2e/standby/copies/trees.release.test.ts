import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { restoreNode } from '../../../../apps/server/src/backup/restore-node.js';
import { createStores } from '../../../../apps/server/src/adapters/adapters.js';
import { chances } from '../../../support/chances.js';
import { createManagedDatabase, type ManagedDatabase } from '../../../support/managed-postgres.js';
import { queryOnce } from '../../../support/postgres.js';
import { scratchDirectory } from '../../../support/scratch.js';
import { dump, emptyTables, restore, sibling } from './dumps.js';
import { expectNewHistory, expectSameHistory, ManualProcess, serve, type Hold } from './manual-process.js';

const SEEDS = [1, 2, 3, 4, 5, 6];

/** What a database held when its dump and its backup were taken. */
type Moment = {
  readonly clusterId: string;
  readonly step: number;
  readonly hold: Hold;
  readonly dumpPath: string;
  readonly backupPath: string;
};
type Place = { readonly database: ManagedDatabase; readonly moment: Moment; readonly isCopy: boolean };
type Move = (database: ManagedDatabase, latest: Moment, any: Moment) => Promise<Place>;

const restoring =
  (target: (database: ManagedDatabase) => Promise<ManagedDatabase>, ...flags: readonly string[]): Move =>
  async (current, _latest, moment) => {
    const database = await target(current);
    await restore(database, moment.dumpPath, ...flags);
    return { database, moment, isCopy: true };
  };

const MOVES: Readonly<Record<string, Move>> = {
  vacuum: async (database, moment) => {
    await queryOnce(database.url, 'VACUUM (FULL, FREEZE)');
    return { database, moment, isCopy: false };
  },
  clone: async (database, moment) => ({ database: await sibling(database, 'clone'), moment, isCopy: true }),
  elsewhere: restoring((database) => sibling(database, 'empty'), '--single-transaction'),
  inPlace: restoring(async (database) => database, '--clean'),
  dataOnly: restoring((database) => emptyTables(database).then(() => database), '--data-only'),
  backup: async (current, _latest, moment) => {
    const database = await sibling(current, 'empty');
    await queryOnce(database.adminUrl, `CREATE SCHEMA latchkey AUTHORIZATION ${new URL(database.url).username}`);
    const clusterId = `${moment.clusterId}r`;
    const { settings } = new ManualProcess(database.url, { LATCHKEY_CLUSTER_ID: clusterId });
    await restoreNode({ path: moment.backupPath, openStores: () => createStores(settings) }, settings);
    return { database, moment: { ...moment, clusterId }, isCopy: true };
  },
};

async function record(process: ManualProcess, database: ManagedDatabase, step: number, hold: Hold): Promise<Moment> {
  await process.call('PUT', '/v1/config/app/step', { value: step });
  const backupPath = join(scratchDirectory(), 'backup');
  await writeFile(backupPath, Buffer.from(await (await fetch(`${process.url}/v1/backup`)).arrayBuffer()));
  const dumpPath = await dump(database);
  return { clusterId: process.settings.clusterId, step, hold, dumpPath, backupPath };
}

describe('a tree of copies, each opened by a process that has seen no other', { tags: ['postgres'] }, () => {
  it.each(SEEDS)(
    'issues only larger tokens, keeps its data, and ends leases just on a copy (seed %i)',
    async (seed) => {
      const below = chances(seed);
      const moves = [...Object.values(MOVES), ...Object.values(MOVES)];
      const variables = {
        LATCHKEY_SNAPSHOT_ENTRIES: '10',
      };
      const moments: Moment[] = [];
      let database = await createManagedDatabase();
      let process = await serve(database.url, variables);
      let last = await process.lock();
      for (let move; (move = moves.splice(below(moves.length), 1)[0]) !== undefined;) {
        const latest = await record(process, database, moments.length, last);
        moments.push(latest);
        for (let count = below(8); count >= 0; count -= 1) last = await process.lock();
        await process.stop();
        const place = await move(database, latest, moments[below(moments.length)] ?? latest);
        const { clusterId, hold, step } = place.moment;
        ({ database } = place);
        process = await serve(database.url, { ...variables, LATCHKEY_CLUSTER_ID: clusterId });
        last = await (place.isCopy ? expectNewHistory(process, hold, last) : expectSameHistory(process, last));
        expect(await process.call('GET', '/v1/config/app/step')).toMatchObject({ value: step });
      }
    },
  );
});
