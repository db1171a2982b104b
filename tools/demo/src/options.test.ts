import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { assertChosenPortsFree, readOptions } from './options.js';

it.each([
  ['--client-port 0', '--client-port must be a whole number from 1 to'],
  ['--peer-port 65535', '--peer-port must be a whole number from 1 to'],
  ['--client-port 8000 --peer-port 8002', 'at least 3 apart'],
  ['--storage memory', '--storage must be postgres or embedded'],
  ['--port 8000', "Unknown option '--port'"],
])('refuses %s', (line, message) => {
  expect(() => readOptions(line.split(' '))).toThrow(message);
});

it.each(['--client-port', '--peer-port'])('names the port in use, and %s', async (option) => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await expect(assertChosenPortsFree(readOptions([option, String(port)]))).rejects.toThrow(
    new RegExp(`port ${port} .* is already in use; choose another with ${option}`),
  );
});
