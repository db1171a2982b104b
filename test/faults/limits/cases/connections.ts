import { connect, type Socket } from 'node:net';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { CLIENT_SOCKET_PATH, PROTOCOL_VERSION } from '@latchkey/contracts';
import { times, type LimitCase } from '../limit-case.js';
import type { WireClient } from '../wire-client.js';
import { ONE_BYTE } from './write-data.js';

const SIZES = { tenfold: 100, limit: 9_900 };
/** Below the kernel's backlog, whose overflow only delays a connection. */
const OPENING_AT_ONCE = 500;
const FINAL_TEXT_FRAME = 0x81;
const MASKED = 0x80;
const secureContext = createSecureContext();

type Front = { readonly name: string; readonly path: string; readonly auth: object; readonly hasTls?: true };
const WIRE: Front = { name: 'wire', path: CLIENT_SOCKET_PATH, auth: { protocolVersion: PROTOCOL_VERSION } };
const SOCKET_IO: Front = { name: 'socket', path: '/socket.io', auth: {} };

const upgradeRequest = (path: string): string =>
  `GET ${path}/?EIO=4&transport=websocket HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
  `Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${Buffer.alloc(16).toString('base64')}\r\n\r\n`;

/** A mask of zeros leaves the text as it is. */
const textFrame = (text: string): Buffer =>
  Buffer.concat([Buffer.of(FINAL_TEXT_FRAME, MASKED | text.length, 0, 0, 0, 0), Buffer.from(text)]);

/** A raw socket, because a client library opens connections more slowly than a node accepts them. */
function open(url: string, { path, auth, hasTls }: Front): Promise<Socket> {
  const { hostname, port } = new URL(url);
  const address = { host: hostname, port: Number(port) };
  const socket: Socket =
    hasTls === true ? connectTls({ ...address, secureContext, rejectUnauthorized: false }) : connect(address);
  socket.setEncoding('latin1');
  socket.write(upgradeRequest(path));
  return new Promise((resolve, reject) => {
    socket.on('error', reject).on('close', () => reject(new Error('closed before the handshake')));
    socket.on('data', (received: string) => {
      if (received.includes('40{"sid"')) resolve(socket);
      else if (received.includes('0{"sid"')) socket.write(textFrame(`40${JSON.stringify(auth)}`));
      else if (received === '\x81\x012') socket.write(textFrame('3'));
    });
  });
}

async function openMany(url: string, front: Front, count: number): Promise<Socket[]> {
  const sockets: Socket[] = [];
  let startedCount = 0;
  const openRest = async (): Promise<void> => {
    while (startedCount++ < count) sockets.push(await open(url, front));
  };
  await Promise.all(times(OPENING_AT_ONCE, openRest));
  return sockets;
}

const stormCase = (front: Front): LimitCase => ({
  name: `${front.name}-connections`,
  drives: [],
  hasTls: front.hasTls === true,
  unit: 'connections that open together and close at once',
  sizes: SIZES,
  prepare:
    ({ caller }, size) =>
    async () => {
      for (const socket of await openMany(caller.url, front, size)) socket.destroy();
      await caller.http('PUT /v1/kv/{after}', { value: '1' });
    },
});

export const CONNECTION_CASES: readonly LimitCase[] = [
  stormCase(WIRE),
  stormCase(SOCKET_IO),
  stormCase({ ...WIRE, name: 'tls', hasTls: true }),
  {
    name: 'simultaneous-requests',
    drives: ['put'],
    unit: 'connections that each send a small put',
    sizes: SIZES,
    prepare: async ({ caller }, size) => {
      const wires: WireClient[] = [];
      while (wires.length < size) wires.push(...(await Promise.all(times(SIZES.tenfold, () => caller.wire()))));
      return () => Promise.all(wires.map((wire) => wire.ask({ op: 'put', key: 'k', value: ONE_BYTE })));
    },
  },
  {
    name: 'leader-announcement',
    drives: ['POST /v1/leadership/transfer'],
    unit: 'connections that hear of a new leader',
    sizes: SIZES,
    prepare: async ({ caller, cluster }, size) => {
      const sockets = await openMany(caller.url, WIRE, size);
      const to = cluster.ids.find((id) => cluster.url(id) !== caller.url) ?? '';
      const told = (socket: Socket): Promise<void> =>
        new Promise((resolve, reject) => {
          socket.on('data', (received: string) => received.includes(to) && resolve()).on('close', reject);
        });
      return () => Promise.all([...sockets.map(told), caller.http('POST /v1/leadership/transfer', { to })]);
    },
  },
];
