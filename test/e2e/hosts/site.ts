import { randomBytes, randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { expect, onTestFinished } from 'vitest';
import { accountFor } from '../../../apps/cli/src/postgres/postgres-account.js';
import { postgresBinaries } from '../../../apps/cli/src/postgres/postgres-binaries.js';
import { stopOnHost } from '../../support/hosts/host.js';
import type { Network } from '../../support/hosts/network.js';
import { builtFile } from '../../support/launcher/built-file.js';
import type { Program, Variables } from '../../support/launcher/program.js';
import { BUILT_CLI } from '../../support/launcher/up-cluster.js';
import { waitFor } from '../../support/wait-for.js';

const PATIENCE_MS = 90_000;
const DEFAULT_TTL_MS = 10_000;
const VALUE_BYTES = 500_000;

export type Service = {
  /** Waits for new writes and for a whole TTL, and checks that the service has lost neither its lock nor a write. */
  expectUnharmed(): Promise<void>;
};

/** Latchkey's processes and databases on a network that has the hosts `app` for services and `admin` for the operator. */
export class Site {
  /** How the administrator connects. */
  variables: Variables = {};
  private readonly nodes = new Map<string, Program>();
  private serviceToken = '';

  constructor(readonly network: Network) {}

  /** Starts Postgres with its default settings, and returns the URL of a role that has one schema and 20 connections. */
  async startPostgres(name: string): Promise<string> {
    const host = this.network.host(name);
    const account = await accountFor('/');
    const { initdb, pgCtl } = await postgresBinaries({ dataVersion: null, account, log: () => undefined });
    const asOwner = `setpriv --reuid=${account?.uid} --regid=${account?.gid} --clear-groups`;
    await host.run(
      `install -d -o ${account?.uid} "$PGDATA"; cd "$PGDATA"
       ${asOwner} ${initdb} --username=postgres --auth=trust --encoding=UTF8 --no-sync
       echo 'host all all all scram-sha-256' >> pg_hba.conf
       ${asOwner} ${pgCtl} start --log=log -o "-h '*' -k '' -c password_encryption=scram-sha-256"`,
      { PGDATA: join(this.network.folder, `postgres-${name}`) },
    );
    await this.sql(
      name,
      `CREATE ROLE node LOGIN PASSWORD 'secret' CONNECTION LIMIT 20; CREATE SCHEMA latchkey AUTHORIZATION node`,
    );
    return `postgres://node:secret@${name}.test/postgres?sslmode=disable`;
  }

  sql(name: string, statement: string): Promise<string> {
    return this.network.host(name).run('psql -h 127.0.0.1 -U postgres -Atc "$SQL"', { SQL: statement });
  }

  startNode(name: string, flags: readonly string[], variables: Variables): void {
    const own = { XDG_STATE_HOME: join(this.network.folder, `state-${name}`), ...variables };
    this.nodes.set(
      name,
      this.network.host(name).start([process.execPath, builtFile(BUILT_CLI), 'node', ...flags], own),
    );
  }

  node(name: string): Program {
    const node = this.nodes.get(name);
    if (node === undefined) throw new Error(`no node has run on ${name}`);
    return node;
  }

  /** Asks a node from its own host and without a look-up, so that no fault is in the way. */
  request(name: string, url: string, flags = ''): Promise<string> {
    const credentials = '--cacert "$LATCHKEY_CA" -H "Authorization: Bearer $LATCHKEY_TOKEN"';
    return this.network
      .host(name)
      .run(`curl -sS --fail-with-body -m 20 --connect-to ::127.0.0.1: ${credentials} ${flags} ${url}`, this.variables);
  }

  /** @throws Error if the node exits */
  async ready(name: string, origin: string): Promise<void> {
    const ask = (): Promise<string> => this.request(name, `${origin}/readyz`);
    await waitFor(`${name} to be ready`, ask, PATIENCE_MS, () => this.node(name).assertRuns());
  }

  /** Runs `latchkey` in a shell. @throws Error if it fails */
  cli(words: string, name = 'admin'): Promise<string> {
    const paths = { FOLDER: this.network.folder, NODE: process.execPath, CLI: builtFile(BUILT_CLI) };
    return this.network.host(name).run(`cd "$FOLDER"; "$NODE" "$CLI" ${words}`, { ...this.variables, ...paths });
  }

  async fill(byteCount: number): Promise<void> {
    for (let written = 0; written < byteCount; written += VALUE_BYTES) {
      writeFileSync(join(this.network.folder, 'value'), randomBytes(VALUE_BYTES));
      await this.cli(`kv put large/${written} - < value`);
    }
  }

  async admitServices(): Promise<void> {
    await this.cli('role create orders');
    for (const grant of ["lock lock 'orders/*'", 'read key orders/', 'write key orders/'])
      await this.cli(`role grant orders ${grant}`);
    this.serviceToken = await this.cli('token create orders --role orders');
  }

  /** Resolves once it holds its lock. After the test it is stopped, and the network is healed. */
  async startService(): Promise<Service> {
    const name = randomUUID();
    const command = [
      process.execPath,
      join(import.meta.dirname, 'service.mjs'),
      builtFile('sdk/apps/sdk/src/index.js'),
      name,
    ];
    const program = this.network.host('app').start(command, { ...this.variables, LATCHKEY_TOKEN: this.serviceToken });
    const events = (): string => program.output.replaceAll(/^wrote \d+\n/gm, '');
    onTestFinished(async ({ task }) => {
      await stopOnHost(program);
      await this.network.heal();
      if (task.result?.state !== 'fail') return;
      for (const [host, { output }] of this.nodes) process.stderr.write(`${host}:\n${output.slice(-3_000)}\n`);
    });
    const writesOn = async (): Promise<void> => {
      const { length } = program.stdout;
      const written = (): unknown => /^wrote \d+\nwrote/m.exec(program.stdout.slice(length));
      await waitFor(
        () => `writes after:\n${events()}`,
        written,
        PATIENCE_MS,
        () => program.assertRuns(),
      );
    };
    await writesOn();
    return {
      expectUnharmed: async () => {
        await setTimeout(DEFAULT_TTL_MS);
        await writesOn();
        expect(events()).not.toContain('violation');
        for (const { output } of this.nodes.values()) expect(output).not.toContain('InvariantViolation');
      },
    };
  }
}
