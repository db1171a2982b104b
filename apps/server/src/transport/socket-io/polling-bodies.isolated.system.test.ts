import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { request, type ClientRequest } from 'node:http';
import type { Socket } from 'node:net';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { startMemoryNode, type MemoryNode } from '../../test-support/memory-node.js';
import { BODY_BYTES_PER_SECOND, MAX_REQUEST_MS } from '../../connections/uploads/incomplete-requests.js';
import { MAX_BODY_BYTES } from '../../connections/uploads/request-body.js';
import { MAX_POLLED_PACKETS } from './paced-input.js';
import { MAX_POLLED_CHUNKS } from './server-options.js';

/** The payload of the smallest segment that TCP assumes. */
const SEGMENT_BYTES = 536;

let node: MemoryNode;
beforeAll(async () => {
  node = await startMemoryNode();
});
afterAll(() => node.stop());

/** @returns the address of a new polling session */
async function openSession(): Promise<string> {
  const address = `${node.url}/socket.io/?EIO=4&transport=polling`;
  const { sid } = JSON.parse((await (await fetch(address)).text()).slice(1)) as { sid: string };
  const url = `${address}&sid=${sid}`;
  expect(await post(url, '40')).toBe(200);
  return url;
}

/** An event that the node ignores. */
const eventOf = (byteCount: number): string => `42["x","${'x'.repeat(byteCount - 10)}"]`;

const statusOf = (sent: ClientRequest): Promise<number | 'closed'> =>
  once(sent, 'response').then(
    ([response]) => response.resume().statusCode,
    () => 'closed',
  );

/** Sends each chunk once the node has read the last, because Node's parser joins the chunks of one read. */
async function post(url: string, body: string, chunkBytes: number = body.length): Promise<number | 'closed'> {
  const arrival = Promise.withResolvers<Socket>();
  const onRequest = (message: unknown): void => arrival.resolve(Object(message).socket);
  subscribe('http.server.request.start', onRequest);
  const sent = request(url, { method: 'POST', agent: false }).on('error', () => undefined);
  const status = statusOf(sent);
  sent.setNoDelay();
  sent.flushHeaders();
  const reader = await arrival.promise;
  unsubscribe('http.server.request.start', onRequest);
  for (let start = 0; start < body.length; start += chunkBytes) {
    await new Promise((resolve) => sent.write(body.slice(start, start + chunkBytes), resolve));
    while (!reader.destroyed && reader.bytesRead < (sent.socket?.bytesWritten ?? 0)) await setImmediate();
  }
  sent.end();
  return status;
}

describe('the body of a polling request', () => {
  it('is refused in more chunks than the limit, which ends its session', async () => {
    const url = await openSession();
    expect(await post(url, eventOf(MAX_POLLED_CHUNKS), 1)).toBe(200);
    expect([413, 'closed']).toContain(await post(url, eventOf(MAX_POLLED_CHUNKS + 1), 1));
    expect((await fetch(url)).status).toBe(400);
  });

  it('may have the largest size in the smallest segments', async () => {
    expect(await post(await openSession(), eventOf(MAX_BODY_BYTES), SEGMENT_BYTES)).toBe(200);
  });

  it('arrives whole after it has waited for earlier packets', async () => {
    const url = await openSession();
    const many = Array.from({ length: MAX_POLLED_PACKETS }, () => eventOf(10)).join('\x1e');
    for (let round = 0; round < 3; round += 1) {
      expect(await post(url, many)).toBe(200);
      expect(await post(url, eventOf(10))).toBe(200);
    }
  });

  it('may take as long as any other body', async () => {
    const url = await openSession();
    const body = eventOf(MAX_BODY_BYTES);
    const allowedMs = MAX_REQUEST_MS + (MAX_BODY_BYTES / BODY_BYTES_PER_SECOND) * 1_000;
    const timers = vi.spyOn(globalThis, 'setTimeout');
    onTestFinished(() => timers.mockRestore());
    const longTimers = () => timers.mock.calls.filter(([, delayMs = 0]) => delayMs >= MAX_REQUEST_MS);
    const sent = request(url, { method: 'POST' });
    const status = statusOf(sent);
    sent.write(body.slice(0, 100));
    while (longTimers().length === 0) await sleep(10);
    for (const [fire, delayMs = 0] of longTimers()) if (delayMs <= allowedMs) fire();
    sent.end(body.slice(100));
    expect(await status).toBe(200);
  });
});
