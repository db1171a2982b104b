import { fencedWrite } from '../fencing/fence-guard.js';
import type { SqlRunner } from '../fencing/sql-runner.js';
import { FENCE } from './fake-postgres.js';

/** Sends `WRITE` in a fenced write. Returns the function that lets the callback go on with `end`. */
export async function startWrite(connection: SqlRunner): Promise<(end: () => unknown) => Promise<unknown>> {
  const [started, last] = [Promise.withResolvers<void>(), Promise.withResolvers<() => unknown>()];
  const writing = fencedWrite(connection, FENCE, async (sql) => {
    await sql.query('WRITE');
    started.resolve();
    return (await last.promise)();
  });
  await Promise.race([started.promise, writing]);
  return (end) => (last.resolve(end), writing);
}
