import { afterAll, beforeAll, expect, it } from 'vitest';
import { callNode, type HttpCall } from '../../../apps/server/src/test-support/http-call.js';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { TestClient } from '../../../apps/server/src/test-support/test-client.js';
import { times } from './probes.js';

const HOUR_MS = 3_600_000;

let node: MemoryNode;
let wire: TestClient;
beforeAll(async () => {
  node = await startMemoryNode();
  wire = await TestClient.open(node.url);
});
afterAll(async () => {
  wire.close();
  await node.stop();
});

const http: HttpCall = (...call) => callNode(node.url, ...call);

/** A new session with so many live settings. */
async function join(namespace: string, readerCount = 1): Promise<void> {
  const lease = (await http('POST', '/v1/leases', { ttlMs: HOUR_MS })).body['id'];
  const report = { op: 'configReport', lease, namespaces: [namespace], path: '', revision: 1 };
  await Promise.all(times(readerCount, (reader) => wire.start({ ...report, reader }).answer));
}

const start = (namespace: string, keyCount: number): ReturnType<HttpCall> =>
  http('POST', `/v1/config/${namespace}/-/rollouts`, {
    changes: times(keyCount, (index) => ({ key: `k${index}`, value: 1 })),
    rollout: { stages: [], timeoutMs: HOUR_MS },
  });

it('the status of a roll-out lists 20 keys and 200 instances, and counts the others', async () => {
  await Promise.all(times(201, () => join('listed')));
  const path = `/v1/config/listed/-/rollouts/${String((await start('listed', 21)).body['id'])}`;
  expect((await http('GET', path)).body).toMatchObject({
    keys: times(20, () => expect.any(String)),
    keyCount: 21,
    instances: times(200, () => ({ state: 'asked' })),
    instanceCount: 201,
  });
  await http('POST', `${path}/abort`);
});

it('a candidate has 2 MiB of values, names its other keys, is shown only on request, and keeps 8 KiB after its end', async () => {
  await join('large');
  const value = 'x'.repeat(500_000);
  for (const key of times(5, (index) => `k${index}`)) await http('PUT', `/v1/config/large/${key}`, { value });
  const path = `/v1/config/large/-/rollouts/${String((await start('large', 6)).body['id'])}`;
  expect((await http('GET', `${path}?candidate=true`)).body['candidate']).toEqual({
    changes: [
      ...times(4, (index) => ({ key: `k${index}`, type: 'changed', before: value, after: 1 })),
      { key: 'k5', type: 'added', after: 1 },
    ],
    omittedKeys: ['k4'],
  });
  expect((await http('GET', path)).body).not.toHaveProperty('candidate');
  await http('POST', `${path}/abort`);
  expect((await http('GET', `${path}?candidate=true`)).body['candidate']).toEqual({
    changes: [{ key: 'k5', type: 'added', after: 1 }],
    omittedKeys: times(5, (index) => `k${index}`),
  });
});

it('running roll-outs have at most 20,000 keys and instances together', async () => {
  for (const namespace of 'abc') await join(namespace);
  for (const namespace of 'ab') expect((await start(namespace, 4_999)).status).toBe(202);
  expect((await start('c', 10_000)).body).toMatchObject({ code: 'CONFLICT', message: expect.stringMatching(/20000/) });
  expect((await start('c', 9_999)).status).toBe(202);
});

it('config status lists at most 10,000 live settings', async () => {
  for (let session = 0; session < 10; session += 1) await join('crowd', 1_000);
  expect((await http('GET', '/v1/config/crowd/-/status')).body['instances']).toHaveLength(10_000);
  await join('crowd');
  expect((await http('GET', '/v1/config/crowd/-/status')).body).toMatchObject({ code: 'TOO_LARGE' });
});
