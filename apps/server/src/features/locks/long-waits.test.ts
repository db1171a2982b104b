import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TcpProxy } from '../../../../../test/support/tcp-proxy.js';
import { callNode, leaseOf, queueLength, type HttpCall } from '../../test-support/http-call.js';
import { startMemoryNode, type MemoryNode } from '../../test-support/memory-node.js';

const LONG_MS = 60_000;
/** Of /proc/net/tcp. */
const ESTABLISHED = '01';
const KEEPALIVE_TIMER = '02';

let node: MemoryNode;
const call: HttpCall = (...parameters) => callNode(node.url, ...parameters);
beforeAll(async () => {
  node = await startMemoryNode();
});
afterAll(() => node.stop());

it('probes an idle connection with TCP keepalive', { tags: ['linux'] }, async () => {
  await call('GET', '/healthz');
  const port = Number(new URL(node.url).port).toString(16).toUpperCase().padStart(4, '0');
  const timers = (): unknown[] =>
    readFileSync('/proc/net/tcp', 'utf8')
      .split('\n')
      .map((line) => line.trim().split(/\s+/))
      .filter(([, local, , state]) => local?.endsWith(`:${port}`) === true && state === ESTABLISHED)
      .map((fields) => fields[5]?.slice(0, 2));
  await expect.poll(timers).toContain(KEEPALIVE_TIMER);
});

describe.each([
  ['a lock', '/v1/locks/plain', '/v1/locks/plain/acquire', 'release', {}],
  ['a semaphore', '/v1/locks/pool', '/v1/locks/pool/acquire', 'release', { permits: 2, weight: 2 }],
  ['several locks', '/v1/locks/one', '/v1/locks/-/acquire-all', 'release', { names: ['one', 'two'] }],
  ['an election', '/v1/elections/jobs', '/v1/elections/jobs/campaign', 'resign', {}],
])('a wait for %s with stayQueued', (_kind, path, enter, leave, terms) => {
  const queued = async (): Promise<string[]> => {
    const { body } = await call('GET', path);
    return ((body['queue'] ?? body['candidates']) as { lease: string }[]).map(({ lease }) => lease);
  };

  it('keeps its position through a disconnect and a time-out, and finds a grant that it missed', async () => {
    const [holder, first, second] = [await leaseOf(call), await leaseOf(call), await leaseOf(call)];
    const wait = (lease: string, waitMs: number, url = node.url) =>
      callNode(url, 'POST', enter, { ...terms, lease, waitMs, stayQueued: true });
    expect(await wait(holder, 0)).toMatchObject({ status: 200 });
    await using proxy = await TcpProxy.to(Number(new URL(node.url).port));
    const dropped = wait(first, LONG_MS, proxy.url);
    await expect.poll(queued).toEqual([first]);
    proxy.cut();
    await expect(dropped).rejects.toThrow('fetch failed');
    for (const lease of [second, first])
      expect(await wait(lease, 1)).toMatchObject({ status: 409, body: { code: 'LOCK_WAIT_TIMEOUT' } });
    expect(await queued()).toEqual([first, second]);

    await call('POST', `${path}/${leave}`, { lease: holder });
    expect(await wait(first, 1)).toMatchObject({ status: 200 });
    await call('POST', `${path}/${leave}`, { lease: second });
    expect(await queued()).toEqual([]);
  });
});

it('does not tell a client with stayQueued that a stopping node removed its entry', async () => {
  const stopping = await startMemoryNode();
  const ask: HttpCall = (...request) => callNode(stopping.url, ...request);
  await ask('POST', '/v1/locks/a/acquire', { lease: await leaseOf(ask) });
  const waits = ask('POST', '/v1/locks/a/acquire', { lease: await leaseOf(ask), waitMs: LONG_MS, stayQueued: true });
  await queueLength(ask, '/v1/locks/a', 1);
  await stopping.stop();
  expect(await waits).toMatchObject({ status: 503, body: { message: expect.stringContaining('entry stays') } });
});
