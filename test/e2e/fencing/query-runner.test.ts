// @module-tag postgres
import { expect, it } from 'vitest';
import { fencedWrite } from '@latchkey/sdk';
import { fence, FenceDatabase, insert, NOTE } from './fence-database.js';

it.each([2, 3])("a caller's QueryRunner has transactions again after %i concurrent ones have failed", async (count) => {
  const database = await FenceDatabase.create();
  const runner = (await database.dataSource()).createQueryRunner();
  // TypeORM counts a savepoint for each, but gives them all one name.
  const concurrently = fencedWrite(runner, fence(1), ({ manager }) =>
    Promise.all(Array.from({ length: count }, (_, at) => manager.transaction((inner) => insert(inner, `lost ${at}`)))),
  );
  await expect(concurrently).rejects.toThrow('savepoint');
  expect(runner.isTransactionActive).toBe(false);

  const saving = runner.manager.save(NOTE, [{ text: 'twice' }, { text: 'twice' }], { chunk: 1 });
  await expect(saving).rejects.toThrow('duplicate key');
  await fencedWrite(runner, fence(1), (same) => insert(same, 'stored'));
  expect(await database.notes()).toEqual(['stored']);
  await runner.release();
});
