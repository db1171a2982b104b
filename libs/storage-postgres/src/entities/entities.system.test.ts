// @module-tag postgres
import { readdirSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { createDatabase } from '../../../../test/support/postgres.js';
import { StoreConnection } from '../connection/store-connection.js';
import { migrate } from '../identity/store-claim.js';

it('describes every column of its tables as the migrations create it', async () => {
  const connection = await StoreConnection.open(await createDatabase(), 'test');
  onTestFinished(() => connection.end());
  await migrate(connection);
  const { dataSource, runner } = connection;
  const files = readdirSync(import.meta.dirname).filter((file) => file.endsWith('.entity.ts'));
  expect(dataSource.entityMetadatas).toHaveLength(files.length);

  for (const { tablePath, columns } of dataSource.entityMetadatas) {
    const declared = columns.map((column) => {
      const { databaseName, isArray, isNullable, isPrimary } = column;
      return [databaseName, { type: dataSource.driver.normalizeType(column), isArray, isNullable, isPrimary }];
    });
    const migrated = ((await runner.getTable(tablePath))?.columns ?? []).map(
      ({ name, type, isArray, isNullable, isPrimary }) => [name, { type, isArray, isNullable, isPrimary }],
    );
    expect(Object.fromEntries(declared), tablePath).toEqual(Object.fromEntries(migrated));
  }
});
