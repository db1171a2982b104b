// @module-tag linux
import { once } from 'node:events';
import { connect } from 'node:net';
import { pinLookup } from '@latchkey/network';
import { expect, it, onTestFinished } from 'vitest';
import { Program } from '../../../../test/support/launcher/program.js';
import { fetchWithCredentials } from './fetch-with-credentials.js';

/** Accepts nothing until it has read from stdin. While its backlog is full, the kernel delays a connection by a second. */
const SERVER = `
  const server = http.createServer((request, response) => response.end('reached'));
  server.listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => {
    fs.writeSync(1, server.address().port + '\\n');
    fs.readSync(0, Buffer.alloc(1));
  });`;

it('reaches a host whose first address is slow and whose last one refuses', async () => {
  const server = Program.node(['--eval', SERVER]);
  onTestFinished(async () => void (await server.stop('SIGKILL')));
  const port = Number(await server.nextLine());
  const backlog = [connect(port, '127.0.0.1'), connect(port, '127.0.0.1')];
  onTestFinished(() => backlog.forEach((socket) => socket.destroy()));
  await Promise.all(backlog.map((socket) => once(socket, 'connect')));
  const addresses = ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 }));
  onTestFinished(pinLookup('distant.test', { error: null, addresses }));

  const response = fetchWithCredentials(`http://distant.test:${port}`, {}, { signal: AbortSignal.timeout(60_000) });
  setTimeout(() => server.child.stdin?.write('x'), 900);
  expect(await (await response).text()).toBe('reached');
});
