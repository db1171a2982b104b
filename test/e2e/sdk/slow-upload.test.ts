import { once } from 'node:events';
import { createConnection, createServer, type AddressInfo } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { connect } from '@latchkey/sdk';
import { expect, it, onTestFinished } from 'vitest';
import { startMemoryNode } from '../../../apps/server/src/test-support/memory-node.js';

const VALUE = Buffer.alloc(400 * 1024, 'x');
/** The upload takes 2.5 s, which is longer than the SDK waits for a silent node. */
const BYTES_PER_MS = VALUE.length / 2_500;

/** @param maxBytes of each connection; the rest is dropped */
async function slowUplinkTo(url: string, maxBytes = Infinity): Promise<string> {
  const server = createServer((socket) => {
    const upstream = createConnection(Number(new URL(url).port), '127.0.0.1');
    upstream.on('error', () => socket.destroy()).pipe(socket);
    const forward = async () => {
      for await (const chunk of socket) {
        await setTimeout(chunk.length / BYTES_PER_MS);
        if (upstream.writable && upstream.bytesWritten < maxBytes) upstream.write(chunk);
      }
    };
    socket.on('error', () => undefined).on('close', () => upstream.destroy());
    forward().catch(() => undefined);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

it('the SDK stays with a node that has yet to receive its upload', async () => {
  const node = await startMemoryNode();
  onTestFinished(() => node.stop());
  const client = await connect({ endpoints: [await slowUplinkTo(node.url)], requestTimeoutMs: 20_000 });
  onTestFinished(() => client.close());
  const reasons: string[] = [];
  client.on('disconnected', ({ reason }) => reasons.push(reason));

  await client.kv.put('large', VALUE);

  expect(reasons).toEqual([]);
});

it('the SDK leaves a connection on which its upload is stuck', async () => {
  const node = await startMemoryNode();
  onTestFinished(() => node.stop());
  const client = await connect({ endpoints: [await slowUplinkTo(node.url, VALUE.length / 4)] });
  onTestFinished(() => client.close());
  const left = new Promise((resolve) => client.on('disconnected', ({ reason }) => resolve(reason)));

  client.kv.put('large', VALUE).catch(() => undefined);

  expect(await left).toBe('no response');
});
