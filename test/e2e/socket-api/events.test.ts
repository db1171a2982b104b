import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { ManualPoller } from './manual-poller.js';
import { LONG_MS, PATIENT, StockClient } from './stock-client.js';

const LISTED = 'https://app.example';
const LARGE = 'x'.repeat(400_000);

let cluster: ServerCluster;
let url: string;
beforeAll(async () => {
  const settings = {
    LATCHKEY_ALLOWED_ORIGINS: LISTED,
    LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 'test key').toString('base64')}`,
  };
  cluster = await ServerCluster.start({ size: 1, storage: 'memory', settings });
  url = cluster.url('n1');
});
afterAll(() => cluster[Symbol.asyncDispose]());

describe.each([
  ['default options', {}, 'websocket'],
  ['polling only', { transports: ['polling'] }, 'polling'],
  ['WebSocket only', { transports: ['websocket'] }, 'websocket'],
])('a stock client with %s', (name, options, transport) => {
  it('writes, reads and watches settings', async () => {
    const client = await StockClient.connect(url, options);
    const setting = { namespace: name, key: 'limits/größe' };
    await client.call('config:watch', { namespace: name });
    const { revision } = await client.call('config:set', { ...setting, value: { max: 1 }, ifRevision: 0 });
    await client.expectTransport(transport);
    const path = `/v1/config/${name}`;
    expect(await client.call('config:get', setting)).toEqual(
      (await callNode(url, 'GET', `${path}/${setting.key}`)).body,
    );
    expect(await client.call('config:list', { namespace: name, prefix: null })).toMatchObject({
      entries: [{ value: { max: 1 } }],
    });
    for (const ifRevision of [0, Number.MAX_SAFE_INTEGER])
      expect(await client.errorOf('config:set', { ...setting, value: 2, ifRevision })).toMatchObject({
        code: 'REVISION_MISMATCH',
      });
    const write = { ...setting, value: null, ifRevision: revision, author: 'ci', idempotencyKey: encodeURI(name) };
    expect(await client.call('config:set', write)).toEqual(await client.call('config:set', write));
    expect(await client.call('config:delete', setting)).toMatchObject({ deleted: 1 });
    expect(await client.errorOf('config:get', setting)).toMatchObject({ code: 'KEY_NOT_FOUND' });
    await client.expectChanges([
      { type: 'set', key: setting.key, revision },
      { value: null, previous: { max: 1 } },
      { type: 'delete' },
    ]);
  });

  it('leaves the queue when it disconnects, and keeps the lock that it holds', async () => {
    const [holder, waiter] = [await StockClient.connect(url, options), await StockClient.connect(url, options)];
    const [lease, rival] = [await holder.lease(), await waiter.lease()];
    const inspect = async (): Promise<object> => (await callNode(url, 'GET', `/v1/locks/${name}`)).body;
    await holder.call('lock:acquire', { name, lease });
    waiter.socket.emit('lock:acquire', { name, lease: rival, waitMs: LONG_MS });
    await expect.poll(inspect, PATIENT).toMatchObject({ queue: [{ lease: rival }] });
    holder.socket.close();
    waiter.socket.close();
    await expect.poll(inspect, PATIENT).toMatchObject({ holders: [{ lease }], queue: [] });
  });

  it('connects only from an allowed origin', async () => {
    const from = (origin: string): Promise<StockClient> =>
      StockClient.connect(url, { ...options, extraHeaders: { origin } });
    for (const origin of [LISTED, url]) expect((await from(origin)).socket.connected).toBe(true);
    await expect(from('https://other.example')).rejects.toThrow('LATCHKEY_ALLOWED_ORIGINS');
  });
});

describe('leases, locks and elections', () => {
  it('hand a lock to the next waiter with a higher fencing token', async () => {
    const client = await StockClient.connect(url);
    const [name, lease, id] = ['nightly', await client.lease(), await client.lease()];
    const { fencingToken } = await client.call('lock:acquire', { name, lease, owner: 'a' });
    expect(await client.errorOf('lock:acquire', { name, lease: id })).toMatchObject({
      code: 'LOCK_HELD',
      details: { holder: { owner: 'a' } },
    });
    const next = client.call('lock:acquire', { name, lease: id, waitMs: LONG_MS });
    await client.call('lock:release', { name, lease });
    expect((await next)['fencingToken']).toBeGreaterThan(Number(fencingToken));
    const stale = { namespace: 'a', key: 'b', value: 1, ifLockHeld: { name, fencingToken } };
    expect(await client.errorOf('config:set', stale)).toMatchObject({ code: 'LOCK_NOT_HELD' });
    expect(await client.call('lease:keepalive', { id })).toMatchObject({ ttlMs: LONG_MS });
    expect(await client.call('lease:get', { id })).toMatchObject({ keys: [expect.stringContaining(name)] });
    await client.call('lease:revoke', { id });
    await client.call('lock:acquire', { name, lease, permits: 2 });
    expect(await client.call('lock:get', { name })).toMatchObject({ limit: 2, holders: [{ mode: 'semaphore' }] });
  });

  it('announce each leader and its value', async () => {
    const client = await StockClient.connect(url);
    const [name, lease, rival] = ['scheduler', await client.lease(), await client.lease()];
    await client.call('election:watch', { name });
    await client.call('election:campaign', { name, lease, value: 'a' });
    const next = client.call('election:campaign', { name, lease: rival, value: 'b', waitMs: LONG_MS });
    await client.call('election:proclaim', { name, lease, value: 'a2' });
    await expect
      .poll(() => client.call('election:get', { name }), PATIENT)
      .toMatchObject({ candidates: [{ value: 'b' }] });
    await client.call('election:resign', { name, lease });
    await next;
    await client.expectEvents('election:leader', [
      { leader: null },
      ...['a', 'a2', 'b'].map((value) => ({ leader: { value } })),
    ]);
  });
});

describe('a watch of settings', () => {
  it('resumes after its last event, without a gap or a repeat', async () => {
    const [first, second, namespace] = [await StockClient.connect(url), await StockClient.connect(url), 'resume'];
    await first.call('config:set', { namespace, key: 'a', value: 0 });
    const watch = await first.call('config:watch', { namespace });
    const { revision, historyId } = first.events('config:changes')[0] ?? {};
    expect(await first.call('watch:cancel', watch)).toEqual({ cancelled: true });
    await first.call('config:set', { namespace, key: 'a', value: 1 });
    await second.call('config:watch', { namespace, fromRevision: Number(revision) + 1, historyId, snapshot: true });
    await first.call('config:set', { namespace, key: 'a', value: 2 });
    await second.expectChanges([{ value: 1 }, { value: 2 }]);
    expect([first.changes(), second.events('config:reset')]).toEqual([[], []]);
  });

  it.each([
    ['snapshot', { snapshot: true }],
    ['compacted', { fromRevision: 1 }],
    ['historyChanged', { fromRevision: 1, historyId: '0' }],
    ['historyChanged', { fromRevision: 1_000_000 }],
  ])('sends all settings, then continues: %s %j', async (reason, position) => {
    const [client, namespace] = [await StockClient.connect(url), 'reset'];
    const { revision } = await client.call('config:set', { namespace, key: 'a', value: 1 });
    await callNode(url, 'POST', '/v1/compact', { revision });
    await client.call('config:watch', { namespace, ...position });
    await client.expectEvents('config:reset', [{ reason, revision, entries: [{ key: 'a', value: 1 }] }]);
    await client.call('config:set', { namespace, key: 'a', value: 2 });
    await client.expectChanges([{ value: 2 }]);
  });

  it('replaces one with the same id, is limited per connection, and ends with it', async () => {
    const client = await StockClient.connect(url);
    const open = (id: number): Promise<object> => client.call('config:watch', { namespace: 'many', watchId: `w${id}` });
    const metrics = async (): Promise<string> => (await fetch(`${url}/metrics`)).text();
    await Promise.all(Array.from({ length: 1_002 }, (_, index) => open(index % 1_000)));
    await expect(open(1_000)).rejects.toThrow('TOO_MANY');
    await expect.poll(metrics, PATIENT).toMatch(/^latchkey_watches 1000$/m);
    client.socket.close();
    await expect.poll(metrics, PATIENT).toMatch(/^latchkey_watches 0$/m);
  });

  it('masks secrets unless it asks to reveal them, as reads do', async () => {
    const [masked, revealed, namespace] = [await StockClient.connect(url), await StockClient.connect(url), 'secrets'];
    const cases = [
      [revealed, true, 'plain'],
      [masked, false, '********'],
    ] as const;
    const write = { namespace, key: 'a', value: 'plain', secret: true };
    await masked.call('config:set', write);
    for (const [client, reveal] of cases) await client.call('config:watch', { namespace, reveal, snapshot: true });
    await masked.call('config:set', write);
    expect(await revealed.call('config:get', { namespace, key: 'a', reveal: true })).toMatchObject({ value: 'plain' });
    for (const [client, reveal, value] of cases) {
      await client.expectEvents('config:reset', [{ entries: [{ value, secret: true }] }]);
      await client.expectChanges([{ value, previous: value, secret: true }]);
      expect(await client.call('config:list', { namespace, reveal })).toMatchObject({ entries: [{ value }] });
    }
  });
});

describe('a client that does not read', () => {
  it('has its watch paused, and catches up in order', async () => {
    const [writer, slow] = [await StockClient.connect(url), await ManualPoller.connect(url)];
    await slow.send('421["config:watch",{"namespace":"slow"}]');
    await slow.pollUntil('"ok":true');
    const keys = Array.from({ length: 12 }, (_, index) => `key-${index}`);
    for (const key of keys) await writer.call('config:set', { namespace: 'slow', key, value: LARGE });
    const queued = await slow.poll();
    expect(queued.length).toBeLessThan(4 * LARGE.length);
    expect((queued + (await slow.pollUntil('key-11'))).match(/key-\d+/g)).toEqual(keys);
  });

  it('has further reads refused', async () => {
    const [writer, slow] = [await StockClient.connect(url), await ManualPoller.connect(url)];
    await writer.call('config:set', { namespace: 'large', key: 'a', value: LARGE });
    await slow.send(...Array.from({ length: 200 }, (_, id) => `42${id}["config:get",{"namespace":"large","key":"a"}]`));
    expect((await slow.pollUntil('OVERLOADED')).includes('OVERLOADED')).toBe(true);
    await slow.send('1');
  });
});

describe('bad input', () => {
  const setting = { namespace: 'bad', key: 'a' };
  it.each<[string, string, ...unknown[]]>([
    ['no such event', 'config:put', setting],
    ['no such event', 'error', setting],
    ['payload: must be a JSON object', 'config:get'],
    ['payload: must be a JSON object', 'config:get', [setting]],
    ['not several arguments', 'config:get', 'bad', 'a'],
    ['without binary data', 'config:set', { ...setting, value: Buffer.of(1) }],
    ['value: is missing', 'config:set', setting],
    ['ttl: unknown field', 'config:set', { ...setting, value: 1, ttl: 1 }],
    ['ifLockHeld: must be', 'config:set', { ...setting, value: 1, ifLockHeld: null }],
    ['idempotencyKey: must be', 'config:delete', { ...setting, idempotencyKey: 5 }],
    ['namespace: must be', 'config:watch', { namespace: 'a/b' }],
    ['fromRevision: must be', 'config:watch', { namespace: 'a', fromRevision: 0 }],
    ['prefix', 'config:watch', { namespace: 'a', prefix: '\ud800' }],
    ['name', 'election:watch', { name: '' }],
    ['lease: must be', 'lock:acquire', { name: 'a', lease: 1 }],
  ])('is refused with "%s" (%s)', async (problem, event, ...args) => {
    const client = await StockClient.connect(url);
    expect(await client.errorOf(event, ...args)).toMatchObject({
      message: expect.stringContaining(problem),
      retry: 'never',
    });
    client.socket.emit(event, ...args);
    await client.expectEvents('exception', [{ event, error: { message: expect.stringContaining(problem) } }]);
  });

  it.each([
    ['cannot be stored exactly', '1234567890123456789'],
    ['nested', '['.repeat(50_000) + ']'.repeat(50_000)],
  ])('in a value is refused with "%s"', async (problem, value) => {
    const poller = await ManualPoller.connect(url);
    await poller.send(`421["config:set",{"namespace":"bad","key":"a","value":${value}}]`);
    expect(await poller.pollUntil('"ok"')).toContain(problem);
  });

  it.each(['40', '42{'])('closes the connection if it breaks the protocol: %s', async (packet) => {
    const poller = await ManualPoller.connect(url);
    await poller.send(packet);
    expect(await poller.pollUntil('Session ID unknown')).not.toContain('"sid"');
    expect(await callNode(url, 'GET', '/readyz')).toMatchObject({ status: 200 });
  });

  it('in the handshake is refused', async () => {
    await expect(StockClient.connect(url, { auth: { token: 5 } })).rejects.toThrow('token: must be text');
    expect((await fetch(`${url}/socket.io/?EIO=4&transport=polling&j=0`)).status).toBe(403);
  });
});
