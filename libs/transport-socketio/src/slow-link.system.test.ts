import { Manager } from 'socket.io-client';
import { expect, it, onTestFinished } from 'vitest';
import { slowLinkTo, type SlowLink } from '../../../test/support/slow-link.js';
import { peerPath } from './handshake/peer-handshake.js';
import type { PeerTransportLimits } from './peer-transport-limits.js';
import { chunk, chunksOf, numbered, numbersOf, startNode } from './test-support/transport-harness.js';

/** Only n2 knows an address of the other. */
async function startPair(slowness: Partial<SlowLink>, limits: Partial<PeerTransportLimits>) {
  const acceptor = await startNode('n1', { n2: 'none' }, { limits });
  const link = await slowLinkTo(acceptor.transport.address().port, slowness);
  const dialler = await startNode('n2', { n1: link.url }, { limits });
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

it('announces the short ping timeout to a dialler of 0.7, which has no other check of its link', async () => {
  const { transport } = await startNode('n1', { n2: 'none' }, { limits: { pingTimeoutMs: 2_000 } });
  onTestFinished(() => transport.close());
  const { engine } = new Manager(`http://127.0.0.1:${transport.address().port}`, {
    path: peerPath,
    transports: ['websocket'],
    reconnection: false,
  });
  expect(await new Promise((resolve) => engine.once('handshake', resolve))).toMatchObject({ pingTimeout: 2_000 });
});
