import { tmpdir } from 'node:os';
import { Pool } from 'pg';
import { accountFor } from '../../../../apps/cli/src/postgres/postgres-account.js';
import { postgresBinaries } from '../../../../apps/cli/src/postgres/postgres-binaries.js';
import { versionOf } from '../../../../test/support/installed-program.js';
import { LEASE_TABLE_SCHEMA, LeaseTableClient } from './lease-table-client.js';
import { SinglePostgres } from './single-postgres.js';
import type { Client, Cluster, Member, System } from './system.js';

/** Of the server's 40. All clients share them, as they would behind a pooler, but without its extra hop. */
const POOL_SIZE = 32;

/** What an application gets from one Postgres without Latchkey. */
export const leaseTableSystem: System = {
  name: 'lease-table',
  title: 'a lease table on one Postgres (npm pg)',
  isReplicated: false,
  abilities: ['kv', 'lock'],
  missing: () => null,
  version: async () => {
    const binaries = await postgresBinaries({
      account: await accountFor(tmpdir()),
      dataVersion: null,
      log: console.log,
    });
    return versionOf(binaries.postgres, '--version');
  },
  create: async (directory) => new LeaseTableServer(await SinglePostgres.create(directory)),
};

class LeaseTableServer implements Cluster {
  #pool: Pool | null = null;

  constructor(private readonly postgres: SinglePostgres) {}

  async start(): Promise<void> {
    await this.revive();
    await this.#pool?.query(LEASE_TABLE_SCHEMA);
  }

  members(): readonly Member[] {
    const { pid } = this.postgres;
    return pid === null ? [] : [{ id: 'postgres', pid, otherPids: [] }];
  }

  async connect(): Promise<Client> {
    if (this.#pool === null) throw new Error('Postgres is down');
    return new LeaseTableClient(this.#pool);
  }

  async settledLeader(): Promise<Member> {
    return this.members()[0] ?? Promise.reject(new Error('Postgres is down'));
  }

  async revive(): Promise<void> {
    const connectionString = await this.postgres.revive();
    // Connections and their prepared statements must outlast the turns of the other systems.
    this.#pool ??= new Pool({ connectionString, max: POOL_SIZE, idleTimeoutMillis: 0 });
  }

  async halt(): Promise<void> {
    // The shutdown may reach a connection that is still closing.
    const ended = this.#pool?.on('error', () => undefined).end();
    this.#pool = null;
    await Promise.all([ended, this.postgres.stop()]);
  }

  stop(): Promise<void> {
    return this.halt();
  }
}
