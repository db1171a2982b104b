import { isAscii } from 'node:buffer';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { promisify } from 'node:util';
import zlib from 'node:zlib';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { findInexactNumber, errorBody, SECRET_MASK, type ErrorBody } from '@latchkey/contracts';
import { WireError, wireError } from '@latchkey/node-service';
import { eventLoopScheduler, type Steps } from '@latchkey/scheduler';
import { decodeText } from '@latchkey/text';
import { encodeValues } from '../../json/encoded-value.js';
import { BodyUpload } from '../uploads/body-upload.js';
import { joinSmallParts } from '../uploads/join-small-parts.js';
import { SMALL_UPLOAD_BYTES } from '../uploads/upload-limit.js';
import type { UploadPool } from '../uploads/upload-pool.js';
import { MIN_SCANNED_CHARACTERS, outlineProblem } from '../../json/json-outline.js';

/**
 * The size limit of a body: the base64 of the largest values that one transaction can carry, plus the JSON around them.
 */
export const MAX_BODY_BYTES = 3 * 1024 * 1024;
export const BODY_TOO_LARGE: ErrorBody = errorBody(
  'TOO_LARGE',
  `body: must not be larger than ${MAX_BODY_BYTES} bytes`,
  { field: 'body' },
);

/**
 * The longest that a parsed body counts as an upload. It counts until its response, but one that waits for a lock must
 * not keep others out.
 */
const MAX_HANDLING_MS = 2_000;
const MAX_SHOWN_CHARACTERS = 64;
/** A rough cost of validating a small body and writing its value again. */
const CHARACTERS_PER_MS = 16 * 1024;
/** The parameter of a content type, outside any quoted text. */
const CHARSET = /^(?:[^"]|"[^"]*")*?;\s*charset\s*=\s*"?([^\s";]+)/i;
const ASCII_SUPERSET = /^(us-ascii|latin1|iso-8859-\d+|windows-125\d)$/;
/** `JSON.parse` quotes the text around an unexpected token, which may be a secret. */
const QUOTED_BODY = /^.*"(\.\.\.)? is not valid JSON$/s;

type Decompressor = (bytes: Buffer, options: { maxOutputLength: number }) => Promise<Buffer>;

const DECOMPRESSORS: ReadonlyMap<string, Decompressor> = new Map<string, Decompressor>([
  ['gzip', promisify(zlib.gunzip)],
  ['deflate', promisify(zlib.inflate)],
  ['br', promisify(zlib.brotliDecompress)],
  ['zstd', promisify(zlib.zstdDecompress)],
]);

const uploads = new WeakMap<IncomingMessage, BodyUpload>();

/** Makes `readBody` reserve room in the pool if the body turns out to be large. */
export function limitBody(request: IncomingMessage, pool: () => UploadPool): void {
  const { 'content-length': length, 'transfer-encoding': chunked, 'content-encoding': encoding } = request.headers;
  const mayBeLarge = Number(length) > SMALL_UPLOAD_BYTES || chunked !== undefined || encoding !== undefined;
  if (mayBeLarge) uploads.set(request, new BodyUpload(request, pool(), MAX_BODY_BYTES));
}

/** A Fastify hook that sets `request.body` to the JSON of the body, if there is one. */
export async function readBody(request: FastifyRequest, reply: FastifyReply): Promise<void> {
  const { headers } = request.raw;
  if (headers['content-length'] === undefined && headers['transfer-encoding'] === undefined) return;
  const upload = uploads.get(request.raw);
  try {
    request.body = await jsonOf(request.raw, upload);
  } catch (error) {
    throw error instanceof SyntaxError ? invalid(error.message.replace(QUOTED_BODY, 'is not valid JSON')) : error;
  } finally {
    if (upload?.isReserved === true) releaseWhenHandled(upload, reply.raw);
  }
}

function releaseWhenHandled(upload: BodyUpload, response: ServerResponse): void {
  if (response.destroyed) return upload.release();
  const timer = setTimeout(() => upload.release(), MAX_HANDLING_MS).unref();
  response.once('close', () => {
    clearTimeout(timer);
    upload.release();
  });
}

/** @throws WireError, SyntaxError */
async function jsonOf(request: IncomingMessage, upload: BodyUpload | undefined): Promise<unknown> {
  const { 'content-type': type = '', 'content-encoding': encoding = '' } = request.headers;
  const isAtHand = upload === undefined && request.complete && request.readable && request.readableLength > 0;
  const sent: Buffer = isAtHand ? request.read(request.readableLength) : await receive(request, upload);
  const bytes = /^(identity)?$/i.test(encoding) ? sent : await decompress(sent, encoding.toLowerCase(), upload);
  const text = decode(bytes, CHARSET.exec(type)?.[1]?.toLowerCase() ?? 'utf-8');
  if (text.length >= MIN_SCANNED_CHARACTERS) return eventLoopScheduler.run(largeBodySteps(text));
  await new Promise<void>((resolve) => eventLoopScheduler.admit(text.length / CHARACTERS_PER_MS, resolve));
  checkNumbers(text);
  return text === '' ? {} : JSON.parse(text);
}

/** Never settles if the client disconnects first. */
function receive(request: IncomingMessage, upload: BodyUpload | undefined): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let byteCount = 0;
    const keep = (chunk: Buffer): void => {
      byteCount += chunk.length;
      if (byteCount > MAX_BODY_BYTES) return refuse(BODY_TOO_LARGE);
      chunks.push(chunk);
      joinSmallParts(chunks);
    };
    const refuse = (error: ErrorBody): void => {
      // The rest is read and dropped, so that the client gets to read the error.
      request.off('data', keep);
      chunks.length = 0;
      reject(new WireError(error));
    };
    request.on('data', keep).on('end', () => resolve(joined(chunks.splice(0))));
    upload?.follow(refuse);
  });
}

const joined = (chunks: readonly Buffer[]): Buffer => (chunks.length === 1 ? chunks[0] : null) ?? Buffer.concat(chunks);

async function decompress(bytes: Buffer, encoding: string, upload: BodyUpload | undefined): Promise<Buffer> {
  const decompressor = DECOMPRESSORS.get(encoding);
  if (decompressor === undefined) throw invalid(`unsupported content encoding "${encoding}"`);
  if (upload?.isReserved === false) {
    const small = await decompressor(bytes, { maxOutputLength: SMALL_UPLOAD_BYTES }).catch(() => null);
    if (small !== null) return small;
    await upload.reserveWhole();
  }
  return decompressor(bytes, { maxOutputLength: MAX_BODY_BYTES }).catch((error: NodeJS.ErrnoException) => {
    throw error.code === 'ERR_BUFFER_TOO_LARGE' ? new WireError(BODY_TOO_LARGE) : invalid(error.message);
  });
}

function decode(bytes: Buffer, charset: string): string {
  // Some clients name Latin-1 by default.
  if (ASCII_SUPERSET.test(charset) && isAscii(bytes)) return decode(bytes, 'utf-8');
  if (!charset.startsWith('utf')) throw invalid(`unsupported charset "${charset.toUpperCase()}"`);
  try {
    return decodeText(bytes, charset);
  } catch {
    throw invalid('must be valid UTF-8, or UTF-16 if Content-Type names that charset');
  }
}

function* largeBodySteps(text: string): Steps<unknown> {
  const problem = outlineProblem(text, 1);
  if (problem !== null) throw new SyntaxError(problem);
  yield;
  checkNumbers(text);
  yield;
  const body: unknown = JSON.parse(text);
  yield;
  yield* encodeValues(body);
  // What the handler does with it cannot be timed.
  eventLoopScheduler.charge(text.length / CHARACTERS_PER_MS);
  return body;
}

/** Refuses a number that JavaScript would round, such as the id 1234567890123456789. @throws SyntaxError */
function checkNumbers(body: string): void {
  const inexact = findInexactNumber(body);
  if (inexact === null) return;
  const shown = body.includes('"secret"') ? SECRET_MASK : inexact.slice(0, MAX_SHOWN_CHARACTERS);
  throw new SyntaxError(`the number ${shown} cannot be stored exactly; send it as a string`);
}

const invalid = (problem: string): Error => wireError('INVALID_ARGUMENT', `body: ${problem}`, { field: 'body' });
