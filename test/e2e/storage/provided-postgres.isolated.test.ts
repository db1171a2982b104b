// @module-tag postgres
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { connect as connectTls, TLSSocket } from 'node:tls';
import { logIndex, nodeId, term } from '@latchkey/raft';
import { createPostgresStores } from '@latchkey/storage-postgres';
import { Client } from 'pg';
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { accountFor } from '../../../apps/cli/src/postgres/postgres-account.js';
import { StoreConnection } from '../../../libs/storage-postgres/src/connection/store-connection.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { createDatabase, queryOnce, startNewPostgres, urlOfDatabase } from '../../support/postgres.js';
import { scratchDirectory } from '../../support/scratch.js';
import { waitFor } from '../../support/wait-for.js';
import { PairProcess } from '../standby/pair.js';

const PASSWORD = 'p@ss:%word';
const LOGIN = `lk:${encodeURIComponent(PASSWORD)}`;

let folder: string;
let adminUrl: string;
let port: string;
let database: string;
const urlWith = (query: string): string => `postgres://${LOGIN}@127.0.0.1:${port}/${database}${query}`;

beforeAll(async () => {
  folder = scratchDirectory();
  chmodSync(folder, 0o755);
  const server = await startNewPostgres(join(folder, 'data'));
  adminUrl = server.url;
  [port, database] = [new URL(adminUrl).port, new URL(adminUrl).pathname.slice(1)];
  await queryOnce(
    adminUrl,
    `CREATE ROLE lk LOGIN PASSWORD '${PASSWORD}';
     REVOKE ALL ON DATABASE ${database} FROM PUBLIC;
     REVOKE ALL ON SCHEMA public FROM PUBLIC;
     GRANT CONNECT ON DATABASE ${database} TO lk;
     CREATE SCHEMA latchkey AUTHORIZATION lk`,
  );
  return () => server.stop();
});

/** Uses each kind of connection that a node opens, and reads back what it wrote. */
async function expectToWork(url: string): Promise<void> {
  const { logStore, checkpoints, identity } = createPostgresStores({ url, nodeId: nodeId('n1'), clusterId: 'dba' });
  try {
    const { base, entries } = await logStore.load();
    const position = { index: logIndex(base.index + entries.length + 1), term: term(1) };
    const row = { key: Uint8Array.of(1), value: Uint8Array.of(position.index) };
    const membership = { voters: [nodeId('n1')], votersOutgoing: [], learners: [] };
    await logStore.persist({ hardState: null, truncateFrom: null, entries: [{ type: 'noop', ...position }] });
    await checkpoints.save({ meta: { ...position, membership }, changes: [[row]] });
    await checkpoints.compactLog(position);
    expect((await checkpoints.readRows([row.key]))[0]?.[0]).toBe(position.index);
    expect((await identity.identify()).isNew).toBe(false);
  } finally {
    await logStore.close();
  }
}

describe('a role without CREATE on the database', () => {
  it('works in a schema that was created for it', () => expectToWork(urlWith('')));

  it('names the statement that is needed when the schema is missing, or belongs to another role', async () => {
    await queryOnce(adminUrl, 'CREATE DATABASE other');
    const other = urlOfDatabase(adminUrl, 'other');
    const url = `postgres://${LOGIN}@127.0.0.1:${port}/other`;
    await expect(expectToWork(url)).rejects.toThrow('CREATE SCHEMA latchkey AUTHORIZATION');
    await queryOnce(other, 'CREATE SCHEMA latchkey');
    await expect(expectToWork(url)).rejects.toThrow('CREATE SCHEMA latchkey AUTHORIZATION');
  });
});

describe('addresses', () => {
  it('connects with keywords', () =>
    expectToWork(`host=127.0.0.1 port=${port} dbname=${database} user=lk password='${PASSWORD}'`));

  it('connects through a Unix socket', async () => {
    const relay = createServer((socket) =>
      pipeline(socket, connect(Number(port), '127.0.0.1'), socket, () => undefined),
    );
    onTestFinished(() => void relay.close());
    await once(relay.listen(join(folder, '.s.PGSQL.5432')), 'listening');
    await expectToWork(`postgres://${LOGIN}@/${database}?host=${folder}`);
  });

  it.each([
    '-c work_mem=lots',
    '-c wrok_mem=1MB',
    'work_mem=1MB',
    '-c fsync=off',
    '-c log_statement=all',
    '-c role=none_such',
  ])('blames options=%s, and not the data', async (options) => {
    await expect(expectToWork(urlWith(`?options=${encodeURIComponent(options)}`))).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining('correct or remove options='),
    });
  });

  it('logs once what it ignores', async () => {
    const node = await PairProcess.start(`${await createDatabase()}?connect_timeout=2`);
    const lines = node.program.output.split('\n').filter((line) => line.includes('connect_timeout'));
    expect(lines.map((line) => JSON.parse(line))).toMatchObject([{ level: 40, part: 'store' }]);
  });

  it('refuses a server that offers no channel binding, if the address requires it', async () => {
    const url = urlWith('?channel_binding=require');
    await expect(expectToWork(url)).rejects.toThrow(/offers no channel binding.*remove it/);
  });

  it('logs in only as require_auth allows', async () => {
    await expectToWork(urlWith('?require_auth=md5,scram-sha-256'));
    await expectToWork(urlWith('?require_auth=!password,!none'));
    for (const methods of ['md5', 'none', '!scram-sha-256'])
      await expect(expectToWork(urlWith(`?require_auth=${methods}`))).rejects.toThrow(/scram-sha-256.*pg_hba\.conf/);
  });

  it.each([
    ['PGREQUIREAUTH', 'md5', 'does not meet require_auth'],
    ['PGREQUIRESSL', '1', 'turn TLS on'],
    ['PGSSLROOTCERT', 'system', 'turn TLS on'],
    ['PGSSLMODE', 'required', 'PGSSLMODE that a node cannot honour'],
  ])('makes no connection that is weaker than %s=%s', async (name, value, message) => {
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv(name, value);
    await expect(expectToWork(urlWith(''))).rejects.toThrow(message);
  });

  it('says that a password is missing', async () => {
    await expect(expectToWork(`postgres://lk@127.0.0.1:${port}/${database}`)).rejects.toThrow('needs a password');
  });

  it('connects to a server without TLS only if sslmode allows that', async () => {
    await expectToWork(urlWith('?sslmode=prefer'));
    await expect(expectToWork(urlWith('?requiressl=1'))).rejects.toThrow('turn TLS on');
    await expect(expectToWork(urlWith('?sslmode=require'))).rejects.toThrow('sslmode=disable');
  });
});

describe('pgbouncer', { tags: ['pgbouncer'] }, () => {
  async function startPooler(mode: string): Promise<string> {
    const [listenPort] = await freePorts(1);
    const settings = [
      '[databases]',
      `pooled = host=127.0.0.1 port=${port} dbname=${database} user=lk password=${PASSWORD}`,
      '[pgbouncer]',
      'listen_addr = 127.0.0.1',
      `listen_port = ${listenPort}`,
      'unix_socket_dir =',
      'auth_type = any',
      `pool_mode = ${mode}`,
      process.getuid?.() === 0 ? 'user = nobody' : '',
    ];
    writeFileSync(join(folder, 'pgbouncer.ini'), settings.join('\n'));
    const pooler = spawn('pgbouncer', [join(folder, 'pgbouncer.ini')], { stdio: 'ignore' });
    onTestFinished(() => void pooler.kill('SIGKILL'));
    const url = `postgres://lk@127.0.0.1:${listenPort}/pooled`;
    await waitFor('pgbouncer', () => queryOnce(url, 'SELECT 1'));
    return url;
  }

  it('is refused if it asks for no password, and require_auth wants one', async () => {
    const url = `${await startPooler('session')}?require_auth=scram-sha-256`;
    await expect(expectToWork(url)).rejects.toThrow('none, does not meet require_auth');
  });

  it('works in session mode', async () => expectToWork(await startPooler('session')));

  it('lets a replacement end the transaction of a frozen process', async () => {
    const url = await startPooler('session');
    await expectToWork(url);
    const frozen = new Client({ connectionString: url, application_name: 'latchkey n1' }).on('error', () => undefined);
    onTestFinished(() => frozen.end());
    await frozen.connect();
    await frozen.query('BEGIN; SELECT FROM latchkey.store FOR UPDATE');
    await expectToWork(url);
  });

  it('works in transaction mode', async () => expectToWork(await startPooler('transaction')));

  it('is refused in statement mode', async () => {
    await expect(expectToWork(await startPooler('statement'))).rejects.toThrow(/statement mode.*pool_mode = session/);
  });
});

describe('a self-signed certificate', { tags: ['openssl'] }, () => {
  let certificate: string;

  beforeAll(async () => {
    const key = join(folder, 'server.key');
    certificate = join(folder, 'server.crt');
    const request =
      'req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -addext keyUsage=digitalSignature,keyEncipherment,cRLSign'.split(
        ' ',
      );
    execFileSync('openssl', [...request, '-keyout', key, '-out', certificate], { stdio: 'ignore' });
    chmodSync(key, 0o600);
    const account = await accountFor(folder);
    if (account !== null) for (const file of [key, certificate]) chownSync(file, account.uid, account.gid);
    writeFileSync(join(folder, 'data/pg_hba.conf'), 'hostssl all all 127.0.0.1/32 scram-sha-256\n');
    await queryOnce(adminUrl, `ALTER SYSTEM SET ssl_key_file = '${key}'`);
    await queryOnce(adminUrl, `ALTER SYSTEM SET ssl_cert_file = '${certificate}'`);
    await queryOnce(adminUrl, 'ALTER SYSTEM SET ssl = on');
    await queryOnce(adminUrl, 'SELECT pg_reload_conf()');
    await waitFor('TLS', () => queryOnce(`${adminUrl}?sslmode=no-verify`, 'SELECT 1'));
  });

  it('names the cause and the fix of each failure', async () => {
    await expect(expectToWork(urlWith('?sslmode=require'))).rejects.toThrow(/not trusted.*sslrootcert=.*no-verify/);
    await expect(expectToWork(urlWith('?sslmode=disable'))).rejects.toThrow('sslmode=require');
    await expect(expectToWork(urlWith(`?sslmode=verify-full&sslrootcert=${certificate}`))).rejects.toThrow('verify-ca');
    await expect(expectToWork(urlWith(`?sslrootcert=${folder}/none`))).rejects.toThrow('cannot read sslrootcert');
  });

  it('trusts the file in PGSSLROOTCERT, and never connects without it', async () => {
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv('PGSSLROOTCERT', certificate);
    await expectToWork(urlWith('?sslmode=verify-full&host=localhost'));
    await expectToWork(urlWith('?sslmode=verify-ca'));
    await expect(expectToWork(urlWith('?sslmode=verify-full'))).rejects.toThrow('verify-ca');
    vi.stubEnv('PGSSLROOTCERT', join(folder, 'none'));
    await expect(expectToWork(urlWith('?sslmode=verify-ca'))).rejects.toThrow('cannot read sslrootcert');
    await expect(expectToWork(urlWith('?sslmode=prefer'))).rejects.toThrow('sslrootcert from PGSSLROOTCERT');
    await expect(expectToWork(urlWith('?sslmode=prefer&sslrootcert=system'))).rejects.toThrow('not trusted');
  });

  it('refuses a TLS version below ssl_min_protocol_version', async () => {
    await queryOnce(`${adminUrl}?sslmode=no-verify`, "ALTER SYSTEM SET ssl_max_protocol_version = 'TLSv1.2'");
    await queryOnce(`${adminUrl}?sslmode=no-verify`, 'SELECT pg_reload_conf()');
    await expect
      .poll(() => expectToWork(urlWith('?ssl_min_protocol_version=TLSv1.3')).then(String, String))
      .toMatch(/protocol version/);
    await expectToWork(urlWith('?requiressl=1&ssl_min_protocol_version=TLSv1.2'));
  });

  it('binds the login to the channel, and refuses a proxy that ends TLS', async () => {
    const url = urlWith('?sslmode=no-verify&channel_binding=require');
    await expectToWork(url);

    const [key, cert] = [join(folder, 'proxy.key'), join(folder, 'proxy.crt')];
    const request = 'req -x509 -newkey rsa:2048 -nodes -subj /CN=proxy'.split(' ');
    execFileSync('openssl', [...request, '-keyout', key, '-out', cert], { stdio: 'ignore' });
    const proxy = createServer((client) => {
      const server = connect(Number(port), '127.0.0.1');
      client.once('data', (tlsRequest) => server.write(tlsRequest));
      server.once('data', (consent) => {
        client.write(consent);
        const near = new TLSSocket(client, { isServer: true, key: readFileSync(key), cert: readFileSync(cert) });
        pipeline(near, connectTls({ socket: server, rejectUnauthorized: false }), near, () => undefined);
      });
    });
    onTestFinished(() => void proxy.close());
    const [proxyPort] = await freePorts(1);
    await once(proxy.listen(proxyPort, '127.0.0.1'), 'listening');
    await expect(expectToWork(`${url}&port=${proxyPort}`)).rejects.toThrow(/binding check failed.*remove it/);
  });

  it('encrypts without an sslmode, as psql does', async () => {
    const connection = await StoreConnection.open(urlWith(''), 'default-mode');
    onTestFinished(() => connection.end());
    const { rows } = await connection.client.query('SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()');
    expect(rows).toEqual([{ ssl: true }]);
  });

  it('works with each fix', async () => {
    await expectToWork(urlWith(`?sslmode=require&host=localhost&sslrootcert=${certificate}`));
    await expectToWork(urlWith(`?sslmode=verify-ca&sslrootcert=${certificate}`));
    await expectToWork(urlWith('?sslmode=no-verify'));
    await expectToWork(urlWith('?sslmode=prefer'));
  });

  const openssl = (words: string): unknown => execFileSync('openssl', words.split(' '), { cwd: folder, stdio: 'pipe' });

  const authority = (name: string): string => `ca -config ca.cnf -cert ${name}.crt -keyfile ${name}.key`;
  const publish = (...names: string[]): void =>
    writeFileSync(join(folder, 'crl'), names.map((name) => openssl(`${authority(name)} -gencrl -crldays 1`)).join(''));
  const emptyIndex = (): void => {
    writeFileSync(join(folder, 'index'), '');
    writeFileSync(join(folder, 'ca.cnf'), '[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256\n');
  };

  it('is refused unless a current list of its own leaves it out, as in psql', async () => {
    emptyIndex();
    openssl('req -x509 -newkey rsa:2048 -nodes -subj /CN=stranger -keyout stranger.key -out stranger.crt');
    const url = urlWith(`?sslrootcert=${certificate}&sslcrl=${folder}/crl`);
    publish('stranger');
    await expect(expectToWork(`${url}&host=localhost`)).rejects.toThrow('a current list from each authority');
    openssl(`${authority('server')} -gencrl -crl_lastupdate 200101000000Z -crl_nextupdate 200102000000Z -out crl`);
    await expect(expectToWork(`${url}&host=localhost`)).rejects.toThrow('CRL has expired');
    openssl(`${authority('stranger')} -revoke stranger.crt`);
    publish('stranger', 'server');
    await expectToWork(`${url}&host=localhost`);
    await expectToWork(`${url}&sslmode=verify-ca`);
    await expect(expectToWork(url)).rejects.toThrow('use a host name from the TLS certificate');
    openssl(`${authority('server')} -revoke server.crt`);
    publish('stranger', 'server');
    for (const mode of ['verify-full', 'verify-ca', 'prefer'])
      await expect(expectToWork(`${url}&host=localhost&sslmode=${mode}`)).rejects.toThrow(
        /revoked.*new TLS certificate/,
      );
  });

  it('is replaced by one from a CA, which is refused once sslcrl revokes it', async () => {
    for (const name of ['other', 'ca'])
      openssl(`req -x509 -newkey rsa:2048 -nodes -subj /CN=${name} -keyout ${name}.key -out ${name}.crt`);
    openssl('req -new -key server.key -subj /CN=localhost -out server.csr');
    openssl('x509 -req -in server.csr -CA ca.crt -CAkey ca.key -set_serial 1 -out server.crt');
    await queryOnce(`${adminUrl}?sslmode=no-verify`, 'SELECT pg_reload_conf()');
    const trusting = urlWith(`?host=localhost&sslrootcert=${folder}/ca.crt`);
    await waitFor('the new certificate', () => expectToWork(trusting).then(() => true));

    emptyIndex();
    const url = `${trusting}&sslcrl=${folder}/crl`;
    writeFileSync(join(folder, 'crl'), '');
    await expect(expectToWork(url)).rejects.toThrow('cannot read sslcrl');
    publish('other');
    await expect(expectToWork(url)).rejects.toThrow('a current list from each authority');
    publish('other', 'ca');
    await expectToWork(url);
    openssl(`${authority('ca')} -revoke ca.crt`);
    publish('ca');
    await expect(expectToWork(url)).rejects.toThrow('revoked');
    emptyIndex();
    openssl(`${authority('ca')} -revoke server.crt`);
    publish('other', 'ca');
    await expect(expectToWork(url)).rejects.toThrow(/revoked.*new TLS certificate/);
  });
});
