import { resolve } from 'node:path';
import type { Command } from 'commander';
import { failure, messageOf } from '../../cli-error.js';
import { EXIT_CODE } from '../../exit-code.js';
import type { Output } from '../../output/output.js';
import { startEmbeddedPostgres } from '../../postgres/embedded-postgres.js';
import { aborted, listenForStop, stopWithStdin } from '../../processes/stop-signals.js';

const KEEP_ALIVE_MS = 60_000;

/**
 * Adds a hidden command that runs one Postgres in the foreground, for programs of this repository that need a database. It prints one
 * JSON line with the URL.
 */
export function addPostgresCommand(program: Command, output: Output): void {
  program
    .command('postgres', { hidden: true })
    .requiredOption('--data <directory>')
    .action(async ({ data }: { readonly data: string }) => {
      stopWithStdin();
      const signals = listenForStop(() => process.exit(EXIT_CODE.failure));
      // The server's child process does not keep the event loop alive.
      const keepAlive = setInterval(() => undefined, KEEP_ALIVE_MS);
      try {
        const database = await startEmbeddedPostgres({ dataDirectory: resolve(data), log: () => undefined });
        output.json({ url: database.url, port: database.port, pid: database.pid });
        await aborted(signals.requested);
        await database.stop();
        output.exitWith(EXIT_CODE.ok);
      } catch (error) {
        throw failure(`cannot start Postgres: ${messageOf(error)}`);
      } finally {
        clearInterval(keepAlive);
        signals.ignore();
      }
    });
}
