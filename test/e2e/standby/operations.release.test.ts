// @module-tag postgres
// @module-tag linux
// @module-tag script
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { expect, it } from 'vitest';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { run, runCli } from '../../support/cli.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { queryOnce } from '../../support/postgres.js';
import { LATCHKEY, startShell } from '../../support/shell.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { PairProcess, startPair } from './pair.js';

const nameOf = ({ port }: PairProcess): string => `${hostname()}:${port}`;
const textOf = async ({ url }: PairProcess, path: string): Promise<string> => (await fetch(url + path)).text();

/** The output, and then the exit code. */
async function cli(command: string, ...processes: PairProcess[]): Promise<string> {
  const { stdout, stderr, code } = await runCli(
    processes.map(({ url }) => url),
    command.split(' '),
  );
  return `${stdout}${stderr}exit ${code}`;
}

it('reports a pair and a frozen standby, and lets the processes stop one at a time', async () => {
  const { database, active, standby } = await startPair();
  const tolerance = `the failure of 1 process: ${nameOf(standby)} can take over. It does not tolerate a failure of the database.`;
  const status = await cli('status', active, standby);
  expect(status).toContain(tolerance);
  const leaderRows = /(?<=^n1 +leader +)\S+/gm;
  expect(status.match(leaderRows)).toEqual([active.url, standby.url]);
  expect(status).toMatch(/their rows show the same leader\.\nexit 0$/);
  const terminal = await startShell(`${LATCHKEY} status`, { pty: true, endpoints: [active.url, standby.url] }).ended;
  expect(terminal.output.match(leaderRows)).toEqual([`${active.url},${standby.url}`]);
  expect((await cli('status --json', active, standby)).match(/"role": ?"leader"/g)).toHaveLength(2);
  const report = await cli('doctor', standby, active);
  expect(report).toContain(tolerance);
  // A busy machine may have a slow disk.
  expect(report).not.toMatch(/^(ERROR|WARNING|UNKNOWN)(?!.*slow disk)/m);
  expect(await cli('member add n2 http://127.0.0.1:1', standby)).toContain('docs/operate/grow.md');

  const rules = ['alerts.yml', 'grafana-dashboard.json'].map((file) =>
    readFileSync(new URL(`../../../deploy/monitoring/${file}`, import.meta.url), 'utf8'),
  );
  const metrics = await textOf(active, '/metrics');
  expect(new Set(metrics.match(/^latchkey_standby_\w+/gm))).toEqual(
    new Set(rules.join().match(/latchkey_standby_\w+/g)),
  );
  expect(metrics).toMatch(/\nlatchkey_standby_active 1.*\nlatchkey_standby_tolerated_failures 1/s);
  expect(await textOf(standby, '/metrics')).toMatch(/\nlatchkey_has_leader 1.*\nlatchkey_standby_active 0/s);

  standby.program.child.kill('SIGSTOP');
  await expect.poll(() => textOf(active, '/metrics')).toContain('\nlatchkey_standby_tolerated_failures 0');
  expect(await cli('doctor', active)).toMatch(/it sends no heartbeat.*tolerates no failure of a process.*exit 1/s);
  standby.program.child.kill('SIGCONT');

  expect(await cli('wait-safe-to-stop --process other', active)).toContain('must name exactly one of');
  expect(await cli(`wait-safe-to-stop --process ${nameOf(active)}`, standby)).toContain(
    `${nameOf(active)} may stop: ${nameOf(standby)} can take over`,
  );
  const verdictOfStandby = async (): Promise<unknown> =>
    (await fetch(`${standby.url}/v1/safe-to-stop`, { method: 'POST' })).json();
  expect(await verdictOfStandby()).toMatchObject({ process: nameOf(standby), safe: false });
  expect(await cli('wait-safe-to-stop --node-id n1', standby, active)).toMatch(/name one with --process.*exit 2/s);
  const waiting = cli('wait-safe-to-stop', standby);
  await active.program.stop();
  await expect.poll(verdictOfStandby).toMatchObject({ safe: false, reason: expect.stringContaining('no standby') });
  const next = await PairProcess.start(database.url);
  expect(await waiting).toContain(`${nameOf(standby)} may stop: ${nameOf(next)} can take over`);
});

it('counts no standby once the store is corrupt, and still exports the data', async () => {
  const { url } = await createManagedDatabase();
  const settings = { LATCHKEY_VERIFY_INTERVAL_MS: '1000', LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey('a') };
  const active = await PairProcess.start(url, settings);
  const standby = await PairProcess.start(url, settings);
  await cli('config set shop/pin 7 --secret', active);
  await cli('kv put stock 12', active);
  // A backup saves a checkpoint.
  await textOf(active, '/v1/backup');
  await queryOnce(url, `UPDATE latchkey.state_page SET row_values[1] = row_values[1] || 'x'::bytea`);
  await expect.poll(() => textOf(active, '/v1/status')).toContain('STORE_CORRUPT');
  const expectRefusal = async () => {
    for (const shutdown of [false, true]) {
      const body = JSON.stringify({ shutdown });
      const verdict = await fetch(`${active.url}/v1/safe-to-stop`, { method: 'POST', body });
      expect(await verdict.json()).toMatchObject({ safe: false, reason: expect.stringContaining('only good copy') });
    }
  };
  await expectRefusal();
  const report = await cli('doctor', active);
  expect(report).toContain(`${nameOf(standby)} would load a corrupt store`);
  expect(report).not.toContain('can take over');
  expect(report).toContain('Keep the active process running');
  expect(await cli('config list shop --reveal --json', active)).toMatch(
    /^(?=.*"secret": ?true).*"value": ?"?7.*exit 0/s,
  );
  expect(await cli('kv range  --all --json', active)).toMatch(/"stock".*"12".*exit 0/s);
  expect(await cli('wait-safe-to-stop', standby)).toContain('may stop');
  await expectRefusal();
  await standby.program.stop();
  await expectRefusal();
  const next = await PairProcess.launch(url, settings);
  await next.program.printed(/only good copy/);
  expect(await next.statusOf('/readyz')).toBe(503);
  await active.program.stop();
  await expect.poll(() => textOf(next, '/readyz')).toContain('restore a backup');
});

it('says that no process serves without the database', async () => {
  const url = new URL((await createManagedDatabase()).url);
  await using proxy = await TcpProxy.into(url);
  const pair = [await PairProcess.start(url.href), await PairProcess.start(url.href)];
  proxy.close();
  const late = await PairProcess.launch(url.href);
  for (const each of [...pair, late]) {
    await expect.poll(() => textOf(each, '/metrics')).toMatch(/\nlatchkey_ready 0.*\nlatchkey_has_leader 0/s);
    // The node answers until its process counts as cut off, which drops the requests in flight.
    await expect.poll(() => textOf(each, '/readyz')).not.toContain('this node cannot use its database');
    expect(await cli('status', each)).toMatch(/no process serves.*exit 3/s);
    const report = await cli('doctor', each);
    expect(report).toMatch(/Check that the database runs.*exit 3/s);
    expect(report).not.toMatch(/majority|can take over/);
  }
});

it('names the processes that lose a link', async () => {
  const { url } = await createManagedDatabase();
  const [port] = await freePorts(1);
  await using proxy = await TcpProxy.to(port);
  const address = `127.0.0.1:${proxy.port}`;
  const active = await PairProcess.start(url, {
    LATCHKEY_CLIENT_PORT: String(port),
    LATCHKEY_ADVERTISE_ADDRESS: address,
  });
  const standby = await PairProcess.start(url);
  proxy.close();
  await expect.poll(() => textOf(active, '/metrics')).toContain('\nlatchkey_standby_unlinked_processes 1');
  expect(await cli('doctor', active, standby)).toContain(
    `${nameOf(standby)} cannot reach the active process ${nameOf(active)} at ${address}`,
  );
});

it('follows the keys and tokens of a standby', async () => {
  const { url } = await createManagedDatabase();
  const [old, next] = [newEncryptionKey('old'), newEncryptionKey('next')];
  const behind = { LATCHKEY_ENCRYPTION_KEYS: old };
  const ahead = { LATCHKEY_ENCRYPTION_KEYS: `${next},${old}` };
  const first = await PairProcess.start(url, behind);
  const active = await PairProcess.start(url, ahead);
  expect(await cli('config set shop/before a --secret', active)).toContain('exit 0');
  expect(await textOf(first, '/readyz')).not.toContain(nameOf(first));
  first.program.child.kill('SIGSTOP');
  await active.active();
  first.program.child.kill('SIGCONT');

  expect(await cli('secrets reencrypt', active)).toContain(`${nameOf(first)}: old`);
  const refusal = await fetch(`${active.url}/v1/secrets/reencrypt`, { method: 'POST', body: '{}' });
  expect(await refusal.json()).toMatchObject({ code: 'SECRET_UNAVAILABLE' });
  await cli('config set shop/after b --secret', active);
  await expect
    .poll(() => cli('status', active))
    .toContain(`no failure of a process: ${nameOf(first)} lacks the encryption key "next"`);
  await expect.poll(() => textOf(first, '/readyz')).toContain('lacks the encryption key');
  await first.program.stop();

  const token = 'the-bootstrap-token-of-the-standby-alone';
  const standby = await PairProcess.start(url, { ...ahead, LATCHKEY_BOOTSTRAP_TOKEN: token });
  await expect.poll(() => active.statusOf('/v1/status')).toBe(401);
  const { stdout } = await run(['secrets', 'reencrypt'], { LATCHKEY_ENDPOINTS: standby.url, LATCHKEY_TOKEN: token });
  expect(stdout).toContain('secrets re-encrypted: 1');
  expect(stdout).toContain(`encrypts on ${nameOf(active)},${nameOf(standby)}`);
});

it.each([
  ['/metrics', '\nlatchkey_standby_tolerated_failures '],
  ['/v1/status', '"toleratedProcessFailures":'],
])('has a standby test its login for a caller of %s', async (path, field) => {
  const { database, active } = await startPair();
  await expect.poll(() => textOf(active, path)).toContain(`${field}1`);
  await queryOnce(database.adminUrl, `ALTER ROLE ${new URL(database.url).username} NOLOGIN`);
  await expect.poll(() => textOf(active, path)).toContain(`${field}0`);
});

it.each([
  [`PASSWORD 'changed'`, 'the database refuses the role or password'],
  ['CONNECTION LIMIT 1', 'the database has too many connections'],
])('does not count on a standby that could not connect after %s', async (change, cause) => {
  const { database, active, standby } = await startPair();
  const { username, password } = new URL(database.url);
  await queryOnce(database.adminUrl, `ALTER ROLE ${username} ${change}`);
  const problem = `${nameOf(standby)} cannot open a connection: ${cause}`;
  await expect.poll(() => cli('status', active)).toContain(`no failure of a process: ${problem}`);
  expect(await cli('wait-safe-to-stop --timeout 3s', active)).toContain(`is still needed: ${problem}`);
  expect(await cli('doctor', active)).not.toContain('ulimit');
  await active.program.stop();
  await expect.poll(() => textOf(standby, '/readyz')).toContain('cannot claim the store');
  await queryOnce(database.adminUrl, `ALTER ROLE ${username} PASSWORD '${password}' CONNECTION LIMIT -1`);
  await standby.ready();
  expect(await cli('status', standby)).toContain('serves');
});
