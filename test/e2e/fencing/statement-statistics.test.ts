// @module-tag postgres
import { expect, it } from 'vitest';
import { fencedWrite, guardFence } from '@latchkey/sdk';
import { trackStatements, useOwnPostgres } from '../../support/postgres.js';
import { fence, FenceDatabase, insert } from './fence-database.js';

useOwnPostgres();

it("more fenced writes add nothing to the database's pg_stat_statements", async () => {
  const trackedStatements = await trackStatements();
  const database = await FenceDatabase.create();
  const [pool, dataSource] = [database.pool(), await database.dataSource()];
  const write = async (token: number): Promise<void> => {
    const own = fence(token, `orders/${token}`);
    await fencedWrite(pool, own, (client) => fencedWrite(client, own, (inner) => insert(inner, `nested ${token}`)));
    await dataSource.transaction(async (manager) => {
      await guardFence(manager, own);
      await fencedWrite(manager, own, (inner) => insert(inner, `inherited ${token}`));
    });
  };
  await write(1);
  const known = await trackedStatements();
  expect(known.join()).toContain('latchkey_fence');

  for (let token = 2; token < 10; token += 1) await write(token);
  expect(await trackedStatements()).toEqual(known);
});
