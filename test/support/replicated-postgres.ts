import { execFile } from 'node:child_process';
import { appendFile, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { EmbeddedPostgres } from '../../apps/cli/src/postgres/embedded-postgres.js';
import { postgresBinaries } from '../../apps/cli/src/postgres/postgres-binaries.js';
import { queryOnce, startNewPostgres } from './postgres.js';
import { discardPostgres, startPostgres } from './run-postgres.js';
import { scratchDirectory } from './scratch.js';
import { waitFor } from './wait-for.js';

const run = promisify(execFile);
const REPLICATION = 'wal_level = replica\nmax_wal_senders = 8\nwal_keep_size = 256MB\n';

let programs: Promise<string> | undefined;

/** Runs a program such as `pg_dump`, of the same version as the tests' servers. */
export async function runPostgresTool(name: string, ...parameters: readonly string[]): Promise<void> {
  programs ??= postgresBinaries({ account: null, dataVersion: null, log: () => undefined }).then(({ postgres }) =>
    dirname(postgres),
  );
  await run(join(await programs, name), parameters);
}

/** A server of a test's own, which can have streaming replicas. */
export class PostgresServer implements AsyncDisposable {
  private isRunning = true;

  private constructor(
    private readonly directory: string,
    private server: EmbeddedPostgres,
  ) {}

  static async start(): Promise<PostgresServer> {
    const directory = join(scratchDirectory(), 'postgres');
    await (await startNewPostgres(directory)).stop();
    return PostgresServer.startOn(directory, REPLICATION);
  }

  /** Starts a server on the result of `baseBackup`, with more lines for postgresql.conf. */
  static async startOn(directory: string, settings = ''): Promise<PostgresServer> {
    await appendFile(join(directory, 'postgresql.auto.conf'), settings);
    return new PostgresServer(directory, await startPostgres(directory));
  }

  /** The superuser's URL. */
  get url(): string {
    return this.server.url;
  }

  get port(): number {
    return this.server.port;
  }

  /** Copies the files. Without `--write-recovery-conf`, a server starts on them as on a snapshot of the disk. */
  async baseBackup(...flags: readonly string[]): Promise<string> {
    const copy = join(scratchDirectory(), 'postgres');
    // Each start rewrites this file, and as root it leaves others that the server cannot read.
    await appendFile(join(this.directory, 'pg_hba.conf'), 'host replication all 127.0.0.1/32 scram-sha-256\n');
    const { uid, gid } = await stat(this.directory);
    await run('find', [this.directory, '-maxdepth', '1', '-exec', 'chown', `${uid}:${gid}`, '{}', '+']);
    await queryOnce(this.url, 'SELECT pg_reload_conf()');
    await runPostgresTool('pg_basebackup', '-d', this.url, '-D', copy, '--checkpoint=fast', '--no-sync', ...flags);
    await run('chown', ['-R', `${uid}:${gid}`, copy]);
    return copy;
  }

  /** Starts an asynchronous streaming replica. It cannot follow this server past a `restart`. */
  async replica(): Promise<PostgresServer> {
    return PostgresServer.startOn(await this.baseBackup('--write-recovery-conf'));
  }

  /** Starts a server on an earlier `baseBackup`, and replays this one's WAL up to a `pg_create_restore_point`. */
  async recover(backup: string, restorePoint: string): Promise<PostgresServer> {
    await run('cp', ['-a', join(this.directory, 'pg_wal'), join(backup, 'archive')]);
    await appendFile(join(backup, 'recovery.signal'), '');
    const target = `recovery_target_name = '${restorePoint}'\nrecovery_target_action = promote\n`;
    const recovered = await PostgresServer.startOn(backup, `restore_command = 'cp archive/%f %p'\n${target}`);
    await recovered.untilPrimary();
    return recovered;
  }

  /** From now on, a commit waits until a replica has it. */
  async commitSynchronously(): Promise<void> {
    await this.set('synchronous_standby_names', '*');
    await this.until(`EXISTS (SELECT FROM pg_stat_replication WHERE sync_state = 'sync')`);
  }

  /** Waits until this replica has all that `primary` has committed so far. */
  async catchUp(primary: PostgresServer): Promise<void> {
    const [row] = await queryOnce(primary.url, 'SELECT pg_current_wal_flush_lsn()::text AS lsn');
    await this.until(`pg_last_wal_receive_lsn() >= '${String(row?.['lsn'])}'`);
  }

  /** Makes this replica stop following, so that it becomes stale. */
  async detach(): Promise<void> {
    await this.set('primary_conninfo', '');
    await this.until('NOT EXISTS (SELECT FROM pg_stat_wal_receiver)');
  }

  async promote(): Promise<void> {
    await queryOnce(this.url, 'SELECT pg_promote(false)');
    await this.untilPrimary();
  }

  untilPrimary(): Promise<void> {
    return this.until('NOT pg_is_in_recovery()');
  }

  /** An immediate shutdown, after which a start needs crash recovery. */
  async crash(): Promise<void> {
    if (!this.isRunning) return;
    this.isRunning = false;
    await discardPostgres(this.server);
  }

  /** Stops the server if it runs, and starts it on the same port. */
  async restart(): Promise<void> {
    await this.server.stop();
    this.server = await startPostgres(this.directory, this.port);
    this.isRunning = true;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.crash();
  }

  private async set(setting: string, value: string): Promise<void> {
    await queryOnce(this.url, `ALTER SYSTEM SET ${setting} = '${value}'`);
    await queryOnce(this.url, 'SELECT pg_reload_conf()');
  }

  private async until(condition: string): Promise<void> {
    await waitFor(condition, async () => (await queryOnce(this.url, `SELECT WHERE ${condition}`))[0]);
  }
}
