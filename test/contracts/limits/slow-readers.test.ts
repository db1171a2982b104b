import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { createServer as createTlsServer } from 'node:https';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { UnreadAnswers } from '../../../apps/server/src/connections/limits/unread-answers.js';
import { TestAuthority } from '../../support/certificates.js';
import { MIB } from './limit-case.js';

const SILENCE_MS = 400;
const BODY = Buffer.alloc(40 * MIB);
/** Read in each twentieth of the silence: in all of it more than the kernel buffers, and far less than the body. */
const BURST_BYTES = MIB / 2;

const authority = await TestAuthority.create();
const { cert, key, ca } = await authority.node();
afterAll(() => authority.remove());

describe.each([false, true])('a large response (TLS: %s)', (isSecure) => {
  async function requested(): Promise<{ readonly client: Socket; readonly closed: Promise<unknown> }> {
    const unread = new UnreadAnswers({ maxSilenceMs: SILENCE_MS });
    const respond: RequestListener = (_request, response) => unread.follow(response, () => response.end(BODY));
    const server = isSecure ? createTlsServer({ cert, key }, respond) : createServer(respond);
    onTestFinished(() => void server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
    const client = (isSecure ? connectTls({ ...address, ca }) : connect(address)).on('error', () => undefined).pause();
    client.write('GET / HTTP/1.1\r\nHost: node\r\nConnection: close\r\n\r\n');
    const [, response] = await once(server, 'request');
    return { client, closed: once(response, 'close') };
  }

  async function readSlowly(client: Socket): Promise<number> {
    let [byteCount, allowed] = [0, 0];
    client.on('data', ({ length }) => (byteCount += length) > allowed && client.pause());
    const timer = setInterval(() => {
      allowed = byteCount + BURST_BYTES;
      client.resume();
    }, SILENCE_MS / 20);
    await new Promise((resolve) => client.once('close', resolve));
    clearInterval(timer);
    return byteCount;
  }

  it('reaches a client that reads it slowly', async () => {
    expect(await readSlowly((await requested()).client)).toBeGreaterThan(BODY.length);
  });

  it('is cut off when its client pauses', async () => {
    const { client, closed } = await requested();
    await closed;
    expect(await readSlowly(client)).toBeLessThan(BODY.length);
  });
});
