import { createHash, hash } from 'node:crypto';
import { HttpStatus } from '@nestjs/common';
import type { FastifyReply } from 'fastify';
import { eventLoopScheduler, type Steps } from '@latchkey/scheduler';
import { collect, isLight, jsonChunks } from '../../json/json-chunks.js';
import { takeOver } from './error.filter.js';
import { isRead } from '../../api/routes/route-parameters.js';
import { entityTagOf, isCurrent } from '../../api/routes/conditional-read.js';

const JSON_TYPE = 'application/json; charset=utf-8';

/** Sends a handler's result, a large one within the budget of each turn. Errors go to the exception filter. */
export function sendJson(reply: FastifyReply, body: object): void {
  if (!isLight(body)) return void sendLarge(reply, body).catch((error: unknown) => void reply.send(error));
  const text = JSON.stringify(body);
  send(reply, body, text, () => hash('sha256', text, 'base64url'));
}

async function sendLarge(reply: FastifyReply, body: object): Promise<void> {
  const digest = createHash('sha256');
  const bytes = await eventLoopScheduler.run(write(body, (chunk) => digest.update(chunk)));
  send(reply, body, bytes, () => digest.digest('base64url'));
}

function* write(body: object, onChunk: (chunk: Buffer) => void): Steps<Buffer> {
  const chunks = yield* collect(jsonChunks(body), (text) => {
    const chunk = Buffer.from(text);
    onChunk(chunk);
    return chunk;
  });
  return Buffer.concat(chunks);
}

/** @throws WireError */
function send(reply: FastifyReply, body: object, json: string | Buffer, hashOf: () => string): void {
  if (!isRead(reply.request) || !isCurrent(reply, entityTagOf(reply, body) ?? hashOf()))
    return void reply.type(JSON_TYPE).send(json);
  // Fastify would respond to HEAD with a length of 0, which a cache may take for that of its copy.
  takeOver(reply).writeHead(HttpStatus.NOT_MODIFIED).end();
}
