import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { IncomingMessage } from 'node:http';
import { Socket, type AddressInfo } from 'node:net';
import { connect, createServer, type ConnectionOptions, type Server, type TLSSocket } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { EXPIRED, TestAuthority } from '../../../../test/support/certificates.js';
import { forwardedClientOf, forwarderOf, markForwarded } from './forwarded-clients.js';
import { credentialsOf, verifiedSubject } from './request-credentials.js';

it.each([
  [{}, undefined],
  [{ authorization: 'Bearer abc' }, 'abc'],
  [{ authorization: 'bearer   a b' }, 'a b'],
  [{ authorization: 'Bearer ' }, undefined],
  [{ authorization: 'Bearerabc' }, undefined],
  [{ authorization: 'Basic Bearer abc' }, undefined],
  [{ authorization: 'Bearer abc\nmore' }, undefined],
  [{ authorization: 'Bearer of-a-proxy', 'x-latchkey-token': 'own' }, 'own'],
  [{ authorization: 'Bearer abc', 'x-latchkey-token': '' }, 'abc'],
])('the token of %j is %j', (headers, token) => {
  expect(credentialsOf(Object.assign(new IncomingMessage(new Socket()), { headers }))).toEqual({ token });
});

describe('the subject of a connection', () => {
  const FORWARDED = { isEncrypted: true, hasCertificate: true, certificateSubject: 'CN=visitor', hostNames: [] };
  let authority: TestAuthority;
  let server: Server;

  beforeAll(async () => {
    authority = await TestAuthority.create();
    const options = { ...(await authority.node()), requestCert: true, rejectUnauthorized: false };
    server = createServer(options).listen(0, '127.0.0.1');
    await once(server, 'listening');
  });

  afterAll(() => {
    server.close();
    authority.remove();
  });

  async function open(options: ConnectionOptions = {}) {
    const { port } = server.address() as AddressInfo;
    const client = connect({ ...options, host: '127.0.0.1', port, ca: authority.ca });
    const [[socket]] = await Promise.all([once(server, 'secureConnection'), once(client, 'secureConnect')]);
    onTestFinished(() => void [client, socket].map((each: Socket) => each.on('error', () => undefined).destroy()));
    return { socket: socket as TLSSocket };
  }

  it('is that of a verified certificate, until the connection has ended', async () => {
    const { socket } = await open(await authority.client('billing'));
    expect(credentialsOf(new IncomingMessage(socket))).toEqual({ certificateSubject: 'CN=billing' });
    expect(verifiedSubject(socket.destroy())).toBeUndefined();
  });

  it('is absent for a certificate that has expired, or is from another authority', async () => {
    const other = await TestAuthority.create();
    onTestFinished(() => other.remove());
    for (const certificate of [await authority.client('billing', EXPIRED), await other.client('billing')])
      expect(verifiedSubject((await open(certificate)).socket)).toBeUndefined();
  });

  it('is absent without a certificate, also if the connection counts as authorized', async () => {
    const { socket } = await open();
    expect(verifiedSubject(socket)).toBeUndefined();
    // As after a resumed session.
    expect(verifiedSubject(Object.assign(socket, { authorized: true }))).toBeUndefined();
  });

  it.each([
    ['O=Example\nCN=billing', 'CN=billing,O=Example'],
    [undefined, undefined],
  ])('is written in the order of RFC 4514, and parsed once: %j', async (subject, expected) => {
    const { socket } = await open(await authority.client('billing'));
    const parsed = vi.spyOn(X509Certificate.prototype, 'subject', 'get').mockReturnValue(subject as string);
    onTestFinished(() => parsed.mockRestore());
    expect([verifiedSubject(socket), verifiedSubject(socket)]).toEqual([expected, expected]);
    expect(parsed).toHaveBeenCalledOnce();
  });

  it.each(['CN=visitor', undefined])('is %s in a tunnel, and never that of the standby', async (certificateSubject) => {
    const { socket } = await open(await authority.client('standby'));
    expect([forwarderOf(socket), forwardedClientOf(socket)]).toEqual([null, undefined]);
    markForwarded(socket, 'key', { ...FORWARDED, certificateSubject });
    expect([forwarderOf(socket), verifiedSubject(socket)]).toEqual(['key', certificateSubject]);
  });

  it('is absent without TLS', () => {
    const socket = new Socket();
    markForwarded(socket, 'key', FORWARDED);
    expect(verifiedSubject(socket)).toBeUndefined();
  });
});
