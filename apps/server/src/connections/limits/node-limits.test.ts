import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { EventStreamReader } from '../../test-support/event-stream-reader.js';
import { callNode } from '../../test-support/http-call.js';
import { startMemoryNode } from '../../test-support/memory-node.js';
import { TestClient } from '../../test-support/test-client.js';

const PATIENT = { timeout: 60_000 };

async function nodeWith(settings: Readonly<Record<string, string>>): Promise<string> {
  const node = await startMemoryNode(settings);
  onTestFinished(() => node.stop());
  return node.url;
}

describe('a node at a limit', () => {
  it('refuses further connections on both wires, stays healthy, and recovers', async () => {
    const url = await nodeWith({ LATCHKEY_MAX_CONNECTIONS: '1' });
    const first = await TestClient.open(url);
    const refusal = {
      code: 'OVERLOADED',
      message: expect.stringContaining('1 client connections (LATCHKEY_MAX_CONNECTIONS)'),
    };
    await expect(TestClient.open(url)).rejects.toMatchObject({ data: refusal });
    expect(await callNode(url, 'GET', '/v1/kv')).toMatchObject({ status: 503, body: refusal });
    expect((await callNode(url, 'GET', '/healthz')).status).toBe(200);
    first.socket.close();
    await vi.waitFor(async () => expect((await callNode(url, 'GET', '/v1/kv')).status).toBe(200), PATIENT);
  });

  it('refuses further event streams, in a way that lets EventSource reconnect', async () => {
    const url = await nodeWith({ LATCHKEY_MAX_EVENT_STREAMS: '1' });
    const first = await EventStreamReader.open(`${url}/v1/watch`);
    const refusal = { code: 'TOO_MANY', details: { limit: 'eventStreams', max: 1 } };
    expect(await callNode(url, 'GET', '/v1/config/app/watch')).toMatchObject({ status: 429, body: refusal });
    const browser = await EventStreamReader.open(`${url}/v1/watch`, { accept: 'text/event-stream' });
    expect(await browser.until(1)).toMatchObject([{ name: 'ended', data: refusal }]);
    first.close();
    await vi.waitFor(
      async () => expect((await fetch(`${url}/v1/watch`, { method: 'HEAD' })).status).toBe(200),
      PATIENT,
    );
  });

  it('names the size limits of headers, bodies and transactions', async () => {
    const url = await nodeWith({});
    const port = Number(new URL(url).port);
    const headers = connect(port, '127.0.0.1').end(`GET /${'x'.repeat(17_000)} HTTP/1.1\r\n\r\n`);
    expect(await text(headers)).toMatch(/ 431 .*16384 bytes/s);
    const unsent = connect(port, '127.0.0.1');
    unsent.write('PUT /v1/kv/a HTTP/1.1\r\nHost: node\r\nContent-Length: 9999999\r\n\r\n');
    expect(String(await once(unsent, 'data'))).toMatch(/ 413 .*3145728 bytes/s);
    unsent.destroy();
    const success = ['a', 'b', 'c', 'd'].map((key) => ({ op: 'put', key, value: 'x'.repeat(500_000) }));
    expect((await callNode(url, 'POST', '/v1/txn', { success })).body['message']).toContain('limit of 1572864 bytes');
  });
});
