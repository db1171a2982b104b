import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { Server } from 'socket.io';
import { io } from 'socket.io-client';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { eventLoopScheduler } from '@latchkey/scheduler';
import { paceSessions, paceUpgrades } from './paced-connections.js';

async function start() {
  const http = createServer();
  const server = new Server(http, { transports: ['websocket'] });
  paceSessions(server);
  paceUpgrades(http);
  await once(http.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close());
  const held: (() => void)[] = [];
  const admit = vi.spyOn(eventLoopScheduler, 'admit').mockImplementation((_costMs, action) => void held.push(action));
  onTestFinished(() => admit.mockRestore());
  const nextHeld = () => vi.waitUntil(() => held.shift(), { timeout: 60_000, interval: 5 });
  return { http, server, nextHeld, port: (http.address() as AddressInfo).port };
}

describe('a connection to a busy node', () => {
  it('waits for its turn to upgrade, to shake hands and to close', async () => {
    const { server, nextHeld, port } = await start();
    const client = io(`http://127.0.0.1:${port}`, { transports: ['websocket'], reconnection: false, forceNew: true });
    onTestFinished(() => void client.close());
    const counts = () => [server.engine.clientsCount, server.sockets.sockets.size];

    const upgrade = await nextHeld();
    expect(counts()).toEqual([0, 0]);
    upgrade();
    const handshake = await nextHeld();
    expect(counts()).toEqual([1, 0]);
    handshake();
    await vi.waitUntil(() => client.connected, 60_000);

    // The client has no public way to drop its socket without a closing handshake.
    (client.io.engine.transport as unknown as { ws: { terminate(): void } }).ws.terminate();
    const end = await nextHeld();
    expect(counts()).toEqual([1, 1]);
    end();
    (await nextHeld())();
    await vi.waitFor(() => expect(counts()).toEqual([0, 0]), 60_000);
  });

  it('leaves nothing behind if it is reset while it waits', async () => {
    const { http, server, nextHeld, port } = await start();
    const socket = connect(port, '127.0.0.1');
    const [accepted] = await once(http, 'connection');
    socket.write(
      'GET /socket.io/?EIO=4&transport=websocket HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n' +
        `Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${Buffer.alloc(16).toString('base64')}\r\n\r\n`,
    );
    const upgrade = await nextHeld();
    socket.resetAndDestroy();
    await new Promise((resolve) => accepted.once('close', resolve));
    upgrade();
    await setImmediate();
    expect(server.engine.clientsCount).toBe(0);
  });
});
