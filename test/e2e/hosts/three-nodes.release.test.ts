// @module-tag hosts
// @module-tag postgres
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { fileCleanups } from '../../support/file-cleanups.js';
import { stopOnHost } from '../../support/hosts/host.js';
import { Network } from '../../support/hosts/network.js';
import type { NodeStatus } from '../../support/launcher/cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { Site } from './site.js';

const NODES = ['n1', 'n2', 'n3'];
const LARGE_ENTRIES = 'SELECT count(*) FROM latchkey.log_batch WHERE length(bytes) > 300000';
/** A client gives up a silent connection by then, and its session outlasts that. */
const RECONNECTS_WITHIN_MS = 4_200;
const databases = new Map<string, string>();
let network: Network;
let site: Site;

const origin = (name: string): string => `https://${name}.test:7301`;
const file = (name: string): string => join(network.folder, 'latchkey-cluster', name);
const status = async (name: string): Promise<NodeStatus> =>
  JSON.parse(await site.request(name, `${origin(name)}/v1/status`));
const leader = (): Promise<string> => waitFor('a leader', async () => (await status('n1')).leaderId);

function start(name: string): Promise<void> {
  site.startNode(name, ['--config', file('cluster.yaml'), '--node-id', name], {
    LATCHKEY_DATABASE_URL: databases.get(name) ?? '',
  });
  return site.ready(name, origin(name));
}

async function expectToCatchUp(name: string): Promise<void> {
  const wanted = Math.max(...(await Promise.all(NODES.map(status))).map(({ appliedIndex }) => appliedIndex));
  await expect.poll(async () => (await status(name)).appliedIndex, { interval: 500 }).toBeGreaterThan(wanted);
}

describe('three nodes on separate hosts, with TLS and a Postgres each', () => {
  beforeAll(async () => {
    network = await Network.of([...NODES, 'app', 'admin']);
    fileCleanups.unshift(() => network[Symbol.asyncDispose]());
    site = new Site(network);
    await site.cli('init --hosts n1.test,n2.test,n3.test --storage postgres');
    site.variables = {
      LATCHKEY_ENDPOINTS: NODES.map(origin).join(','),
      LATCHKEY_CA: file('ca.crt'),
      LATCHKEY_TOKEN: readFileSync(file('admin-token'), 'utf8').trim(),
    };
    for (const name of NODES) databases.set(name, await site.startPostgres(name));
    await Promise.all(NODES.map(start));
    await site.admitServices();
  });

  beforeEach(() =>
    Promise.all(NODES.map((name) => (site.node(name).runs ? site.ready(name, origin(name)) : start(name)))),
  );

  it('keeps a lock while the leader has vanished, and takes that node back', async () => {
    const service = await site.startService();
    const former = await leader();
    await network.cutOff(former);
    await service.expectUnharmed();
    await network.heal();
    await expectToCatchUp(former);
    expect(await leader()).not.toBe(former);
  });

  it('serves a service and the CLI at a round trip of 400 ms, and then with 2% loss', async () => {
    await network.delay('app', 400);
    const service = await site.startService();
    expect(await site.cli('status', 'app')).toContain('leader');
    await network.lose('app', 2);
    await service.expectUnharmed();
  });

  it('keeps a lock through a restart of the leader while the first name server is dead', async () => {
    const service = await site.startService();
    const former = await leader();
    await network.cutOff('ns1');
    await stopOnHost(site.node(former));
    const [report] = await Promise.all([
      start(former).then(() => site.cli('doctor 2>&1 || true')),
      service.expectUnharmed(),
    ]);
    await expectToCatchUp(former);
    expect(report).toMatch(/look-up|no problems found/);
    expect(report).not.toMatch(/proxy|timeout/);
    // Its start had to look up its database. On a busy machine, the disk of another node may really be slow.
    expect(report).not.toContain(`${former} has a slow disk`);
  });

  it('logs a large write once although its client has to send it again', async () => {
    onTestFinished(() => network.heal());
    const first = await leader();
    for (const name of NODES) if (name !== first) await network.narrow(name, 1_000);
    const copies = async () => Number(await site.sql(first, LARGE_ENTRIES));
    writeFileSync(join(network.folder, 'once'), randomBytes(400_000));
    const written = site.cli('kv put once - --timeout 90s < once');
    await expect.poll(copies).toBe(1);
    await network.cutOff('admin');
    await setTimeout(RECONNECTS_WITHIN_MS);
    await network.heal();
    await written;
    expect(await copies()).toBe(1);
  });

  it('lets a follower catch up on 2 MB at 1 Mbit/s', async () => {
    const service = await site.startService();
    const follower = (await leader()) === 'n3' ? 'n2' : 'n3';
    await stopOnHost(site.node(follower));
    await site.fill(2_000_000);
    await network.narrow(follower, 1_000);
    await Promise.all([start(follower), service.expectUnharmed()]);
    await expectToCatchUp(follower);
  });
});
