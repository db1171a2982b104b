import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { EventStreamReader } from '../../test-support/event-stream-reader.js';
import { callNode, type HttpCall } from '../../test-support/http-call.js';
import { startMemoryNode, type MemoryNode } from '../../test-support/memory-node.js';

let node: MemoryNode;
beforeAll(async () => {
  node = await startMemoryNode();
});
afterAll(() => node.stop());

const call: HttpCall = (...request) => callNode(node.url, ...request);

describe('server-sent events', () => {
  it('bring changes of keys and resume after the last one seen', async () => {
    const stream = await EventStreamReader.open(`${node.url}/v1/watch?prefix=sse/`);
    expect(stream.response.headers.get('content-type')).toContain('text/event-stream');
    const first = await call('PUT', '/v1/kv/sse%2F1', { value: 'a' });
    await call('DELETE', '/v1/kv/sse%2F1');
    const events = await stream.until(2);
    expect(events).toMatchObject([
      {
        id: String(first.body['revision']),
        data: { type: 'put', key: 'sse/1', value: 'a', revision: first.body['revision'] },
      },
      { id: String(Number(first.body['revision']) + 1), data: { type: 'delete', key: 'sse/1' } },
    ]);
    stream.close();
    const resumed = await EventStreamReader.open(`${node.url}/v1/watch?prefix=sse/`, {
      'last-event-id': String(first.body['revision']),
    });
    expect(await resumed.until(1)).toMatchObject([{ data: { type: 'delete', key: 'sse/1' } }]);
    resumed.close();
  });

  it.each(['/v1/watch?prefix=config/early/', '/v1/config/early/watch'])(
    'can be resumed before the first event has come (%s)',
    async (path) => {
      const stream = await EventStreamReader.open(`${node.url}${path}`);
      await expect.poll(() => stream.lastEventId).toMatch(/^\d+$/);
      stream.close();
      await call('PUT', '/v1/config/early/a', { value: 1 });
      const resumed = await EventStreamReader.open(`${node.url}${path}`, { 'last-event-id': stream.lastEventId ?? '' });
      expect(await resumed.until(1)).toHaveLength(1);
      resumed.close();
    },
  );

  it('of configuration heal a compaction with one reset, then go on', async () => {
    await call('PUT', '/v1/config/healed/a', { value: 1 });
    const { body } = await call('PUT', '/v1/config/healed/a', { value: 2 });
    await call('POST', '/v1/compact', { revision: body['revision'] });
    const stream = await EventStreamReader.open(`${node.url}/v1/config/healed/watch?fromRevision=1`);
    const [reset] = await stream.until(1);
    expect(reset).toMatchObject({
      id: String(body['revision']),
      data: { type: 'reset', revision: body['revision'], entries: [{ key: 'a', value: 2 }] },
    });
    await call('PUT', '/v1/config/healed/a', { value: 3 });
    await call('DELETE', '/v1/config/healed/a');
    const events = await stream.until(3);
    expect(events.slice(1)).toMatchObject([
      { data: { type: 'set', key: 'a', value: 3, previous: 2 } },
      { data: { type: 'delete', key: 'a', previous: 3 } },
    ]);
    stream.close();
  });
});
