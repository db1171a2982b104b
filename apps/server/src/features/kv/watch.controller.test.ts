import { once } from 'node:events';
import { createServer, type Server, type ServerResponse } from 'node:http';
import { connect, type AddressInfo, type Socket } from 'node:net';
import type { FastifyReply } from 'fastify';
import { afterEach, describe, expect, it } from 'vitest';
import { ANONYMOUS, MAX_BEHIND_MS, valueAtHand, WatchHub, WatchOpener, type ClusterNode } from '@latchkey/node-service';
import { logIndex, nodeId, type LogIndex, type NodeId } from '@latchkey/raft';
import { key, type Command } from '@latchkey/state-machine';
import { LocalLog } from '../../../../../libs/node-service/src/leases/lessor/test-support/local-log.js';
import { eventually } from '../../../../../test/support/eventually.js';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { OpenStreams } from '../../api/streams/open-streams.js';
import { WatchStreams } from '../../api/streams/watch-streams.js';
import { ConfigWatchController } from '../config/config-watch.controller.js';
import { WatchController } from './watch.controller.js';
import type { ApiRequests } from '../../api/requests/api-requests.js';

/** More than the sockets' buffers take from a client that does not read, and in pieces that a value may have. */
const UNREAD_VALUES = 64;
const VALUE_BYTES = 512 * 1024;
/** Longer than any sign of life or farewell takes. */
const LONG_AFTER_MS = 60_000;
const SIGN_OF_LIFE_MS = 15_000;
const ELECTION_MS = 1_000;

const putCommand = (name: string): Command => ({
  type: 'put',
  key: key(name),
  value: Buffer.alloc(VALUE_BYTES, 'x'),
  leaseId: null,
  expectedModRevision: null,
  wantPrevious: false,
  keepValue: false,
  keepLease: false,
});

let server: Server | null = null;
afterEach(() => {
  server?.closeAllConnections();
  server?.close();
});

/** The routes below a real HTTP server, over a state of their own. */
function world() {
  const clock = new VirtualClock();
  const log = new LocalLog();
  const hub = new WatchHub({ clock, reader: log.machine, past: { with: (_records, use) => use(valueAtHand) } });
  log.onApply((result) => hub.applied(result));
  let barrier = Promise.resolve(logIndex(0));
  const opener = new WatchOpener(hub, () => ({ readBarrier: () => barrier }), log.machine, {
    access: {
      admit: () => null,
      requestDenial: () => null,
    },
  });
  /** From now on the leader answers when the returned function is called. */
  const holdLeader = () => {
    let answer = (_index: LogIndex): void => undefined;
    barrier = new Promise((resolve) => {
      answer = resolve;
    });
    return () => answer(logIndex(0));
  };
  // Of the node the controller wants what has been applied.
  const node = { state: { reader: log.machine } } as unknown as ClusterNode;
  let leaderId: NodeId | null = nodeId('n1');
  let tellLeader = (_leaderId: NodeId | null): void => undefined;
  const leadership = {
    get servingLeaderId() {
      return leaderId;
    },
    onServingLeaderChanged: (listener: typeof tellLeader) => void (tellLeader = listener),
  };
  /** Whom the node follows from now on. */
  const follow = (id: NodeId | null): void => {
    leaderId = id;
    tellLeader(id);
  };
  const streams = new WatchStreams(opener, hub, clock, new OpenStreams({ clock, node: leadership, maxStreams: 1 }));
  const controller = new WatchController(streams, node);
  const config = new ConfigWatchController(streams, node, clock);
  const put = (name: string) => log.apply([putCommand(name)]);

  /** A client that has sent its request, and the response that the node has for it. */
  const ask = async (route: (reply: FastifyReply) => Promise<void>) => {
    const asked = createServer();
    server = asked;
    await new Promise<void>((resolve) => asked.listen(0, '127.0.0.1', resolve));
    const client: Socket = connect((asked.address() as AddressInfo).port, '127.0.0.1');
    client.on('error', () => undefined);
    client.write('GET / HTTP/1.1\r\nHost: node\r\n\r\n');
    const [, response] = (await once(asked, 'request')) as [unknown, ServerResponse];
    return { client, response, answered: route({ raw: response } as FastifyReply) };
  };
  return { clock, log, hub, holdLeader, follow, controller, config, put, ask };
}

describe('a client of server-sent events', () => {
  it('that stops reading loses its stream, and the node does not write to it any more', async () => {
    const { clock, hub, controller, put, ask } = world();
    const { client, response, answered } = await ask((to) =>
      controller.watch(ANONYMOUS, { prefix: 'a' }, undefined, to),
    );
    await answered;
    client.pause();
    for (let count = 0; count < UNREAD_VALUES; count += 1) put('a');
    await clock.settle();
    put('a');
    await clock.advance(MAX_BEHIND_MS + LONG_AFTER_MS);
    expect(hub.size).toBe(0);
    // An `error` event of the response, which has no listener but the node's own, would fail this run.
    await eventually(() => expect(response.destroyed).toBe(true));
  });

  it('that leaves while a leader is asked leaves no watch behind', async () => {
    const { hub, holdLeader, controller, ask } = world();
    const answerOfLeader = holdLeader();
    const { client, response, answered } = await ask((to) =>
      controller.watch(ANONYMOUS, { prefix: 'a' }, undefined, to),
    );
    client.destroy();
    await once(response, 'close');
    answerOfLeader();
    await answered;
    expect(hub.size).toBe(0);
  });

  it('that leaves while its configuration is to be sent anew leaves no watch behind', async () => {
    const { clock, log, hub, holdLeader, config, put, ask } = world();
    put('config/payments/limit');
    log.apply([{ type: 'compact', revision: log.machine.revision }]);
    const answerOfLeader = holdLeader();
    const query = { fromRevision: '1' };
    const { client, response, answered } = await ask((to) =>
      config.watch({ principal: ANONYMOUS } as ApiRequests, 'payments', query, undefined, to),
    );
    await answered;
    await clock.settle();
    client.destroy();
    await once(response, 'close');
    answerOfLeader();
    await clock.settle();
    expect(hub.size).toBe(0);
  });

  it('is told when its node knows no leader any more, and not when another one leads soon', async () => {
    const { clock, hub, follow, controller, ask } = world();
    const { client, answered } = await ask((to) => controller.watch(ANONYMOUS, { prefix: 'a' }, undefined, to));
    let told = '';
    client.on('data', (text) => (told += String(text)));
    await answered;
    follow(null);
    await clock.advance(ELECTION_MS);
    follow(nodeId('n2'));
    await clock.advance(SIGN_OF_LIFE_MS);
    await eventually(() => expect(told).toContain(': alive'));
    expect(told).not.toContain('ended');
    follow(null);
    await clock.advance(SIGN_OF_LIFE_MS);
    await eventually(() => expect(told).toMatch(/event: ended\ndata: {"code":"UNAVAILABLE",.*"retry":"safe"/));
    await clock.advance(LONG_AFTER_MS);
    await eventually(() => expect(hub.size).toBe(0));
  });

  it('that comes to a node without a leader is sent away again', async () => {
    const { clock, follow, controller, put, ask } = world();
    put('a');
    follow(null);
    const query = { fromRevision: '1' };
    const { client, answered } = await ask((to) => controller.watch(ANONYMOUS, query, undefined, to));
    let told = '';
    client.on('data', (text) => (told += String(text)));
    await answered;
    await clock.advance(SIGN_OF_LIFE_MS);
    await eventually(() => expect(told).toContain('UNAVAILABLE'));
  });
});
