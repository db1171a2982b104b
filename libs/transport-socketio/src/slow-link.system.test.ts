import { TlsCredentials } from '@latchkey/tls';
import { expect, it, onTestFinished } from 'vitest';
import { TestAuthority } from '../../../test/support/certificates.js';
import { slowLinkTo, type SlowLink } from '../../../test/support/slow-link.js';
import type { PeerTransportLimits } from './peer-transport-limits.js';
import { chunk, chunksOf, numbered, numbersOf, startNode } from './test-support/transport-harness.js';

/** Only n2 knows an address of the other. */
async function startPair(slowness: Partial<SlowLink>, limits: Partial<PeerTransportLimits>, authority?: TestAuthority) {
  const optionsOf = async (peerId: string) => {
    if (authority === undefined) return { limits };
    const credentials = new TlsCredentials({ ...(await authority.node(peerId)), peerId });
    return { limits, tls: { credentials, allowPlaintext: false } };
  };
  const acceptor = await startNode('n1', { n2: 'none' }, await optionsOf('n1'));
  const link = await slowLinkTo(acceptor.transport.address().port, slowness);
  const dialler = await startNode('n2', { n1: link.url }, await optionsOf('n2'));
  onTestFinished(async () => void (await Promise.all([acceptor.transport.close(), dialler.transport.close()])));
  await expect.poll(() => dialler.events).toContain('up n1');
  return { acceptor, dialler, link };
}

it('opens both connections although every attempt outlasts the handshake timeout', async () => {
  const { acceptor, dialler } = await startPair({ connectMs: 800 }, { handshakeTimeoutMs: 200 });
  const repeat = (): number[] => {
    acceptor.transport.send(dialler.id, chunk(1));
    return chunksOf(dialler);
  };
  await expect.poll(repeat).toContain(1);
});

it.each(['acceptor', 'dialler'] as const)('carries messages of the %s that outlast the ping timeout', async (side) => {
  const pair = await startPair({ bytesPerMs: 128 }, { pingIntervalMs: 100, pingTimeoutMs: 800 });
  const [sender, receiver] = [pair[side], pair[side === 'dialler' ? 'acceptor' : 'dialler']];
  sender.transport.send(receiver.id, numbered(1, 256 * 1024));
  sender.transport.send(receiver.id, chunk(2, 256 * 1024));
  await expect.poll(() => [numbersOf(receiver), chunksOf(receiver)]).toEqual([[1], [2]]);
  expect([sender.events.length, sender.transfers]).toEqual([1, new Set(['outgoing', 'bulk'])]);
  expect([receiver.events.length, receiver.transfers]).toEqual([1, new Set(['incoming', 'bulk'])]);
});

it('keeps a link with TLS on which 16 KiB take longer than the ping timeout', async () => {
  const authority = await TestAuthority.create();
  onTestFinished(() => authority.remove());
  const { acceptor, dialler, link } = await startPair({}, { pingIntervalMs: 100, pingTimeoutMs: 1_400 }, authority);
  link.bytesPerMs = 8;
  acceptor.transport.send(dialler.id, numbered(1, 20 * 1024));
  dialler.transport.send(acceptor.id, numbered(2, 20 * 1024));
  await expect.poll(() => [numbersOf(dialler), numbersOf(acceptor)]).toEqual([[1], [2]]);
  expect([acceptor.events, dialler.events]).toEqual([['up n2'], ['up n1']]);
});
