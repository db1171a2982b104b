import { once } from 'node:events';
import { brotliCompressSync, constants, deflateSync, gzipSync } from 'node:zlib';
import { MAX_FRAME_BYTES, PROTOCOL_VERSION } from '@latchkey/contracts';
import { expect } from 'vitest';
import { settled } from './fronts.js';
import { KIB, MIB, type Scenario } from './limit-case.js';
import { nested, times } from './probes.js';
import { exchange, head, refusal } from './raw-http.js';
import { TRANSPORTS, type Target } from './target.js';

const CLOSE = 'Connection: close';
const PUT = 'PUT /v1/kv/x';
const SUCCESS = /^HTTP\/1.1 200 /;
/** More than the kernel buffers of a connection. */
const FLOOD = Buffer.alloc(12 * MIB, 'x');
const bodyOf = (size: number): string => '{"value":"1"}'.padEnd(size);
const sized = (body: string | Buffer, ...headers: string[]) =>
  [head(PUT, CLOSE, `Content-Length: ${body.length}`, ...headers), body] as const;
const chunked = (body: string | Buffer) =>
  [`${head(PUT, CLOSE, 'Transfer-Encoding: chunked')}${body.length.toString(16)}\r\n`, body, '\r\n0\r\n\r\n'] as const;
const COMPRESSORS = {
  gzip: gzipSync,
  deflate: deflateSync,
  br: (body: string) => brotliCompressSync(body, { params: { [constants.BROTLI_PARAM_QUALITY]: 1 } }),
};

async function unchanged(target: Target, work: () => Promise<void>): Promise<void> {
  const before = await target.fingerprint();
  await work();
  expect(await target.fingerprint()).toEqual(before);
}

async function headers(target: Target): Promise<void> {
  const tooLarge = refusal(431, 'TOO_LARGE', 16 * KIB);
  // The parser counts the path, names and values, without what separates them.
  const padded = (line: string, size: number, ...others: string[]) =>
    head(line, ...others, `X-Padding: ${'x'.repeat(size - head(line, ...others, 'X-Padding: ').length)}`);
  expect(await exchange(target, padded('GET /v1/status', 16 * KIB, CLOSE))).toMatch(SUCCESS);
  const upgrade = ['Connection: Upgrade', 'Upgrade: websocket'];
  const requests = [
    [padded('GET /v1/status', 16 * KIB + 64)],
    [padded('GET /v1/watch', 17 * KIB, 'Accept: text/event-stream')],
    [padded('GET /socket.io/?EIO=4&transport=polling', 17 * KIB)],
    [padded('GET /socket.io/?EIO=4&transport=websocket', 17 * KIB, ...upgrade)],
    [head(`GET /v1/kv/${'x'.repeat(16 * KIB)}`)],
    ['GET /', FLOOD],
    [padded(PUT, 17 * KIB, `Content-Length: ${FLOOD.length}`), FLOOD],
  ];
  for (const parts of requests) expect.soft(await exchange(target, ...parts)).toMatch(tooLarge);
}

async function bodies(target: Target): Promise<void> {
  const forms = (body: string) => [
    sized(body),
    chunked(body),
    ...Object.entries(COMPRESSORS).map(([name, compress]) => sized(compress(body), `Content-Encoding: ${name}`)),
  ];
  for (const parts of forms(bodyOf(3 * MIB))) expect.soft(await exchange(target, ...parts)).toMatch(SUCCESS);
  await unchanged(target, async () => {
    const anonymous = [`${PUT} HTTP/1.1\r\nHost: node\r\nContent-Length: ${FLOOD.length}\r\n\r\n`, FLOOD];
    const trailed = sized(
      Buffer.concat([gzipSync(bodyOf(4 * MIB)), FLOOD.subarray(0, 2 * MIB)]),
      'Content-Encoding: gzip',
    );
    for (const parts of [...forms(bodyOf(3 * MIB + 1)), sized(FLOOD), chunked(FLOOD), anonymous, trailed])
      expect.soft(await exchange(target, ...parts), String(parts[0])).toMatch(refusal(413, 'TOO_LARGE', 3 * MIB));
    const modes = [{}, { connection: 'close' }, { expect: '100-continue' }];
    for (const mode of modes)
      expect.soft(await target.http(PUT, FLOOD, mode)).toMatchObject({ status: 413, body: { code: 'TOO_LARGE' } });
  });
}

async function expectations(target: Target): Promise<void> {
  const replyTo = async (size: number): Promise<string> => {
    const socket = await target.raw();
    socket.write(head(PUT, `Content-Length: ${size}`, 'Expect: 100-continue'));
    const [reply] = await once(socket, 'data');
    socket.destroy();
    return String(reply);
  };
  expect(await replyTo(3 * MIB)).toMatch(/^HTTP\/1.1 100 /);
  expect(await replyTo(3 * MIB + 1)).toMatch(refusal(413, 'TOO_LARGE', 3 * MIB));
}

async function messages(target: Target): Promise<void> {
  for (const transport of TRANSPORTS) {
    const socket = await target.socketIo(transport);
    // Engine.IO adds one character, the type of its packet.
    const send = (size: number) =>
      socket.io.engine.write('20["config:set",{"namespace":"app","key":"x","value":1}]'.padEnd(size - 1));
    const acknowledged = new Promise((resolve) => socket.io.engine.once('data', resolve));
    send(3 * MIB);
    expect(await acknowledged).toContain('"ok":true');
    await unchanged(target, async () => {
      send(3 * MIB + 1);
      await new Promise((resolve) => socket.once('disconnect', resolve));
    });
  }
}

async function frames(target: Target): Promise<void> {
  const put = (value: unknown) => ({ op: 'put', key: 'x', value });
  const frameOf = (...requests: object[]) => [0, null, requests.map((request, index) => [1 + index, request])];
  const client = await target.wire();
  expect(await client.ask(times(1_024, () => ({ op: 'status' })))).not.toContainEqual({ ok: false });
  // These two are read, and then refused for their values.
  for (const value of [Buffer.alloc(MAX_FRAME_BYTES - 64), nested(124)])
    expect(await client.ask([put(value)])).toMatchObject([{ error: { details: { field: 'value' } } }]);
  const refused = [
    [frameOf(put(Buffer.alloc(MAX_FRAME_BYTES))), []],
    [frameOf(...times(1_025, () => put(Buffer.from('1')))), [/1024/]],
    [frameOf(put(nested(126))), [/128/]],
  ] as const;
  await unchanged(target, async () => {
    for (const [frame, complaints] of refused) {
      const other = await target.wire();
      other.sendFrame(frame);
      await other.disconnected();
      expect(other.complaints.map(({ message }) => message)).toEqual(
        complaints.map((text) => expect.stringMatching(text)),
      );
    }
  });
}

async function clientNames(target: Target): Promise<void> {
  const answers = (clientName: string) =>
    Promise.all([
      settled(() => target.wire({ protocolVersion: PROTOCOL_VERSION, clientName })),
      settled(() => target.sdk({ clientName })),
    ]);
  const refused = { code: 'INVALID_ARGUMENT', message: expect.stringContaining('128') };
  expect(await answers('x'.repeat(128))).toEqual([{ code: 'ok' }, { code: 'ok' }]);
  expect(await answers('x'.repeat(129))).toMatchObject([refused, refused]);
}

async function sdkRequests(target: Target): Promise<void> {
  const { kv } = await target.sdk();
  await expect(kv.put('x', Buffer.alloc(2 * MIB))).rejects.toMatchObject({
    code: 'TOO_LARGE',
    message: expect.stringContaining(String(2 * MIB)),
  });
}

async function idleTime(target: Target): Promise<void> {
  expect((await target.open('GET /v1/status')).resume().headers['keep-alive']).toBe('timeout=65');
}

export const TRANSPORT_CASES: readonly Scenario[] = [
  ['HTTP: Request line', headers],
  ['HTTP: Request body', bodies],
  ['HTTP: Request body', expectations],
  ['HTTP: Idle time', idleTime],
  ['Socket.IO: One message', messages],
  ['Client wire: Frame', frames],
  ['Client wire: Client name', clientNames],
  ['SDK: One request', sdkRequests],
];
