import { once } from 'node:events';
import { get } from 'node:http';
import { get as getSecurely } from 'node:https';
import type { Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { CLIENT_SOCKET_PATH, PROTOCOL_VERSION } from '@latchkey/contracts';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { TestAuthority, tlsVariables } from '../../../../../test/support/certificates.js';
import { collectWholeHeap } from '../../../../../test/support/heap.js';
import { startMemoryNode, type MemoryNode } from '../../test-support/memory-node.js';
import { MAX_REQUEST_MS, MAX_STALL_MS } from './incomplete-requests.js';

const [TEXT, FIRST_FRAGMENT, FRAGMENT, PING, PONG] = [0x81, 0x01, 0x00, 0x89, 0x8a];
const MESSAGE_BYTES = 300_000;
const FIRST_BYTES = 40_000;
const DRIP_COUNT = 20_000;

let node: MemoryNode;
let ca: string;
beforeAll(async () => {
  const certificate = await (await TestAuthority.create()).node();
  ({ ca } = certificate);
  node = await startMemoryNode(tlsVariables('CLIENT', certificate, 'optional'));
});
afterAll(() => node.stop());

/** The head of a client's frame. Its mask is zero, so the payload stays as it is. */
function head(kind: number, length: number): Buffer {
  if (length < 126) return Buffer.of(kind, 0x80 + length, 0, 0, 0, 0);
  const bytes = Buffer.concat([Buffer.of(kind, 0xff), Buffer.alloc(12)]);
  bytes.writeUInt32BE(length, 6);
  return bytes;
}
const frame = (kind: number, text: string): Buffer => Buffer.concat([head(kind, text.length), Buffer.from(text)]);

function usedBytes(): number {
  collectWholeHeap();
  return process.memoryUsage().heapUsed;
}

describe.each([
  ['the client wire', CLIENT_SOCKET_PATH, JSON.stringify({ protocolVersion: PROTOCOL_VERSION })],
  ['the Socket.IO API', '/socket.io', ''],
])('a WebSocket of %s', (_name, path, auth) => {
  async function admitted(isSecure = false): Promise<Socket> {
    const headers = {
      connection: 'upgrade',
      upgrade: 'websocket',
      'sec-websocket-version': '13',
      'sec-websocket-key': Buffer.alloc(16).toString('base64'),
    };
    const address = `${new URL(node.url).host}${path}/?EIO=4&transport=websocket`;
    const request = isSecure
      ? getSecurely(`https://${address}`, { headers, ca })
      : get(`http://${address}`, { headers });
    const [, socket] = await once(request, 'upgrade');
    onTestFinished(() => void socket.destroy());
    let text = '';
    socket.on('error', () => undefined).on('data', (chunk: Buffer) => (text = (text + chunk).slice(-1_000)));
    socket.setNoDelay().write(frame(TEXT, `40${auth}`));
    await expect.poll(() => text).toContain('40{');
    return socket;
  }

  /** Sends the beginning of a large message, and waits until the node has confirmed it. */
  async function begin(socket: Socket): Promise<void> {
    socket.write(Buffer.concat([head(TEXT, MESSAGE_BYTES), Buffer.alloc(FIRST_BYTES)]));
    await once(socket, 'data');
  }

  it('is closed when a message that continues byte by byte is overdue', async () => {
    const socket = await admitted();
    await begin(socket);
    const now = performance.now.bind(performance);
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + 2 * MAX_REQUEST_MS);
    const drip = setInterval(() => socket.write('x'), 50);
    onTestFinished(() => {
      clearInterval(drip);
      clock.mockRestore();
    });
    await expect.poll(() => socket.destroyed, { timeout: MAX_STALL_MS }).toBe(true);
  });

  it('holds no object for each byte of such a message', async () => {
    const socket = await admitted();
    await begin(socket);
    const before = usedBytes();
    for (let count = 0; count < DRIP_COUNT; count += 1) {
      socket.write('x');
      await nextTurn();
    }
    expect(usedBytes() - before).toBeLessThan(50 * DRIP_COUNT);
    expect(socket.destroyed).toBe(false);
  });

  it('is closed when control frames pad the fragments of a message without end', async () => {
    const socket = await admitted();
    const padding = Array.from({ length: 400 }, () => frame(PONG, 'x'.repeat(125)));
    const part = Buffer.concat([frame(FRAGMENT, 'x'), ...padding]);
    socket.write(frame(FIRST_FRAGMENT, '4'));
    for (let count = 0; count < 1_000 && !socket.destroyed; count += 1)
      await new Promise((resolve) => socket.write(part, resolve));
    expect(socket.destroyed).toBe(true);
  });

  it('stays open with TLS while it reads the pong of each ping', async () => {
    const socket = await admitted(true);
    const closed = once(socket, 'close').catch(() => undefined);
    for (let count = 0; count < 1_200 && !socket.destroyed; count += 1) {
      socket.write(frame(PING, 'x'));
      await Promise.race([once(socket, 'data'), closed]);
    }
    expect(socket.destroyed).toBe(false);
  });

  it('gets a pong for each of many pings that arrive together', async () => {
    const socket = await admitted();
    let text = '';
    socket.on('data', (chunk: Buffer) => (text += chunk.toString('latin1')));
    const pongCount = (): number => text.split(`${String.fromCodePoint(PONG)}\x01x`).length - 1;
    socket.write(Buffer.concat(Array.from({ length: 1_024 }, () => frame(PING, 'x'))));
    await expect.poll(() => pongCount() === 1_024 || socket.destroyed).toBe(true);
    expect(socket.destroyed).toBe(false);
  });

  it('gets further pings with TLS while its pong waits behind a message', async () => {
    const socket = await admitted(true);
    let pingCount = 0;
    socket.on('data', (chunk: Buffer) => (pingCount += Number(chunk.includes(Buffer.of(TEXT, 1, 0x32)))));
    await expect.poll(() => pingCount).toBe(1);
    await begin(socket);
    const drip = setInterval(() => socket.write('x'.repeat(1_000)), 50);
    onTestFinished(() => clearInterval(drip));
    await expect.poll(() => pingCount > 1 || socket.destroyed).toBe(true);
    expect(pingCount).toBeGreaterThan(1);
  });

  it('is closed when it sends pings and reads no pongs', async () => {
    const socket = (await admitted()).pause();
    const pings = Buffer.concat(Array.from({ length: 400 }, () => frame(PING, 'x'.repeat(125))));
    for (let count = 0; count < 1_000 && !socket.destroyed; count += 1) {
      await new Promise((resolve) => socket.write(pings, resolve));
      // If every read of the node ended within a frame, its limit on an unfinished message would close the socket too.
      await nextTurn();
    }
    expect(socket.destroyed).toBe(true);
  });
});
