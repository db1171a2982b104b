// A transport in plain JavaScript may call every handler that a release has supplied, even an optional one.
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { builtFile } from '../../support/launcher/built-file.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { Program } from '../../support/launcher/program.js';

const entry = (name: string): string => pathToFileURL(builtFile(`server/bundle/package/${name}.js`)).href;

it.each([
  ['a replica', '(await startReplica({ ...options, stateMachine })).stop()'],
  ['a node', '(await host(LatchkeyServerModule.forRoot({ ...options, clientPort }))).close()'],
])('%s gives its transport the handlers of 0.8.0', async (_, startAndStop) => {
  const [peerPort, absentPort, clientPort] = await freePorts(3);
  const script = `
    import { createSocketIoTransport, fromSnapshots, startReplica } from '${entry('replica')}';
    import { LatchkeyServerModule } from '${entry('server')}';
    import { NestFactory } from '@nestjs/core';
    const host = (module) => NestFactory.createApplicationContext(module, { logger: false, abortOnError: false });
    const clientPort = ${clientPort};
    const stateMachine = fromSnapshots({ apply() {}, snapshot: () => Buffer.alloc(0), restore() {} });
    const options = {
      clusterId: 'host', nodeId: 'n1', peerPort: ${peerPort}, storage: 'memory', settings: { logLevel: 'error' },
      peers: { n1: '127.0.0.1:${peerPort}', n2: '127.0.0.1:${absentPort}' }, peerSecret: 'a secret of this test',
      async transport(context) {
        const inner = await createSocketIoTransport(context);
        return {
          async start(handlers) {
            await inner.start(handlers);
            handlers.onTransfer('n2', 'incoming');
            handlers.onSlowInflow(60);
            console.log('called');
          },
          send: (to, message) => inner.send(to, message), flush: () => inner.flush(),
          setPeers: (peers) => inner.setPeers(peers), close: () => inner.close(),
        };
      },
    };
    await ${startAndStop};`;
  const ended = await Program.node(['--input-type=module', '--eval', script]).ended;
  expect(ended).toEqual({ code: 0, stdout: 'called\n', stderr: '' });
});
