import { writeFileSync } from 'node:fs';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { TlsCredentials } from '@latchkey/tls';
import type { SocketIoTransportOptions } from '@latchkey/transport-socketio';
import {
  chunk,
  chunksOf,
  numbered,
  numbersOf,
  startNode,
  testSecret,
  type TestNode,
} from '../../../libs/transport-socketio/src/test-support/transport-harness.js';
import { EXPIRED, TestAuthority, type TestCertificate } from '../../support/certificates.js';

type Options = Partial<SocketIoTransportOptions>;

const authority = await TestAuthority.create();
const stranger = await TestAuthority.create();
const [n1, n2, n3] = await Promise.all([authority.node('n1'), authority.node('n2'), authority.node('n3')]);
const client = await authority.client('n2');
const limits = { redialDelayMinMs: 1, redialDelayMaxMs: 5 };

afterAll(() => {
  authority.remove();
  stranger.remove();
});

/** Presents any certificate, bypassing the checks that a node makes of its own files. */
function presenting({ cert, key }: TestCertificate, allowPlaintext = false): Options {
  const pem = { cert, key, ca: [authority.ca] };
  const credentials = Object.defineProperty(new TlsCredentials({ ...n1, peerId: null }), 'pem', { value: pem });
  return { tls: { credentials, allowPlaintext } };
}

/** n2 dials n1. Both have the cluster's secret unless the options say otherwise. */
async function startPair(acceptorOptions: Options, diallerOptions: Options): Promise<[TestNode, TestNode]> {
  const acceptor = await startNode('n1', { n2: '' }, { limits, ...acceptorOptions });
  onTestFinished(() => acceptor.transport.close());
  const dialler = await startNode('n2', { n1: acceptor.url() }, { limits, ...diallerOptions });
  onTestFinished(() => dialler.transport.close());
  return [acceptor, dialler];
}

describe('peer admission with TLS and rotating secrets', async () => {
  const rotated = { secret: 'the new secret of the tests' };
  const rotating = { ...rotated, previousSecret: testSecret };

  it.each<[string, Options, Options]>([
    ['required and required TLS', presenting(n1), presenting(n2)],
    ['required and optional TLS', presenting(n1), presenting(n2, true)],
    ['optional and required TLS', presenting(n1, true), presenting(n2)],
    ['optional TLS and none', presenting(n1, true), {}],
    ['no TLS and optional', {}, presenting(n2, true)],
    ['the old secret and both', {}, rotating],
    ['both secrets and the old', rotating, {}],
    ['the new secret and both', rotated, rotating],
    ['both secrets and the new', rotating, rotated],
  ])('carries messages and snapshots between %s', async (_name, ...options) => {
    const [acceptor, dialler] = await startPair(...options);
    await expect.poll(() => dialler.events).toEqual(['up n1']);
    dialler.transport.send(acceptor.id, numbered(7));
    dialler.transport.flush();
    acceptor.transport.send(dialler.id, chunk(3, 200_000));
    await expect.poll(() => [numbersOf(acceptor), chunksOf(dialler)]).toEqual([[7], [3]]);
  });

  it.each<[string, Options, Options, string]>([
    ['a dialler with a client certificate', presenting(n1), presenting(client), 'is not a peer certificate'],
    ['an acceptor with a client certificate', presenting(client), presenting(n2), 'certificate purpose'],
    ["a dialler with another node's certificate", presenting(n1), presenting(n3), 'belongs to node n3, not n2'],
    ["an acceptor with another node's certificate", presenting(n3), presenting(n2), 'belongs to node n3, not n1'],
    ['a wrong certificate, without falling back to plaintext', presenting(n3, true), presenting(n2, true), 'not n1'],
    ['a wildcard', presenting(n1), presenting(await authority.node('*')), 'belongs to node *, not n2'],
    ['a dialler of another CA', presenting(n1), presenting(await stranger.node('n2')), "rejected this node's"],
    ['an acceptor of another CA', presenting(await stranger.node('n1')), presenting(n2), 'not issued by a CA'],
    ['an expired dialler', presenting(n1), presenting(await authority.node('n2', { validity: EXPIRED })), 'expired'],
    ['an expired acceptor', presenting(await authority.node('n1', { validity: EXPIRED })), presenting(n2), 'expired'],
    ['a dialler without a certificate', presenting(n1), presenting({ ...n2, cert: '', key: '' }), 'requires a client'],
    ['a plaintext dialler', presenting(n1), {}, 'it requires TLS'],
    ['a plaintext acceptor', {}, presenting(n2), 'it does not speak TLS'],
    ['a retired secret', { ...presenting(n1), ...rotated }, presenting(n2), 'has a different secret'],
  ])('refuses %s', async (_name, acceptorOptions, diallerOptions, reason) => {
    const nodes = await startPair(acceptorOptions, diallerOptions);
    await expect.poll(() => nodes.flatMap(({ warnings }) => warnings).join('\n')).toContain(reason);
    expect(nodes.flatMap(({ events }) => events)).toEqual([]);
  });

  it.each<[string, TestCertificate, TestCertificate, string]>([
    ['its own certificate', n3, n2, 'belongs to node n3, not n1'],
    ["the acceptor's certificate", n1, n3, 'belongs to node n3, not n2'],
  ])('refuses the dial of a lesser id if %s names another node', async (_name, own, other, reason) => {
    const acceptor = await startNode('n2', { n1: '' }, { limits, ...presenting(other) });
    onTestFinished(() => acceptor.transport.close());
    const dialler = await startNode('n1', { n2: acceptor.url() }, { limits, ...presenting(own) });
    onTestFinished(() => dialler.transport.close());
    await expect.poll(() => dialler.warnings.join()).toContain(reason);
    expect([...acceptor.events, ...dialler.events]).toEqual([]);
  });

  it('connects once both sides have reloaded their CAs', async () => {
    const files = [authority.write(authority.ca), authority.write(stranger.ca)] as const;
    const reading = (own: TestCertificate, caFile: string, peerId: string): Options => ({
      tls: { credentials: new TlsCredentials({ ...own, caFile, peerId }), allowPlaintext: false },
    });
    const [, dialler] = await startPair(
      reading(n1, files[0], 'n1'),
      reading(await stranger.node('n2'), files[1], 'n2'),
    );
    await expect.poll(() => dialler.warnings.join()).toContain('not issued by a CA');
    for (const file of files) writeFileSync(file, authority.ca + stranger.ca);
    await expect.poll(() => dialler.events).toEqual(['up n1']);
  });
});
