import { once } from 'node:events';
import type { Socket } from 'node:net';
import { gzipSync } from 'node:zlib';
import { CLIENT_SOCKET_PATH } from '@latchkey/contracts';
import { expect } from 'vitest';
import { KIB, MIB, type Scenario } from './limit-case.js';
import { times } from './probes.js';
import { head, refusal } from './raw-http.js';
import { TRANSPORTS, type Target } from './target.js';

const SMALL = 32 * KIB;
const PUT = 'PUT /v1/kv/upload';
const DECLARED = `Content-Length: ${3 * MIB}`;
const BEGINNING = Buffer.alloc(SMALL + KIB, ' ');
const anonymous = (text: string): string => text.replace(/Authorization.*\r\n/, '');

async function send(target: Target, ...parts: readonly (string | Buffer)[]): Promise<Socket> {
  const socket = await target.raw();
  for (const part of parts) socket.write(part);
  return socket;
}

const replyOn = (socket: Socket): Promise<string> =>
  new Promise((resolve) => socket.once('data', (chunk) => resolve(String(chunk))));

/** Writes a value of this size on every front at once. */
async function expectWritten(target: Target, size: number): Promise<void> {
  const value = 'x'.repeat(size);
  const [wire, ...sockets] = [await target.wire(), ...(await Promise.all(TRANSPORTS.map((t) => target.socketIo(t))))];
  const overHttp = [
    target.http(PUT, { value }),
    target.http(PUT, { value }, { 'transfer-encoding': 'chunked' }),
    target.http(PUT, gzipSync(JSON.stringify({ value })), { 'content-encoding': 'gzip' }),
  ];
  const overSockets = [
    wire.start({ op: 'put', key: 'upload', value: Buffer.from(value) }).answer,
    ...sockets.map((socket) => socket.emitWithAck('config:set', { namespace: 'upload', key: 'x', value })),
  ];
  expect(await Promise.all(overHttp)).toMatchObject(overHttp.map(() => ({ status: 200 })));
  expect(await Promise.all(overSockets)).toMatchObject(overSockets.map(() => ({ ok: true })));
}

async function slowSenders(target: Target): Promise<void> {
  const stalled = await Promise.all(times(11, () => send(target, head(PUT, DECLARED), BEGINNING)));
  const firstReply = Promise.race(stalled.map(replyOn));
  await Promise.all([expectWritten(target, SMALL - KIB), expectWritten(target, 400 * KIB)]);
  expect(await firstReply).toMatch(refusal(503, 'OVERLOADED', 32 * MIB));
  for (const socket of stalled) socket.destroy();
}

/** A WebSocket without a token, on which the header of a masked binary frame of 2 MiB was sent. */
async function openFrame(target: Target, query: string, isFinal: boolean = true): Promise<Socket> {
  const upgrade = ['Connection: Upgrade', 'Upgrade: websocket', 'Sec-WebSocket-Version: 13'];
  const socket = await send(
    target,
    anonymous(head(`GET ${query}`, ...upgrade, `Sec-WebSocket-Key: ${btoa('sixteen letters.')}`)),
  );
  expect(await replyOn(socket)).toMatch(/^HTTP\/1.1 101 /);
  socket.write(Buffer.of(isFinal ? 0x82 : 0x02, 0xff, 0, 0, 0, 0, 0, 0x20, 0, 0, 0, 0, 0, 0));
  return socket;
}

async function pollingSession(target: Target): Promise<string> {
  const session = await target.open('GET /socket.io/?EIO=4&transport=polling');
  return /"sid":"(.+?)"/.exec(String(await session.toArray()))?.[1] ?? '';
}

/** One upload keeps its room by sending steadily, 64 wait, and one is refused. */
async function fillProvisionalPool(target: Target): Promise<Socket[]> {
  const start = () => send(target, anonymous(head(PUT, DECLARED)), BEGINNING);
  const steady = await start();
  const timer = setInterval(() => steady.write(BEGINNING), 150);
  steady.once('close', () => clearInterval(timer));
  await target.fingerprint();
  const stalled = await Promise.all(times(65, start));
  expect(await Promise.race(stalled.map(replyOn))).toMatch(refusal(503, 'OVERLOADED', 4 * MIB));
  return [steady, ...stalled];
}

async function unauthenticatedSenders(target: Target): Promise<void> {
  const api = '/socket.io/?EIO=4&transport=';
  const bystander = await openFrame(target, `${api}websocket`);
  const others = await Promise.all([
    openFrame(target, `${api}websocket`),
    openFrame(target, `${api}websocket&sid=${await pollingSession(target)}`),
    openFrame(target, `${CLIENT_SOCKET_PATH.replace(/\/$/, '')}/?EIO=4&transport=websocket`, false),
    send(target, anonymous(head(`POST ${api}polling&sid=${await pollingSession(target)}`, DECLARED))),
  ]);
  const crowd = await fillProvisionalPool(target);
  const closings = others.map((socket) => new Promise((resolve) => socket.resume().once('close', resolve)));
  for (const socket of others) socket.write(BEGINNING);
  const compressed = gzipSync('{"value":"1"}'.padEnd(MIB));
  const inflating = await send(
    target,
    anonymous(head(PUT, `Content-Length: ${compressed.length}`, 'Content-Encoding: gzip')),
    compressed,
  );
  expect(String(await once(inflating, 'data'))).toMatch(refusal(503, 'OVERLOADED', 4 * MIB));
  await Promise.all(closings);
  // It is older, so the time limit for showing a token did not close the others.
  expect(bystander.destroyed).toBe(false);

  await expectWritten(target, 400 * KIB);
  for (const socket of [...crowd, bystander]) socket.destroy();
}

/** Idle uploads leave 2 MiB, and are refused only if another has to wait. Each front sends more than that in all. */
async function releases(target: Target): Promise<void> {
  const idle = await Promise.all(times(10, () => send(target, head(PUT, DECLARED), BEGINNING)));
  const padding = Buffer.alloc(600 * KIB, ' ');
  const wire = await target.wire();
  const sockets = await Promise.all(TRANSPORTS.map((transport) => target.socketIo(transport)));
  for (let round = 0; round < 4; round += 1) {
    expect(await target.http(PUT, Buffer.from(`{}${String(padding)}`))).toMatchObject({ status: 400 });
    expect(await wire.ask([{ op: 'put', key: 'x', value: padding }])).toMatchObject([{ error: { code: 'TOO_LARGE' } }]);
    for (const { io } of sockets) {
      io.engine.write(`20["watch:cancel",{"watchId":"w"}]${String(padding)}`);
      expect(await new Promise((resolve) => io.engine.once('data', resolve))).toContain('"ok":true');
    }
  }
  expect(idle.map(({ bytesRead }) => bytesRead)).toEqual(idle.map(() => 0));
  for (const socket of idle) socket.destroy();
}

export const UPLOAD_CASES: readonly Scenario[] = [
  ['Node: [Uploads', slowSenders],
  ['Node: [Uploads', unauthenticatedSenders],
  ['Node: [Uploads', releases],
];
