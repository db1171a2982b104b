import { once } from 'node:events';
import { createConnection, createServer, type AddressInfo } from 'node:net';
import { MAX_WATCHES_PER_CONNECTION } from '@latchkey/contracts';
import { connect, type Latchkey } from '@latchkey/sdk';
import { io } from 'socket.io-client';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { PeerWebSocket } from '../../../libs/transport-socketio/src/socket/peer-web-socket.js';

let node: MemoryNode;
let client: Latchkey;

beforeAll(async () => {
  node = await startMemoryNode();
  client = await connect({ endpoints: [node.url] });
});

afterAll(async () => {
  await client.close();
  await node.stop();
});

/** Serves the node under /staging only, and records the mask of each connection's first websocket frame. */
async function startProxy(): Promise<{ readonly host: string; readonly masks: number[] }> {
  const masks: number[] = [];
  const server = createServer((socket) => {
    socket.once('data', (head) => {
      if (!head.includes('GET /staging/')) return void socket.destroy();
      const upstream = createConnection(Number(new URL(node.url).port), '127.0.0.1');
      for (const end of [socket, upstream]) end.on('error', () => end.destroy());
      upstream.write(String(head).replace('/staging', ''));
      socket.once('data', (frame: Buffer) => masks.push(frame.readUInt32BE(2)));
      socket.pipe(upstream).pipe(socket);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { host: `127.0.0.1:${(server.address() as AddressInfo).port}`, masks };
}

describe('configuration', () => {
  it('follows an object stored at the live path, overlaid with the keys below it', async () => {
    const config = client.config('live');
    await config.set('limits', { max: 5 });
    await config.set('limits-old', { max: 1 });
    const live = await config.live('limits');
    expect(live.value).toEqual({ max: 5 });
    await config.set('limits.x/max', 2, { force: true });
    await config.set('limits/min', 1);
    await config.set('limits', { max: 6, min: 0 }, { force: true });
    await expect.poll(() => live.value).toEqual({ max: 6, min: 1 });
    await config.delete('limits');
    await expect.poll(() => live.value).toEqual({ min: 1 });
    await config.set('hosts', ['a']);
    expect((await config.live('hosts')).value).toEqual(['a']);
  });

  it('reads a raw value that is not usable JSON as its text', async () => {
    const texts = ['{oops', '['.repeat(50_000) + ']'.repeat(50_000), '{"id":1234567890123456789}', '1e999'];
    const config = client.config('raw');
    const watch = config.watch();
    await watch.opened;
    for (const [index, text] of texts.entries()) {
      await client.kv.put(`config/raw/${index}`, text);
      expect((await watch.next()).value?.value).toBe(text);
    }
    expect((await config.getAll()).map(({ value }) => value)).toEqual(texts);
  });
});

describe('connections', () => {
  it('follow the path of an endpoint, the heartbeat too, with random masks (RFC 6455 §5.3)', async () => {
    const { host, masks } = await startProxy();
    const proxied = await connect({ endpoints: [`${host}/staging/`] });
    await proxied.kv.put('via', 'proxy');
    await expect.poll(() => new Set(masks).size).toBeGreaterThan(1);
    await proxied.close();
    expect((await client.kv.get('via'))?.text()).toBe('proxy');
  });

  it("have random masks on the peers' transport too", async () => {
    const { host, masks } = await startProxy();
    const options = { path: '/staging/latchkey/client', transports: [PeerWebSocket], forceNew: true };
    const sockets = [io(`http://${host}`, options), io(`http://${host}`, options)];
    await expect.poll(() => new Set(masks).size).toBeGreaterThan(1);
    for (const socket of sockets) socket.close();
  });

  it('reject `opened` of every kind of watch past the limit', async () => {
    const full = await connect({ endpoints: [node.url] });
    onTestFinished(() => full.close());
    await Promise.all(Array.from({ length: MAX_WATCHES_PER_CONNECTION }, () => full.kv.watch('k').opened));
    for (const watch of [
      full.kv.watch('k'),
      full.kv.watch('k', { fromRevision: 1 }),
      full.config('a').watch(),
      full.election('e').observe(),
    ])
      await expect(watch.opened).rejects.toThrow('at most 1000 watches');
  });
});

describe('the host process', () => {
  it('may fake timers and the date without stalling calls or losing locks', async () => {
    const lock = await client.lock('faked').acquire();
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const put = client.kv.put('k', 'fake');
    vi.setSystemTime(Date.now() + 3_600_000);
    lock.assertHeld();
    vi.useRealTimers();
    await put;
    await lock.release();
    expect((await client.kv.get('k'))?.text()).toBe('fake');
  });

  it('takes no lock with an unknown option', async () => {
    const options = { timeout: 5, waitMs: 1_000 };
    await expect(client.lock('a').acquire(options)).rejects.toThrow(/"timeout".*waitMs/);
    expect(await client.lock('a').inspect()).toMatchObject({ holders: [] });
  });
});
