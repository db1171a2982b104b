// Starts an embedded Postgres, says its pid, and lives until it is killed: what `latchkey up` is to its databases.
import { registerTypeScript } from '../../../../../tools/typescript-hooks.mjs';

registerTypeScript();
const { startEmbeddedPostgres } = await import('../embedded-postgres.ts');
const { pid } = await startEmbeddedPostgres({ dataDirectory: process.argv[2], log: () => undefined });
process.stdout.write(`${pid}\n`);
setInterval(() => undefined, 60_000);
