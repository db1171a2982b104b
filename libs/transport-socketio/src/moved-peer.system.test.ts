import { nodeId } from '@latchkey/raft';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Server } from 'socket.io';
import { describe, expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../../test/support/eventually.js';
import { peerPath } from './handshake/peer-handshake.js';
import type { PeerTransportLimits } from './peer-transport-limits.js';
import * as parser from './socket/peer-packet-parser.js';
import type { TestNode } from './test-support/transport-harness.js';
import { chunk, chunksOf, LinkProxy, numbered, numbersOf, startNode } from './test-support/transport-harness.js';

const UNUSED_URL = 'http://127.0.0.1:1';
const NEVER_MS = 600_000;
const SHORT_MS = 200;
const CROSSINGS = 20;
/** No timeout comes to the rescue: a dial that hangs and a half-open connection stay for the whole test. */
const NO_TIMEOUTS = { handshakeTimeoutMs: NEVER_MS, pingIntervalMs: NEVER_MS, redialDelayRefusedMs: NEVER_MS };

type Node = TestNode & { resolveTo(url: string): void };

/** Starts a node with one peer. `resolveTo` changes where its next dial goes, as a DNS cache does when it expires. */
async function start(
  name: string,
  peer: string,
  url: string,
  limits: Partial<PeerTransportLimits> = NO_TIMEOUTS,
): Promise<Node> {
  const peers = new Map([[nodeId(peer), url]]);
  const node = await startNode(name, {}, { peers, limits });
  onTestFinished(() => node.transport.close());
  return { ...node, resolveTo: (next) => void peers.set(nodeId(peer), next) };
}

async function proxyTo(target: TestNode): Promise<LinkProxy> {
  const proxy = await LinkProxy.to(target);
  onTestFinished(() => proxy.close());
  return proxy;
}

/** An address that is not the peer's any more. `isDialled` turns true once a dial has got as far as it will. */
type StaleAddress = { readonly url: string; isDialled(): boolean };

async function blackHole(): Promise<StaleAddress> {
  let isDialled = false;
  const http = createServer().on('upgrade', (_request, socket) => {
    isDialled = true;
    socket.on('error', () => {});
    onTestFinished(() => void socket.destroy());
  });
  return { url: await listen(http), isDialled: () => isDialled };
}

async function frozenAfterHello(): Promise<StaleAddress> {
  let isDialled = false;
  const http = createServer();
  const server = new Server(http, { path: peerPath, parser, transports: ['websocket'] }).use(() => (isDialled = true));
  onTestFinished(() => server.close());
  return { url: await listen(http), isDialled: () => isDialled };
}

async function anotherNode(): Promise<StaleAddress> {
  const other = await startNode('n3', {});
  onTestFinished(() => other.transport.close());
  return { url: other.url(), isDialled: () => other.warnings.join().includes('this is "n3"') };
}

async function listen(http: ReturnType<typeof createServer>): Promise<string> {
  await new Promise<void>((resolve) => http.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void http.close());
  return `http://127.0.0.1:${(http.address() as AddressInfo).port}`; // a server that listens on a port
}

/** Both channels carry a message in both directions. */
async function expectLinked(one: TestNode, two: TestNode): Promise<void> {
  await eventually(() => expect([one.events.at(-1), two.events.at(-1)]).toEqual([`up ${two.id}`, `up ${one.id}`]));
  for (const message of [numbered(1), chunk(2)]) {
    one.transport.send(two.id, message);
    two.transport.send(one.id, message);
  }
  await eventually(() => {
    for (const node of [one, two]) expect([numbersOf(node), chunksOf(node)]).toEqual([[1], [2]]);
  });
}

describe.each([
  ['n1', 'n2'],
  ['n2', 'n1'],
])('%s, which has moved, and %s', (mover, stayer) => {
  it.each([
    ['a black hole', blackHole],
    ['a process that freezes during the handshake', frozenAfterHello],
    ['another node', anotherNode],
  ])('connect although the old address leads to %s', async (_what, createStale) => {
    const stale = await createStale();
    const stayed = await start(stayer, mover, stale.url);
    await eventually(() => expect(stale.isDialled()).toBe(true));
    const moved = await start(mover, stayer, stayed.url());
    await expectLinked(moved, stayed);
    expect([moved.events, stayed.events]).toEqual([[`up ${stayer}`], [`up ${mover}`]]);
    expect(moved.warnings).toEqual([]);
  });

  it.each(['dialled', 'accepted'])('replace the half-open connection that the previous process %s', async (how) => {
    const previous = await start(mover, stayer, UNUSED_URL);
    const stayed = await start(stayer, mover, UNUSED_URL);
    const [dialler, acceptor] = how === 'dialled' ? [previous, stayed] : [stayed, previous];
    const proxy = await proxyTo(acceptor);
    dialler.resolveTo(proxy.url());
    await eventually(() => expect([previous.events, stayed.events]).toEqual([[`up ${stayer}`], [`up ${mover}`]]));
    // From here on, the previous process is as silent as a machine without power.
    proxy.newConnections = 'hold';
    proxy.stopReading('dialler');
    proxy.stopReading('acceptor');

    const moved = await start(mover, stayer, stayed.url());
    await eventually(() => expect(stayed.events).toEqual([`up ${mover}`, `down ${mover}`, `up ${mover}`]));
    await expectLinked(moved, stayed);
  });

  it('stay in touch with a previous process that still runs, so that the identity check can report it', async () => {
    const stayed = await start(stayer, mover, UNUSED_URL);
    const previous = await start(mover, stayer, stayed.url());
    await eventually(() => expect(previous.events).toEqual([`up ${stayer}`]));
    const moved = await start(mover, stayer, stayed.url());
    await eventually(() => {
      expect(moved.events).toContain(`up ${stayer}`);
      expect(previous.events.slice(1, 3)).toEqual([`down ${stayer}`, `up ${stayer}`]);
    });
  });

  it('meet when both dial a black hole and only one learns the new address', async () => {
    const holes = [await blackHole(), await blackHole()] as const;
    const stayed = await start(stayer, mover, holes[0].url);
    const moved = await start(mover, stayer, holes[1].url, { handshakeTimeoutMs: SHORT_MS });
    await eventually(() => expect(holes.map((hole) => hole.isDialled())).toEqual([true, true]));
    moved.resolveTo(stayed.url());
    await eventually(() => expect(moved.transport.connectedPeers()).toEqual([stayer]));
  });

  it('connect in the other direction when their link breaks later', async () => {
    const stayed = await start(stayer, mover, UNUSED_URL);
    const proxy = await proxyTo(stayed);
    const moved = await start(mover, stayer, proxy.url());
    await eventually(() => expect(moved.events).toEqual([`up ${stayer}`]));
    stayed.resolveTo(moved.url());
    proxy.newConnections = 'hold';
    proxy.breakAll();
    await eventually(() => expect([moved.events.length, stayed.events.length]).toEqual([3, 3]));
    await expectLinked(moved, stayed);
  });
});

describe('two nodes that dial each other at the same moment', () => {
  it('keep one connection, and report one up for each loss', async () => {
    // Timers of one millisecond fire together, so that the dials cross.
    const limits = { ...NO_TIMEOUTS, redialDelayMinMs: 1, redialDelayMaxMs: 1, warningIntervalMs: 1 };
    const first = await start('n1', 'n2', UNUSED_URL, limits);
    const second = await start('n2', 'n1', UNUSED_URL, limits);
    const proxies = [await proxyTo(first), await proxyTo(second)] as const;
    second.resolveTo(proxies[0].url());
    first.resolveTo(proxies[1].url());
    for (let losses = 0; losses <= CROSSINGS; losses += 1) {
      if (losses > 0) for (const proxy of proxies) proxy.breakAll();
      await eventually(() => {
        expect([first.events.length, second.events.length]).toEqual([2 * losses + 1, 2 * losses + 1]);
        expect(proxies[0].connectionCount + proxies[1].connectionCount).toBe(1);
      });
    }
    await expectLinked(first, second);
    expect([...first.warnings, ...second.warnings].join()).not.toContain('refused');
  });
});
