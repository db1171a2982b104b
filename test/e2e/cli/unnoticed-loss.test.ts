// @module-tag posix
import { once } from 'node:events';
import { createConnection, createServer, type AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { startMemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { LATCHKEY, startShell } from '../../support/shell.js';

it.each(['lock', 'once'])(
  '%s fails if its command ends before the notice of a forced release arrives',
  async (verb) => {
    const node = await startMemoryNode();
    onTestFinished(() => node.stop());
    let isDelaying = false;
    const proxy = createServer((client) => {
      const upstream = createConnection(Number(new URL(node.url).port), '127.0.0.1');
      const delayed: Buffer[] = [];
      upstream.on('data', (bytes: Buffer) => (isDelaying ? delayed.push(bytes) : client.write(bytes)));
      // The node's messages wait until the client next sends one.
      client.on('data', () => {
        isDelaying &&= delayed.length === 0;
        for (const bytes of delayed.splice(0)) client.write(bytes);
      });
      client.on('error', String).on('close', () => upstream.destroy());
      client.pipe(upstream.on('error', String).on('close', () => client.destroy()));
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void proxy.close());
    const endpoints = [`http://127.0.0.1:${(proxy.address() as AddressInfo).port}`];
    const script = 'trap "exit 0" USR1; echo pid $$; while :; do sleep 0.02; done';
    const shell = startShell(`${LATCHKEY} ${verb} a --ttl 10m -- sh -c '${script}'`, { pty: false, endpoints });
    const pid = Number(await shell.shows(/pid (\d+)/));
    isDelaying = true;
    await fetch(`${node.url}/v1/locks/-?name=${verb === 'once' ? 'once/a' : 'a'}`, { method: 'DELETE' });
    process.kill(pid, 'SIGUSR1');
    expect((await shell.ended).code).toBe(6);
  },
);
