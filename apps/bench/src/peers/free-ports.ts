import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';

/** Below those that Linux gives to connections, of which a benchmark leaves thousands behind. */
const RANGE_PORTS = { min: 20_000, max: 32_000 };
const MAX_RANGE_ATTEMPTS = 20;

/** Ports of 127.0.0.1 that were free a moment ago, all different. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => {
    // Always an AddressInfo for a TCP server that listens.
    const { port } = server.address() as AddressInfo;
    return port;
  });
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports;
}

/** The first of `count` ports of 127.0.0.1 in a row that were free a moment ago, as `latchkey up` needs them. */
export async function freePortRange(count: number): Promise<number> {
  for (let attempt = 0; attempt < MAX_RANGE_ATTEMPTS; attempt += 1) {
    const first = randomInt(RANGE_PORTS.min, RANGE_PORTS.max);
    const servers = Array.from({ length: count }, (_, at) => createServer().listen(first + at, '127.0.0.1'));
    const listened = await Promise.allSettled(servers.map((server) => once(server, 'listening')));
    await Promise.all(servers.map((server) => once(server.close(), 'close')));
    if (listened.every(({ status }) => status === 'fulfilled')) return first;
  }
  throw new Error(`found no ${count} free ports in a row`);
}
