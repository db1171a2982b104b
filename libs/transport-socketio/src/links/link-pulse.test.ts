import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Server, type Socket } from 'socket.io';
import { io } from 'socket.io-client';
import { expect, it, onTestFinished, vi } from 'vitest';
import { peerTransportLimits } from '../peer-transport-limits.js';
import { watchPulse } from './link-pulse.js';

/** More than one read of a socket returns. */
const LARGE_BYTES = 500_000;

it('tells a whole message from a partial one, because ws emits it before the next listener gets its bytes', async () => {
  const http = createServer();
  const server = new Server(http);
  await once(http.listen(0, '127.0.0.1'), 'listening');
  const client = io(`http://127.0.0.1:${(http.address() as AddressInfo).port}`, { transports: ['websocket'] });
  onTestFinished(async () => {
    client.close();
    await server.close();
  });
  const socket = await new Promise<Socket>((resolve) => server.once('connection', resolve));
  const onTransfer = vi.fn<() => void>();
  const wire = { tcp: socket.request.socket, webSocket: Reflect.get(socket.conn.transport, 'socket') };
  watchPulse(wire, peerTransportLimits({ pingTimeoutMs: 600_000 }), onTransfer);
  client.emit('text', 'x');
  await once(socket, 'text');
  expect(onTransfer).not.toHaveBeenCalled();
  client.emit('text', 'x'.repeat(LARGE_BYTES));
  await once(socket, 'text');
  expect(onTransfer).toHaveBeenCalled();
});
