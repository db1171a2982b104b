import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { scratchDirectory } from '../../../../../test/support/scratch.js';
import { connect } from '../../connect.js';
import { nodeClock } from '../../node/node-clock.js';
import { FakeCluster } from '../../test-support/fake-cluster.js';
import { SocketGateway } from '../../test-support/socket-gateway.js';
import { latchkeyConfigLoader } from './config-loader.js';

/** Accepts connections and never responds, as a frozen node does. */
async function silentEndpoint(): Promise<string> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket.on('error', () => undefined)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return `http://127.0.0.1:${Object(server.address()).port}`;
}

it('loads the present settings past a silent endpoint, and the file with a warning when no node is left', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const gateway = new SocketGateway(new FakeCluster(nodeClock, []));
  onTestFinished(() => gateway.kill());
  const node = await gateway.listen();
  const endpoints = [await silentEndpoint(), node];
  const options = { namespace: 'payments', lastKnownGoodFile: join(scratchDirectory(), 'payments.json') };
  const operator = await connect({ endpoints: [node] });
  await operator.config('payments').set('max', 1);
  expect(await latchkeyConfigLoader({ endpoints: [node] }, options)()).toEqual({ max: 1 });
  await operator.config('payments').set('max', 2);
  await operator.close();

  // Makes the client begin at the first endpoint.
  vi.spyOn(Math, 'random').mockReturnValue(0);
  const load = latchkeyConfigLoader({ endpoints }, options);
  expect(await load()).toEqual({ max: 2 });
  expect(warn).not.toHaveBeenCalledWith(expect.stringContaining('old values'), expect.anything());

  await gateway.kill();
  expect(await load()).toEqual({ max: 2 });
  expect(warn).toHaveBeenCalledWith(
    expect.stringContaining('starts with old values'),
    expect.objectContaining({ code: 'LATCHKEY_STALE_CONFIG' }),
  );
});
