import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { eventually } from '../../../../test/support/eventually.js';
import { slowLinkTo } from '../../../../test/support/slow-link.js';
import { SHORT_TIMEOUT_MS } from '../../../../test/support/stalls.js';
import { connect } from '../connect.js';
import { CONNECT_TIMEOUT_MS } from '../connection/node-connection.js';
import { UnavailableError } from '../errors/latchkey-error.js';
import type { Latchkey } from '../latchkey.js';
import type { Connection } from '../ports/connector.js';
import { FakeCluster } from '../test-support/fake-cluster.js';
import { SocketGateway } from '../test-support/socket-gateway.js';
import { nodeClock } from './node-clock.js';
import { createSocketConnector } from './socket-connector.js';

const MANY = 200;
/** Less than the 30 s after which a websocket gives up on the other side by itself. */
const BEFORE_WEBSOCKET_MS = 25_000;
const NO_SUCH_NODE = 'http://127.0.0.1:1';

const opened: { clients: Latchkey[]; gateways: SocketGateway[] } = { clients: [], gateways: [] };

afterEach(async () => {
  await Promise.all(opened.clients.splice(0).map((client) => client.close()));
  await Promise.all(opened.gateways.splice(0).map((gateway) => gateway.kill()));
});

/** Nothing else runs meanwhile in this process. */
function holdUpEventLoop(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

const openSockets = (): number => process.getActiveResourcesInfo().filter((kind) => kind === 'TCPSocketWrap').length;

async function twoGateways(options: { readonly requestTimeoutMs?: number } = {}) {
  const cluster = new FakeCluster(nodeClock, []);
  const gateways = [new SocketGateway(cluster), new SocketGateway(cluster)];
  opened.gateways.push(...gateways);
  const endpoints = await Promise.all(gateways.map((gateway) => gateway.listen()));
  const client = await connect({ endpoints, ...options });
  opened.clients.push(client);
  const { endpoint } = await client.status();
  const used = gateways[endpoints.indexOf(endpoint ?? '')];
  const other = gateways.find((gateway) => gateway !== used);
  if (used === undefined || other === undefined) throw new Error('connected to neither node');
  return { cluster, client, used, other, endpoints };
}

describe('the client over real sockets', () => {
  it('sends the calls of one tick in one frame, and bytes arrive as bytes', async () => {
    const { client, used } = await twoGateways();
    const value = new Uint8Array([0, 255, 128]);
    await Promise.all(Array.from({ length: MANY }, (_, index) => client.kv.put(`k${index}`, value)));
    expect(used.writes('put').map((requests) => requests.length)).toEqual([MANY]);
    expect(new Uint8Array((await client.kv.get('k7'))?.value ?? [])).toEqual(value);
  });

  it('goes to another node at once when its own dies, and repeats what was unanswered with the same ids, once', async () => {
    const { cluster, client, used, other } = await twoGateways();
    used.losesAnswers = true;
    const puts = Promise.all(Array.from({ length: MANY }, (_, index) => client.kv.put(`k${index}`, 'v')));
    while (used.writes('put').length === 0) await new Promise((resolve) => setImmediate(resolve));
    await used.kill();
    await puts;
    const ids = (gateway: SocketGateway): number[] =>
      gateway.writes('put').flatMap((requests) => requests.map(([id]) => id));
    expect(ids(other)).toEqual(ids(used));
    expect(cluster.executed).toHaveLength(MANY);
  });

  it('receives a response that holds the pings up for longer than both ends wait for them', async () => {
    const pings = { pingInterval: 200, pingTimeout: SHORT_TIMEOUT_MS };
    const gateway = new SocketGateway(new FakeCluster(nodeClock, []), pings);
    opened.gateways.push(gateway);
    const link = await slowLinkTo(Number(new URL(await gateway.listen()).port), {});
    const client = await connect({ endpoints: [link.url], requestTimeoutMs: 6 * SHORT_TIMEOUT_MS });
    opened.clients.push(client);
    const disconnected = vi.fn();
    client.on('disconnected', disconnected);
    const value = new Uint8Array(400_000);
    await client.kv.put('large', value);
    link.bytesPerMs = value.length / (1.5 * SHORT_TIMEOUT_MS);
    expect((await client.kv.get('large'))?.value.length).toBe(value.length);
    expect(disconnected).not.toHaveBeenCalled();
  });

  it('hears an answer that came in time, however long the event loop was held up', async () => {
    const { client, used } = await twoGateways({ requestTimeoutMs: SHORT_TIMEOUT_MS });
    const put = client.kv.put('k', 'v');
    while (used.writes('put').length === 0) await new Promise((resolve) => setImmediate(resolve));
    holdUpEventLoop(SHORT_TIMEOUT_MS);
    await expect(put).resolves.toMatchObject({ revision: expect.any(Number) as number });
  });

  it('connects while the application keeps the event loop busy', async () => {
    const { endpoints } = await twoGateways();
    let isBusy = true;
    const work = (): void => {
      holdUpEventLoop(CONNECT_TIMEOUT_MS / 2);
      if (isBusy) setImmediate(work);
    };
    const connecting = connect({ endpoints, requestTimeoutMs: 60_000 });
    work();
    opened.clients.push(await connecting.finally(() => (isBusy = false)));
  });

  it('counts the bytes that come, so that a large answer is no silence', async () => {
    const { endpoints } = await twoGateways();
    const connector = createSocketConnector();
    const connection = await new Promise<Connection>((resolve) => {
      const ignore = (): void => undefined;
      const listener = { announced: ignore, responses: ignore, watch: ignore, closed: ignore };
      const opening: Connection = connector.open(endpoints[0] ?? '', { ...listener, opened: () => resolve(opening) });
    });
    const { receivedBytes = 0 } = connection;
    expect(receivedBytes).toBeGreaterThan(0);
    connection.send([0, null, [[1, { op: 'status' }]]]);
    await eventually(() => expect(connection.receivedBytes).toBeGreaterThan(receivedBytes));
    connection.close();
  });

  it('keeps the process alive for a moment only when its node hangs', async () => {
    const { client, used } = await twoGateways();
    const hanging = used.hang();
    await client.close();
    // What remains are the node's ends.
    await vi.waitFor(() => expect(openSockets()).toBe(hanging.length), { timeout: BEFORE_WEBSOCKET_MS });
    for (const socket of hanging) socket.resume();
  });

  it('closes a connection that a frozen process has accepted, but never opened', async () => {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const listener = { opened: vi.fn(), announced: vi.fn(), responses: vi.fn(), watch: vi.fn(), closed: vi.fn() };
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const connection = createSocketConnector().open(url, listener);
    const [accepted] = (await once(server, 'connection')) as [Socket];
    await once(accepted, 'data');
    connection.close();
    await eventually(() => expect(accepted.destroyed).toBe(true)).finally(() => server.close());
  });

  it('says why when no node can be reached', async () => {
    const connecting = connect({ endpoints: [NO_SUCH_NODE], requestTimeoutMs: SHORT_TIMEOUT_MS });
    await expect(connecting).rejects.toThrow(UnavailableError);
    await expect(connecting).rejects.toHaveProperty('details.endpoints', expect.stringContaining('ECONNREFUSED'));
  });

  it('refuses an endpoint that is not a URL before doing anything', async () => {
    await expect(connect({ endpoints: ['localhost:port'] })).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      field: 'endpoints',
    });
  });
});
