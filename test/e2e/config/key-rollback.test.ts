import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect, type Latchkey } from '@latchkey/sdk';
import { callNode, type HttpCall } from '../../../apps/server/src/test-support/http-call.js';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';

let node: MemoryNode;
let latchkey: Latchkey;
let namespaceCount = 0;

beforeAll(async () => {
  node = await startMemoryNode();
  latchkey = await connect({ endpoints: [node.url], sessionTtlMs: 60_000 });
});
afterAll(async () => {
  await latchkey.close();
  await node.stop();
});

const http: HttpCall = (...call) => callNode(node.url, ...call);

async function setting() {
  const namespace = `rollback${(namespaceCount += 1)}`;
  const { revision: beforeIt } = await latchkey.kv.put('unrelated', 'x');
  return { namespace, beforeIt, config: latchkey.config(namespace), path: `/v1/config/${namespace}/a/rollback` };
}

async function setOnLease(namespace: string, value: string) {
  const { body } = await http('POST', '/v1/leases', { ttlMs: 60_000 });
  return latchkey.kv.put(`config/${namespace}/a`, value, { lease: String(body['id']) });
}

async function overHttp(namespace: string, body: object) {
  const { status, body: response } = await http('POST', `/v1/config/${namespace}/a/rollback`, body);
  if (status !== 200) throw Object.assign(new Error(String(response['message'])), response);
  return { revision: Number(response['revision']) };
}

type RollBack = (namespace: string, toRevision: number) => Promise<{ readonly revision: number }>;

// The CLI calls the SDK, and the dashboard calls the HTTP route.
const SDK: Record<string, RollBack> = {
  'the SDK': (namespace, toRevision) => latchkey.config(namespace).rollback('a', { toRevision }),
  'the SDK with a comment': (namespace, toRevision) =>
    latchkey.config(namespace).rollback('a', { toRevision, comment: 'undo' }),
  'rollbackAll with a key': (namespace, toRevision) => latchkey.config(namespace).rollbackAll({ key: 'a', toRevision }),
};
const HTTP: Record<string, RollBack> = {
  HTTP: (namespace, revision) => overHttp(namespace, { revision }),
  'HTTP with a comment': (namespace, revision) => overHttp(namespace, { revision, comment: 'undo' }),
};

describe.each(Object.entries({ ...SDK, ...HTTP }))('a rollback of one key via %s', (_front, rollBack) => {
  it('writes a new version, also if the value is the same', async () => {
    const { namespace, config } = await setting();
    const first = await config.set('a', 1);
    await config.set('a', 2);
    await rollBack(namespace, first.revision);
    const { revision } = await rollBack(namespace, first.revision);
    expect((await config.history('a')).map(({ value }) => value)).toEqual([1, 2, 1, 1]);
    expect((await config.get('a'))?.revision).toBe(revision);
  });

  it('restores a value that was on a lease, without the lease', async () => {
    const { namespace, config } = await setting();
    const { revision } = await setOnLease(namespace, '1');
    await config.set('a', 2);
    await rollBack(namespace, revision);
    const restored = await latchkey.kv.get(`config/${namespace}/a`);
    expect([restored?.text(), restored?.lease]).toEqual(['1', null]);
  });

  it('refuses a future revision', async () => {
    const { namespace, config } = await setting();
    const { revision } = await config.set('a', 1);
    await expect(rollBack(namespace, revision + 1)).rejects.toMatchObject({ code: 'FUTURE_REVISION' });
  });
});

describe('a rollback to before the key existed', () => {
  it.each(Object.entries(SDK))('deletes it via %s, also if it is on a lease now', async (_front, rollBack) => {
    const { namespace, beforeIt, config } = await setting();
    await setOnLease(namespace, '1');
    await rollBack(namespace, beforeIt);
    expect(await config.get('a')).toBeNull();
  });

  it.each(Object.entries(HTTP))('is refused via %s', async (_front, rollBack) => {
    const { namespace, beforeIt, config } = await setting();
    await config.set('a', 1);
    await expect(rollBack(namespace, beforeIt)).rejects.toMatchObject({ code: 'KEY_NOT_FOUND' });
    expect((await config.get('a'))?.value).toBe(1);
  });
});

it('reports in a dry run what the rollback then does', async () => {
  const { namespace, config } = await setting();
  const { revision: toRevision } = await setOnLease(namespace, '1');
  await config.set('a', 2);
  const changes = [{ key: 'a', type: 'changed', before: 2, after: 1 }];
  expect((await config.rollbackAll({ key: 'a', toRevision, dryRun: true })).changes).toEqual(changes);
  expect((await config.rollbackAll({ key: 'a', toRevision })).changes).toEqual(changes);
});

it('honours a list of entity tags, and takes effect once under an idempotency key', async () => {
  const { config, path } = await setting();
  const { revision } = await config.set('a', 1);
  const current = await config.set('a', 2);
  expect(await http('POST', path, { revision }, { 'if-match': `"1", "${revision}"` })).toMatchObject({
    status: 412,
    body: { details: { currentRevision: current.revision } },
  });
  const headers = { 'if-match': `"1", "${current.revision}"`, 'idempotency-key': path };
  expect(await http('POST', path, { revision, comment: 'undo' }, headers)).toMatchObject({
    status: 400,
    body: { details: { field: 'If-Match' } },
  });
  const { body } = await http('POST', path, { revision }, headers);
  expect(body).toEqual({ revision: current.revision + 1 });
  expect((await http('POST', path, { revision }, headers)).body).toEqual(body);
});

it.each(Object.entries({ ...SDK, ...HTTP }))(
  'refuses via %s if a value on a lease was compacted',
  async (_front, rollBack) => {
    const { namespace, config } = await setting();
    const { revision } = await setOnLease(namespace, '1');
    await http('POST', '/v1/compact', { revision: (await config.set('a', 2)).revision });
    await expect(rollBack(namespace, revision)).rejects.toMatchObject({ code: 'COMPACTED' });
    expect((await config.get('a'))?.value).toBe(2);
  },
);

it.each([undefined, { stages: [], ifRunning: true }])(
  'a repeated import has the changes and warnings of the first (%j)',
  async (rollout) => {
    const { namespace } = await setting();
    await latchkey.config(`${namespace}-later`).set('a', 0);
    using _live = await latchkey.layers([namespace, `${namespace}-later`]).live('a');
    const body = { format: 'json', content: '{"a": 1}', rollout, force: true };
    const send = () => http('POST', `/v1/config/${namespace}/-/import`, body, { 'idempotency-key': namespace });
    const first = (await send()).body;
    expect(first).toMatchObject({ changes: [{ key: 'a' }], warningDetails: [{ code: 'SHADOWED' }] });
    await expect.poll(() => latchkey.config(namespace).get('a')).not.toBeNull();
    expect((await send()).body).toEqual(first);
  },
);

it.for(['import', 'rollback'])('a revert by %s aborts the roll-out of the reverted value', async (how) => {
  const { config } = await setting();
  const { revision } = await config.set('limits/max', 1);
  await config.live('limits');
  const rollout = await config.rollout([{ key: 'limits/max', value: 2 }], { stages: [1], bakeMs: 3_600_000 });
  if (how === 'import') await config.import('limits: { max: 1 }', { format: 'yaml' });
  else await config.rollbackAll({ toRevision: revision });
  expect(await rollout.status()).toMatchObject({ abort: { cause: 'overwritten' } });
});
