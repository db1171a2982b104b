// @module-tag hosts
// @module-tag postgres
// @module-tag haproxy
import { readFileSync } from 'node:fs';
import { parseEnv } from 'node:util';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { TestAuthority } from '../../support/certificates.js';
import { fileCleanups } from '../../support/file-cleanups.js';
import { stopOnHost } from '../../support/hosts/host.js';
import { Network } from '../../support/hosts/network.js';
import type { Variables } from '../../support/launcher/program.js';
import { waitFor } from '../../support/wait-for.js';
import { Site } from './site.js';

const PAIR = ['a', 'b'];
const FORGOTTEN_WITHIN_MS = 120_000;
let network: Network;
let site: Site;
let settings: Variables;

const ready = (name: string): Promise<void> => site.ready(name, `http://${name}.test:7301`);
const active = (): Promise<string> => waitFor('an active process', () => PAIR.find(isActive));
const other = (name: string): string => (name === 'a' ? 'b' : 'a');

function isActive(name: string): boolean {
  const { runs, output } = site.node(name);
  return runs && output.lastIndexOf('is now active') > output.lastIndexOf('is no longer active');
}

function start(name: string): Promise<void> {
  site.startNode(name, [], settings);
  return ready(name);
}

/** Runs the configuration of the manual, and returns the file of its CA. */
async function startProxy(): Promise<string> {
  const authority = await TestAuthority.create();
  fileCleanups.push(async () => authority.remove());
  const { cert, key } = await authority.node('proxy', { hosts: ['proxy.test'] });
  const config = (/```haproxy.*\n([^`]+)/.exec(readFileSync('docs/operate/one-postgres.md', 'utf8'))?.[1] ?? '')
    .replace('/etc/haproxy/latchkey.pem', authority.write(`${cert}\n${key}`))
    .replace('10.0.0.1', network.address('a'))
    .replace('10.0.0.2', network.address('b'));
  network.host('proxy').start(['haproxy', '-db', '-n', '500', '-f', authority.write(config)]);
  return authority.caFile;
}

describe('two processes and one Postgres on separate hosts, behind a proxy that ends TLS', () => {
  beforeAll(async () => {
    network = await Network.of([...PAIR, 'db', 'proxy', 'app', 'admin']);
    fileCleanups.unshift(() => network[Symbol.asyncDispose]());
    site = new Site(network);
    settings = {
      ...parseEnv(await site.cli('init --env')),
      LATCHKEY_DATABASE_URL: await site.startPostgres('db'),
      LATCHKEY_STANDBY: 'true',
      LATCHKEY_CLIENT_HOST: '0.0.0.0',
      LATCHKEY_AUTH: 'off',
    };
    site.variables = {
      LATCHKEY_ENDPOINTS: 'https://proxy.test',
      LATCHKEY_CA: await startProxy(),
      LATCHKEY_TOKEN: settings['LATCHKEY_BOOTSTRAP_TOKEN'] ?? '',
    };
    for (const name of PAIR) await start(name);
    await site.admitServices();
  });

  beforeEach(() => Promise.all(PAIR.map((name) => (site.node(name).runs ? ready(name) : start(name)))));

  it('keeps a lock while the active process is cut off, which then stands by', async () => {
    const service = await site.startService();
    const former = await active();
    await network.cutOff(former);
    await service.expectUnharmed();
    await network.heal();
    await expect.poll(() => PAIR.filter(isActive)).toEqual([other(former)]);
    await Promise.all([ready(former), service.expectUnharmed()]);
  });

  it('keeps a lock while every response of the database takes 2.2 s', async () => {
    const service = await site.startService();
    await network.delay('db', 2_200);
    await service.expectUnharmed();
  });

  it('keeps a lock through a restart of the active process while the first name server is dead', async () => {
    const service = await site.startService();
    const former = await active();
    await network.cutOff('ns1');
    await Promise.all([stopOnHost(site.node(former)).then(() => start(former)), service.expectUnharmed()]);
    expect(PAIR.filter(isActive)).toEqual([other(former)]);
  });

  it('keeps a lock through a takeover of 1 MB at 10 Mbit/s, 40 ms and 1% loss', async () => {
    const service = await site.startService();
    const former = await active();
    await site.fill(1_000_000);
    await Promise.all([network.narrow(other(former), 10_000), network.delay('db', 40), network.lose('db', 1)]);
    await stopOnHost(site.node(former));
    await service.expectUnharmed();
  });

  // Last, because the host does not come back.
  it('keeps a lock when the active host loses power, and forgets that host within two minutes', async () => {
    const service = await site.startService();
    const lost = await active();
    const sessions = (): Promise<string> =>
      site.sql('db', `SELECT application_name FROM pg_stat_activity WHERE client_addr = '${network.address(lost)}'`);
    await network.powerOff(lost);
    expect(await sessions()).not.toBe('');
    await Promise.all([
      service.expectUnharmed(),
      expect.poll(sessions, { timeout: FORGOTTEN_WITHIN_MS, interval: 1_000 }).toBe(''),
    ]);
    const report = await site.cli('doctor 2>&1 || true');
    expect(report).toContain('Examined');
    expect(report).not.toContain(`${lost}:7301`);
  });
});
