import { mkdirSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { connect, type InstanceInfo, type Latchkey } from '@latchkey/sdk';
import { createTestCluster } from '@latchkey/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runProgram } from '../../../apps/cli/src/program.js';
import { applicationName } from '../../../apps/sdk/src/instance/application-name.js';
import { VERSION } from '../../../apps/sdk/src/version.js';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServiceCluster } from '../../support/service-cluster.js';
import { waitFor } from '../../support/wait-for.js';

const instance = (name: string, labels = {}): InstanceInfo => ({
  name,
  host: hostname(),
  pid: process.pid,
  version: VERSION,
  labels,
});
const namesSeenBy = async (client: Latchkey): Promise<string[]> =>
  (await client.instances()).map(({ name }) => name).sort();

describe('an instance in the SDK', () => {
  it('is named in holders, waiters, errors and leaders, and in the history after its session has expired', async () => {
    await using cluster = await createTestCluster();
    const orders = await cluster.connect({ clientName: 'orders', labels: { zone: 'süd' } });
    const billing = await cluster.connect({ clientName: 'billing' });
    const expected = instance('orders', { zone: 'süd' });
    await orders.lock('a').acquire();
    await orders.election('e').campaign(1);
    for (const client of [billing, orders]) {
      await expect(client.lock('a').acquire({ waitMs: 0 })).rejects.toMatchObject({
        message: expect.not.stringContaining('orders'),
        holder: { instance: expected },
      });
    }
    const waiting = billing.lock('a').acquire();
    void billing.election('e').campaign(2);
    await expect
      .poll(() => orders.lock('a').inspect())
      .toMatchObject({ holders: [{ instance: expected }], queue: [{ instance: instance('billing') }] });
    expect(await billing.election('e').leader()).toMatchObject({ instance: expected });
    await using leaders = billing.election('e').observe();
    expect((await leaders.next()).value).toMatchObject({ instance: expected });

    await cluster.expireSession(orders);
    await waiting;
    expect((await leaders.next()).value).toMatchObject({ instance: instance('billing') });
    expect((await billing.lock('a').history()).map((hold) => hold.instance)).toEqual([
      instance('billing'),
      instance('orders'),
    ]);
    await orders.lock('b').acquire();
    expect((await billing.lock('b').inspect()).holders).toMatchObject([{ instance: expected }]);
    await orders.close();
    expect(await namesSeenBy(billing)).toEqual(['billing']);
  });

  it('is listed for its own identity and for an administrator', async () => {
    await using cluster = await createTestCluster({ nodes: 1, auth: true });
    const admin = await cluster.connect({ clientName: 'admin' });
    const app = await cluster.connect({ clientName: 'app', token: await cluster.createToken({ grants: [] }) });
    expect([await namesSeenBy(admin), await namesSeenBy(app)]).toEqual([['admin', 'app'], ['app']]);
  });

  it('shares the log entry of its session', async () => {
    const nodes = await new ServiceCluster({}, 'manual').start();
    const { reader } = nodes.at('n1').node.state;
    const before = reader.lastApplied;
    await nodes.connect();
    expect([reader.lastApplied - before, reader.instances.leaseIds().length]).toEqual([1, 1]);
  });

  it.each([
    [{ 'a b': 'c' }, "a label's name must start"],
    [{ a: 1 }, 'labels.a: must be text'],
    [{ a: 'x'.repeat(129) }, '128 bytes'],
    [{ ['x'.repeat(65)]: '' }, 'at most 64'],
    [Object.fromEntries(Array.from({ length: 17 }, (_, index) => [index, ''])), 'more than 16'],
    [new Map([['a', 'b']]), 'labels must be an object, but is a Map'],
    [null, 'must be an object'],
  ])('refuses wrong labels before it connects: %#', async (labels, message) => {
    await expect(connect({ endpoints: ['127.0.0.1:1'], labels: labels as never })).rejects.toMatchObject({
      name: 'InvalidArgumentError',
      message: expect.stringContaining(message),
    });
  });

  it('takes its default name from the package of the script, or else from the script', () => {
    const root = scratchDirectory();
    mkdirSync(join(root, 'app/dist'), { recursive: true });
    writeFileSync(join(root, 'app/package.json'), '{"name":"@shop/orders"}');
    writeFileSync(join(root, 'app/dist/package.json'), '{"type":"module"}');
    const scripts = ['app/dist/main.js', 'nightly.mjs', 'app/node_modules/launcher/run.js'];
    expect(scripts.map((script) => applicationName(join(root, script)))).toEqual([
      '@shop/orders',
      'nightly',
      'latchkey',
    ]);
  });
});

describe('an instance over HTTP and in the CLI', () => {
  const NAME = 'or\x1b[2Jders';
  let node: MemoryNode;
  let clients: Latchkey[];
  const get = async (path: string) => JSON.parse(await (await fetch(`${node.url}${path}`)).text());

  async function cli(...args: string[]): Promise<string> {
    const lines: string[] = [];
    const line = (text: string): void => void lines.push(text);
    const output = { line, note: line, json: line, bytes: () => undefined, exitWith: () => undefined };
    await runProgram(['node', 'latchkey', '--endpoints', node.url, ...args], output as never);
    return lines.join('\n');
  }

  beforeAll(async () => {
    node = await startMemoryNode();
    const orders = await connect({ endpoints: [node.url], clientName: NAME, labels: { zone: 'a', app: 'b' } });
    clients = [orders, await connect({ endpoints: [node.url], clientName: 'billing' })];
    await waitFor('both instances', async () => (await orders.instances()).length === 2 || null);
    await (await orders.lock('a').acquire()).release();
    await orders.lock('a').acquire();
    await orders.election('e').campaign(1);
  });

  afterAll(async () => {
    for (const client of clients) await client.close();
    await node.stop();
  });

  it('is listed in pages', async () => {
    const first = await get('/v1/instances?limit=1');
    const second = await get(`/v1/instances?limit=1&after=${first.instances[0].lease}`);
    expect([first.more, second.more]).toEqual([true, false]);
    expect([...first.instances, ...second.instances]).toEqual(await clients[0]?.instances());
    for (const query of ['limit=0', 'limit=1001', 'after=x'])
      expect(await get(`/v1/instances?${query}`)).toMatchObject({ code: 'INVALID_ARGUMENT' });
  });

  it('stands beside every lease', async () => {
    const named = { instance: instance(NAME, { app: 'b', zone: 'a' }) };
    const { holders } = await get('/v1/locks/a');
    expect(holders).toMatchObject([named]);
    expect(await get(`/v1/leases/${holders[0].lease}`)).toMatchObject(named);
    expect((await get('/v1/leases')).leases).toContainEqual(expect.objectContaining(named));
    expect(await get('/v1/elections/e')).toMatchObject({ leader: named });
    expect(await get('/v1/browse/queue?space=locks&name=a')).toMatchObject({ holders: [named], history: [named] });
    expect(await get('/v1/browse/sessions?search=zone%3Da')).toMatchObject({ total: 1, items: [named] });
  });

  it.each([
    ['instances'],
    ['locks'],
    ['locks', 'a', '--history'],
    ['lease', 'list'],
    ['elect', 'e', '2', '--wait-timeout', '0s'],
  ])('is printed without control characters by %s %s', async (...args) => {
    const text = await cli(...args);
    expect(text).toContain(String.raw`or\x1b[2Jders`);
    expect(text).not.toContain('\x1b');
  });
});
