import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { request, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import { text } from 'node:stream/consumers';
import { brotliCompressSync, deflateSync, gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startMemoryNode, type MemoryNode } from '../../test-support/memory-node.js';
import { MAX_BODY_BYTES } from '../../connections/uploads/request-body.js';

const BUNDLE = new URL('../../../../../dist/server/bundle/', import.meta.url);
const VALUE = '{"value":"é"}';

let node: MemoryNode;
beforeAll(async () => {
  node = await startMemoryNode();
  await send('PUT', '/v1/kv/a', VALUE);
});
afterAll(() => node.stop());

/** Unlike `fetch`, this leaves the path, the method and the body as they are. */
async function send(method: string, path: string, body?: string | Buffer, headers: OutgoingHttpHeaders = {}) {
  const length =
    body === undefined || 'transfer-encoding' in headers ? {} : { 'content-length': Buffer.byteLength(body) };
  const sent = request(node.url, { method, path, headers: { ...length, ...headers } }).end(body);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  return { status: response.statusCode, headers: response.headers, text: await text(response) };
}

it('ignores an offer to upgrade to HTTP/2, which the HTTP client of Java makes by default', async () => {
  const headers = { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c', 'http2-settings': 'AAMAAABk' };
  expect((await send('PUT', '/v1/config/java/a', VALUE, headers)).status).toBe(200);
  expect((await send('PUT', '/v1/config/java/b', VALUE, { ...headers, 'transfer-encoding': 'chunked' })).status).toBe(
    200,
  );
  const { entries } = JSON.parse((await send('GET', '/v1/config/java', undefined, headers)).text);
  expect(entries).toMatchObject([{ value: 'é' }, { value: 'é' }]);
});

describe('paths', () => {
  it.each([
    ['/V1/CONFIG/paths/Mixed/', 'Mixed'],
    ['/v1/config/paths/%77atch', 'watch'],
    ['/v1/config/paths/%2525', '%25'],
    ['/v1/config/%C4%B0/%C4%B0/x', 'İ/x'],
    ['/v1/config/paths/a;b=1#c', 'a;b=1'],
    [`/v1/config/paths/${'k'.repeat(101)}`, 'k'.repeat(101)],
  ])('%s names a key', async (path, key) => {
    expect((await send('PUT', path, VALUE)).status).toBe(200);
    expect(JSON.parse((await send('GET', path)).text)).toMatchObject({ key });
  });

  it.each([
    ['GET', '/v1/%6bv/a'],
    ['GET', '//v1/kv/a'],
    ['GET', '/v1/config//a'],
    ['GET', '/%ff'],
    ['OPTIONS', '*'],
    ['PATCH', '/v1/kv/a'],
  ])('%s %s is no route', async (method, path) => {
    const { status, text } = await send(method, path);
    expect([status, JSON.parse(text).code]).toEqual([404, 'NOT_FOUND']);
  });
});

describe('bodies', () => {
  it.each<[OutgoingHttpHeaders, string | Buffer]>([
    [{ 'content-type': 'no media type' }, VALUE],
    [{ 'content-type': 'a/b; x="; charset=latin1"' }, VALUE],
    [{ 'content-type': 'application/json; charset=utf8' }, VALUE],
    [{ 'content-type': 'text/plain; charset=ISO-8859-1' }, '{"value":"\\u00e9"}'],
    [{ 'content-type': 'application/json' }, `\uFEFF${VALUE}`],
    [{ 'content-type': 'a/b; charset="UTF-16"' }, Buffer.from(`\uFEFF${VALUE}`, 'utf16le').swap16()],
    [{ 'content-type': 'a/b; charset=UTF-16BE' }, Buffer.from(VALUE, 'utf16le').swap16()],
    [{ 'content-encoding': 'GZIP' }, gzipSync(VALUE)],
    [{ 'content-encoding': 'deflate' }, deflateSync(VALUE)],
    [{ 'content-encoding': 'br' }, brotliCompressSync(VALUE)],
  ])('are JSON with %j', async (headers, body) => {
    expect((await send('PUT', '/v1/kv/b', body, headers)).status).toBe(200);
    expect(JSON.parse((await send('GET', '/v1/kv/b')).text)).toMatchObject({ value: 'é' });
  });

  const tooLarge = VALUE.padEnd(MAX_BODY_BYTES);
  const wide = JSON.stringify(Object.fromEntries(Array.from({ length: 500 }, (_, index) => [`f${index}`, 1])));
  it.each<[string, number, string, OutgoingHttpHeaders, string | Buffer]>([
    ['GET', 400, 'body: ', {}, '{'],
    ['PUT', 400, 'f0: unknown field', {}, wide],
    ['PUT', 400, 'unsupported content encoding', { 'content-encoding': 'compress' }, VALUE],
    ['PUT', 400, 'unexpected end of file', { 'content-encoding': 'gzip' }, gzipSync(VALUE).subarray(0, 15)],
    ['PUT', 413, 'TOO_LARGE', { 'content-encoding': 'gzip' }, gzipSync(tooLarge)],
    ['PUT', 413, 'TOO_LARGE', { 'transfer-encoding': 'chunked' }, tooLarge],
  ])('of %s get %i, %s, and keep their connection', async (method, status, message, headers, body) => {
    expect(await send(method, '/v1/kv/a', body, headers)).toMatchObject({
      status,
      text: expect.stringContaining(message),
      headers: { connection: 'keep-alive', 'keep-alive': 'timeout=65' },
    });
  });

  it('keep the keys of a value that Fastify and Nest would refuse or delete', async () => {
    const value = '{"__proto__":{"a":1},"constructor":{"prototype":2}}';
    await send('PUT', '/v1/config/bodies/a', `{"value":${value}}`);
    expect((await send('GET', '/v1/config/bodies/a')).text).toContain(`"value":${value}`);
  });
});

describe('responses', () => {
  it.each(['/v1/kv/a', '/v1/kv'])('of %s have their ETag with 304 and 412, and no length with 304', async (path) => {
    const { etag } = (await send('HEAD', path)).headers;
    for (const method of ['GET', 'HEAD']) {
      const { status, headers } = await send(method, path, undefined, { 'if-none-match': etag });
      expect([status, headers.etag, headers['content-length']]).toEqual([304, etag, undefined]);
      expect(await send(method, path, undefined, { 'if-match': '"0"' })).toMatchObject({
        status: 412,
        headers: { etag },
      });
    }
  });
});

describe('the bundle of the server (built by `npm run build`)', () => {
  const read = (path: string) => readFileSync(new URL(path, BUNDLE), 'utf8');

  it('has Fastify and no Express', () => {
    expect(read('sbom.cdx.json').match(/(?<="pkg:npm\/)(express|fastify)(?=@)/g)).toEqual(['fastify']);
  });

  it('keeps the check of escapes in a name, which the bundler could take for dead code', () => {
    const chunks = readdirSync(new URL('chunks', BUNDLE)).filter((name) => name.endsWith('.js'));
    expect(chunks.some((name) => read(`chunks/${name}`).includes('must be percent-encoded UTF-8'))).toBe(true);
  });
});
