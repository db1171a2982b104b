// @module-tag postgres
// @module-tag posix
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished } from 'vitest';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { FORGET_MS } from '../../../libs/node-service/src/options/election-times.js';
import { run } from '../../support/cli.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { Pooler } from '../../support/poolers.js';
import { queryOnce } from '../../support/postgres.js';
import { scratchDirectory } from '../../support/scratch.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { clientOf, PairProcess } from './pair.js';

const TOKEN = 'the-admin-token-of-these-processes';
const RIGHT = { LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey('k1'), LATCHKEY_BOOTSTRAP_TOKEN: TOKEN };
const WRONG = { ...RIGHT, LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey('k1') };
const READ_SECRET = 'config list shop --reveal --json';
/** More than twice the silence that causes a takeover. */
const PAUSE_MS = 6_000;
const SECRET = /"value": ?"?4711.*exit 0/s;

const textOf = async ({ url }: PairProcess, path: string): Promise<string> =>
  (await fetch(url + path, { headers: { authorization: `Bearer ${TOKEN}`, connection: 'close' } })).text();

/** The output, and then the exit code. */
async function cli(command: string, { url }: { readonly url: string }): Promise<string> {
  const { stdout, stderr, code } = await run(command.split(' '), { LATCHKEY_ENDPOINTS: url, LATCHKEY_TOKEN: TOKEN });
  return `${stdout}${stderr}exit ${code}`;
}

async function published(url: string, entry: object): Promise<void> {
  const query = `SELECT FROM latchkey.process WHERE entry @> '${JSON.stringify(entry)}'`;
  await expect.poll(() => queryOnce(url, query)).not.toEqual([]);
}

describe('a process with the wrong encryption key', () => {
  it('stops a deploy, leaves a takeover to a fit standby, and serves only while there is none', async () => {
    const { url } = await createManagedDatabase();
    const active = await PairProcess.start(url, RIGHT);
    const wrong = await PairProcess.start(url, WRONG);
    await cli('config set shop/pin 4711 --secret', active);
    await expect.poll(() => textOf(wrong, '/readyz')).toContain('has a different encryption key named');
    const fit = await PairProcess.start(url, RIGHT);
    await active.program.stop();
    await fit.active();
    expect([wrong.takeovers, await wrong.statusOf('/readyz')]).toEqual([0, 503]);

    await fit.program.stop('SIGKILL');
    await wrong.active();
    await wrong.ready();
    // If the key is lost for good, deploys must go on.
    await (await PairProcess.start(url, WRONG)).program.stop();
    const restarted = await PairProcess.start(url, RIGHT);
    await restarted.active();
    expect(await cli(READ_SECRET, restarted)).toMatch(SECRET);
  });

  it('writes no secret during a long pause behind a pooler', { tags: ['pgbouncer'], timeout: 180_000 }, async () => {
    const { url } = await createManagedDatabase();
    await using pooler = await Pooler.pgbouncer(url);
    const right = await PairProcess.start(pooler.url, RIGHT);
    const wrong = await PairProcess.start(pooler.url, WRONG);
    await cli('config set shop/pin 4711 --secret', right);
    await expect.poll(() => textOf(wrong, '/readyz')).toContain('has a different encryption key named');
    right.program.child.kill('SIGSTOP');
    await wrong.active();
    await sleep(FORGET_MS + PAUSE_MS);
    for (const name of ['pin', 'added'])
      expect(await cli(`config set shop/${name} 1 --secret`, wrong)).toContain('cannot write a secret');
    right.program.child.kill('SIGCONT');
    await expect.poll(() => cli(READ_SECRET, right)).toMatch(SECRET);
  });

  it('lets a user who has lost the key set the secrets again, right after a crash', async () => {
    const { url } = await createManagedDatabase();
    const lost = await PairProcess.start(url, RIGHT);
    for (const name of ['pin', 'other']) await cli(`config set shop/${name} 1 --secret`, lost);
    await published(url, { data: { keys: [{ id: 'k1' }] } });
    await lost.program.stop('SIGKILL');
    const next = await PairProcess.start(url, { ...RIGHT, LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey('k2') });
    await next.program.printed(/SECRETS_UNREADABLE/);
    for (const name of ['added', 'pin', 'other'])
      expect(await cli(`config set shop/${name} 4711 --secret`, next)).toContain('exit 0');
    expect(await cli(READ_SECRET, next)).toMatch(SECRET);
  });
});

describe('the only good copy', () => {
  const DAMAGE = {
    checkpoint: `UPDATE latchkey.state_page SET row_values[1] = row_values[1] || 'x'::bytea`,
    log: `UPDATE latchkey.log_batch SET checksum = checksum # 1`,
  };

  async function damagedPair(part: keyof typeof DAMAGE, verifyIntervalMs: number) {
    const database = await createManagedDatabase();
    const settings = { ...RIGHT, LATCHKEY_VERIFY_INTERVAL_MS: String(verifyIntervalMs) };
    const active = await PairProcess.start(database.url, settings);
    const standby = await PairProcess.start(database.url, settings);
    await cli('kv put early 1', active);
    // A backup saves a checkpoint.
    await textOf(active, '/v1/backup');
    await cli('config set shop/pin 4711 --secret', active);
    await queryOnce(database.url, DAMAGE[part]);
    return { ...database, active, standby };
  }

  it('is not replaced after a pause, and no deploy goes on', async () => {
    const { url, active, standby } = await damagedPair('checkpoint', 1_000);
    await expect.poll(() => textOf(standby, '/readyz')).toContain('only good copy');
    active.program.child.kill('SIGSTOP');
    await sleep(PAUSE_MS);
    active.program.child.kill('SIGCONT');
    expect(await cli(READ_SECRET, active)).toMatch(SECRET);
    expect([active.takeovers, standby.takeovers]).toEqual([1, 0]);
    await published(url, { damage: 'hasCopy' });
  });

  it.each([
    ['checkpoint', 'a takeover finds the damage'],
    ['log', 'a takeover finds the damage'],
    ['log', 'its connections end'],
  ] as const)('outlasts a damaged %s when %s', async (part, fault) => {
    const { url, superuserUrl, active, standby } = await damagedPair(part, 0);
    if (fault === 'its connections end') {
      const own = `usename = '${new URL(url).username}'`;
      await queryOnce(superuserUrl, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE ${own}`);
      await cli('kv put late 1 --timeout 1s', active);
    } else {
      active.program.child.kill('SIGSTOP');
      await standby.active();
      active.program.child.kill('SIGCONT');
    }
    await active.program.printed(/only answers reads/);
    expect.soft(await textOf(active, '/v1/config/shop?reveal=true')).toContain('4711');
    expect.soft(await textOf(active, '/v1/kv?prefix=early')).toContain('"early"');
    const write = { method: 'PUT', body: '{"value":"1"}', headers: { authorization: `Bearer ${TOKEN}` } };
    expect.soft(await (await fetch(`${active.url}/v1/kv/refused`, write)).text()).toContain('only answers reads');
    expect(await textOf(active, '/readyz')).toContain('STORE_CORRUPT');
    expect.soft(await cli('doctor', active)).toContain('found its store corrupt');
    expect((await fetch(`${active.url}/v1/backup`)).status).toBe(401);
    const file = join(scratchDirectory(), 'rescue.backup');
    expect(await cli(`backup ${file}`, active)).toMatch(part === 'log' ? /exit 0$/ : /exit [1-9]$/);
    expect(await Promise.all([standby, active].map(({ program }) => program.stop()))).toEqual([0, 0]);
    if (part === 'checkpoint') return;
    const restored = await createManagedDatabase();
    expect(
      await cli(
        `restore ${file} --database-url ${restored.url} --node-id n1 --cluster-id rescued --peers n1=http://127.0.0.1:7401`,
        active,
      ),
    ).toContain('exit 0');
    expect(
      await cli(READ_SECRET, await PairProcess.start(restored.url, { ...RIGHT, LATCHKEY_CLUSTER_ID: 'rescued' })),
    ).toMatch(SECRET);
  });
});

describe('a process that the others cannot reach', () => {
  async function unreachable() {
    const wall = await TcpProxy.to((await freePorts(1))[0]);
    onTestFinished(() => wall[Symbol.asyncDispose]());
    wall.close();
    return { LATCHKEY_ADVERTISE_ADDRESS: `127.0.0.1:${wall.port}` };
  }

  it('leaves a takeover to the standby and sits out a pause, although it reaches the active process', async () => {
    const { url } = await createManagedDatabase();
    const [active, standby] = [await PairProcess.start(url), await PairProcess.start(url)];
    const laptop = await PairProcess.start(url, await unreachable());
    const unreached = `SELECT jsonb_array_length(entry -> 'unreached') AS count FROM latchkey.process WHERE entry ? 'unreached'`;
    await expect.poll(() => queryOnce(url, unreached)).toEqual([{ count: 1 }]);
    // The laptop notices the crash first.
    standby.program.child.kill('SIGSTOP');
    await active.program.stop('SIGKILL');
    await sleep(500);
    standby.program.child.kill('SIGCONT');
    await expect.poll(() => standby.takeovers + laptop.takeovers).toBe(1);
    await expect
      .poll(() => queryOnce(url, `${unreached} AND id = (SELECT owner FROM latchkey.identity)`))
      .toEqual([{ count: 1 }]);
    standby.program.child.kill('SIGSTOP');
    await sleep(PAUSE_MS);
    expect(laptop.program.output).not.toContain('claiming the store');
  });

  it('takes nothing without a client, and gives the claim back before a lock ends', async () => {
    const [{ url }, settings] = [await createManagedDatabase(), await unreachable()];
    const production = await PairProcess.start(url, settings);
    const service = await clientOf(production);
    const held = await service.lock('job').acquire();
    const laptop = await PairProcess.start(url, settings);
    expect(laptop.takeovers).toBe(0);
    const isRefused = async (): Promise<boolean> => {
      await fetch(`${laptop.url}/v1/locks`, { signal: AbortSignal.timeout(1_000) }).catch(() => undefined);
      return laptop.takeovers === 2 && (await laptop.statusOf('/readyz')) === 503;
    };
    await expect.poll(isRefused, { timeout: 60_000 }).toBe(true);
    await service.kv.put('key', 'value');
    held.assertHeld();
    expect([production.takeovers, production.isActive, laptop.takeovers]).toEqual([3, true, 2]);
  });
});
