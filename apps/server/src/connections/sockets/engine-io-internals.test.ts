import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Server, type Socket } from 'socket.io';
import { io } from 'socket.io-client';
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  bufferedBytesOf,
  divertInput,
  onWritten,
  partialMessageOf,
  pauseInput,
  postponePingTimeout,
  webSocketOf,
} from './engine-io-internals.js';
import { SocketMessage } from '../../transport/sdk-wire/socket-message.js';

/** More than the kernel takes at once. */
const LARGE_BYTES = 32 * 1024 * 1024;

async function connected(transport = 'websocket', options = {}) {
  const http = createServer();
  const server = new Server(http, options);
  await once(http.listen(0, '127.0.0.1'), 'listening');
  const client = io(`http://127.0.0.1:${(http.address() as AddressInfo).port}`, { transports: [transport] });
  onTestFinished(async () => {
    client.close();
    await server.close();
  });
  const socket = await new Promise<Socket>((resolve) => server.once('connection', resolve));
  await new Promise<void>((resolve) => client.once('connect', resolve));
  return { client, socket, conn: socket.conn };
}

describe('the undocumented parts of engine.io', () => {
  it('send a ready-made frame, count it until the kernel has it, and then say so', async () => {
    const { client, conn } = await connected();
    const { engine } = client.io;
    // The client's Socket.IO could not decode the message.
    const received = new Promise<unknown>((resolve) => engine.off('data').once('message', resolve));
    const shared = Buffer.alloc(LARGE_BYTES, 'latchkey');
    const { message, options } = SocketMessage.of([Buffer.from('head')], shared);
    conn.write(message, options);
    expect(bufferedBytesOf(conn)).toBeGreaterThan(LARGE_BYTES / 2);
    expect(await new Promise((resolve) => onWritten(conn, () => resolve(bufferedBytesOf(conn))))).toBe(0);
    expect(Buffer.concat([Buffer.from('head'), shared]).equals((await received) as Buffer)).toBe(true);
  });

  it('show a WebSocket that can be paused, and none while the client polls', async () => {
    const webSocket = webSocketOf((await connected()).conn);
    webSocket?.pause();
    expect(webSocket).toHaveProperty('isPaused', true);
    webSocket?.resume();
    expect(webSocketOf((await connected('polling')).conn)).toBeNull();
  });

  it('keep a WebSocket paused until all have resumed it', async () => {
    const webSocket = webSocketOf((await connected()).conn);
    if (webSocket === null) expect.unreachable();
    const [first, second] = [pauseInput(webSocket), pauseInput(webSocket)];
    first();
    expect(webSocket).toHaveProperty('isPaused', true);
    second();
    expect(webSocket).toHaveProperty('isPaused', false);
  });

  it('keep both ends connected while a pong is held up for longer than the ping timeout', async () => {
    const { client, socket } = await connected('websocket', { pingInterval: 50, pingTimeout: 2_000 });
    const resume = pauseInput(webSocketOf(socket.conn) ?? expect.fail('no WebSocket'));
    const progress = setInterval(() => postponePingTimeout(socket.conn), 50);
    await new Promise((resolve) => setTimeout(resolve, 3_000));
    expect([client.connected, socket.connected]).toEqual([true, true]);
    clearInterval(progress);
    await once(socket, 'disconnect');
    resume();
  });

  it('tell how much of a message has arrived', async () => {
    const { client, conn } = await connected();
    const webSocket = webSocketOf(conn);
    if (webSocket === null) expect.unreachable();
    const seen: ReturnType<typeof partialMessageOf>[] = [];
    conn.request.socket.on('data', () => seen.push(partialMessageOf(webSocket)));
    client.emit('hello', 'x'.repeat(500_000));
    await expect.poll(() => seen.at(-1)).toEqual({ receivedBytes: 0, totalBytes: 0 });
    expect(seen.at(-2)?.totalBytes).toBe(500_014);
    expect(seen.at(-2)?.receivedBytes).toBeGreaterThan(400_000);
  });

  it('hold a packet back from Socket.IO until it is passed on', async () => {
    const { client, socket, conn } = await connected();
    const heard: unknown[] = [];
    socket.on('hello', (text) => heard.push(text));
    const held = new Promise<() => void>((resolve) => {
      const passOn = divertInput(conn, (packet) => resolve(() => passOn(packet)));
    });
    client.emit('hello', 'world');
    const release = await held;
    await new Promise(setImmediate);
    expect(heard).toEqual([]);
    release();
    await expect.poll(() => heard).toEqual(['world']);
  });

  it('are missed loudly', async () => {
    const { conn } = await connected();
    expect(() => bufferedBytesOf({ transport: { name: 'websocket' } } as never)).toThrow('transport.socket changed');
    expect(() => divertInput(conn.removeAllListeners('data'), () => undefined)).toThrow('"data" changed');
  });
});
