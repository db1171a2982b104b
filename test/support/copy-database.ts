import { queryOnce, testPostgres } from './postgres.js';
import { waitFor } from './wait-for.js';

/** Ends the database's sessions and copies it. Returns a function that puts the copy in its place. */
export async function copyOf(url: string): Promise<() => Promise<void>> {
  const name = new URL(url).pathname.slice(1);
  const run = async (text: string): Promise<unknown> => queryOnce((await testPostgres()).url, text);
  await waitFor('a copy of the database', async () => {
    await run(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '${name}'`);
    return run(`CREATE DATABASE ${name}_copy TEMPLATE ${name}`);
  });
  return async () => {
    await run(`DROP DATABASE ${name} WITH (FORCE)`);
    await run(`ALTER DATABASE ${name}_copy RENAME TO ${name}`);
  };
}
