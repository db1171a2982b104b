import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { collectWholeHeap } from '../../../../../test/support/heap.js';
import { finishReadsAfterEnd } from './half-closed-reads.js';

it('lets a finished write be collected while its connection goes on reading', async () => {
  const writes: WeakRef<ServerResponse>[] = [];
  const server = createServer((request, response) => {
    finishReadsAfterEnd(request, response);
    if (request.method === 'PUT') writes.push(new WeakRef(response));
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  onTestFinished(() => {
    socket.destroy();
    server.close();
  });

  for (const method of ['GET', 'PUT', 'GET']) {
    socket.write(`${method} / HTTP/1.1\r\nHost: node\r\n\r\n`);
    await once(socket, 'data');
  }
  await setImmediate();
  collectWholeHeap();
  expect(writes.map((write) => write.deref() === undefined)).toEqual([true]);
});
