import { once } from 'node:events';
import { Agent, createServer, get, type IncomingMessage, type RequestListener } from 'node:http';
import { connect } from 'node:net';
import { describe, it, type TestContext } from 'vitest';
import { MAX_PIPELINED_REQUESTS } from '../../../../apps/server/src/standby/front/limits.js';
import { Fronts, type TestFront } from './fronts.js';
import { exchange } from './raw-http.js';

/** More than the kernel's buffers take. */
const LARGE_BYTES = 100 * 1024 * 1024;

/** A standby before a bare server, which has no limits of its own and echoes after an upgrade. */
async function standbyOf(test: TestContext, listener: RequestListener): Promise<TestFront> {
  const fronts = new Fronts(test);
  const [active, standby] = [await fronts.open(), await fronts.open()];
  const server = createServer(listener).on('upgrade', (_request, socket) => {
    socket.write('HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n');
    socket.pipe(socket);
  });
  test.onTestFinished(() => void server.close());
  active.front.serve(server);
  await standby.follow(active.front.contact);
  return standby;
}

describe.concurrent('a connection to a standby', () => {
  it('keeps one tunnel, which collects no listeners, and can be upgraded later', async (test) => {
    const { url } = await standbyOf(test, ({ socket }, response) => response.end(String(socket.remotePort)));
    const warnings: Error[] = [];
    const onWarning = (warning: Error): void => void warnings.push(warning);
    process.on('warning', onWarning);
    test.onTestFinished(() => void process.off('warning', onWarning));
    const agent = new Agent({ keepAlive: true });
    const ports = new Set<string>();
    for (let count = 0; count < 50; count += 1) ports.add((await exchange(url, { agent })).body);
    const request = get(url, { agent, headers: { connection: 'upgrade', upgrade: 'websocket' } });
    const [, socket] = await once(request, 'upgrade');
    test.expect(String(await once(socket.end('echo'), 'data'))).toBe('echo');
    test.expect([ports.size, request.reusedSocket, warnings]).toEqual([1, true, []]);
  });

  it.for(['/healthz', '/readyz', '/metrics', '/v1/status'])(
    'ends with %s if a former node has served it, so that the node can be freed',
    async (path, test) => {
      const { active, standby } = await new Fronts(test).pair();
      const agent = new Agent({ keepAlive: true, maxSockets: 1 });
      const connection = async (): Promise<unknown> =>
        (await exchange(standby.url + path, { agent })).headers['connection'];
      test.expect(await connection()).toBe('keep-alive');
      await standby.serve();
      test.expect(await connection()).toBe('keep-alive');
      await standby.follow(active.front.contact);
      test.expect([await connection(), await connection()]).toEqual(['close', 'keep-alive']);
    },
  );

  it('gets no metrics if the check of its credentials breaks off', async (test) => {
    const { url } = await standbyOf(test, ({ socket }) => socket.destroy());
    test.expect(await exchange(`${url}/metrics`)).toMatchObject({ status: 503 });
  });

  it('is closed when it pipelines too many requests', async (test) => {
    const { port } = await standbyOf(test, () => undefined);
    const socket = connect(port, '127.0.0.1').on('error', () => undefined);
    socket.resume().write('GET / HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(MAX_PIPELINED_REQUESTS + 1));
    await test.expect.poll(() => socket.closed).toBe(true);
  });

  it('is closed when it reads nothing', async (test) => {
    let closed: Promise<unknown> | undefined;
    const { url } = await standbyOf(test, (_request, response) => {
      closed = once(response.end(Buffer.alloc(LARGE_BYTES)), 'close');
    });
    const response = await new Promise<IncomingMessage>((resolve) => get(url, { agent: false }, resolve));
    await closed;
    await test.expect(once(response.resume(), 'end')).rejects.toThrow('aborted');
  });
});
