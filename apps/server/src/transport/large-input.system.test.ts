import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { callNode } from '../test-support/http-call.js';
import { startMemoryNode, type MemoryNode } from '../test-support/memory-node.js';
import { TestClient } from '../test-support/test-client.js';

let node: MemoryNode;
beforeAll(async () => {
  node = await startMemoryNode();
});
afterAll(() => node.stop());

it('refuses layers whose merged view is far larger than they are', async () => {
  const changes = Array.from({ length: 245 }, (_, depth) => ({ key: `a${'/a'.repeat(depth)}`, value: 1 }));
  expect((await callNode(node.url, 'POST', '/v1/config/chain/-/changes', { changes })).status).toBe(200);
  expect((await callNode(node.url, 'GET', '/v1/layers?namespaces=chain')).body).toMatchObject({ code: 'TOO_LARGE' });
});

it('cuts off a polling request of too many packets', async () => {
  const url = `${node.url}/socket.io/?EIO=4&transport=polling`;
  const { sid } = JSON.parse((await (await fetch(url)).text()).slice(1));
  const postNoops = (count: number) =>
    fetch(`${url}&sid=${sid}`, { method: 'POST', body: Array.from({ length: count }, () => '6').join('\x1e') });
  expect((await postNoops(32_768)).status).toBe(200);
  await expect(postNoops(32_769)).rejects.toThrow('fetch failed');
});

it('lists the keys of a lease that has too many to encode at once', async () => {
  const client = await TestClient.open(node.url);
  onTestFinished(() => client.close());
  const lease = '1a00000000000000';
  const keys = Array.from({ length: 12_300 }, (_, index) => `k${10_000 + index}`);
  await client.ask([{ op: 'leaseGrant', id: lease, ttlMs: 600_000 }]);
  for (let start = 0; start < keys.length; start += 1_000)
    await client.ask(keys.slice(start, start + 1_000).map((key) => ({ op: 'put', key, value: Buffer.of(), lease })));
  const [info, status] = await client.ask([{ op: 'leaseInfo', id: lease }, { op: 'status' }]);
  expect(info).toMatchObject({ ok: true, result: { id: lease, ttlMs: 600_000, keys } });
  expect(status?.ok).toBe(true);
});
