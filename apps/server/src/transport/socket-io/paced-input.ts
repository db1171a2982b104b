import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Server, Socket } from 'socket.io';
import { eventLoopScheduler, type Steps } from '@latchkey/scheduler';
import { divertInput } from '../../connections/sockets/engine-io-internals.js';
import { Inbox } from '../../connections/uploads/inbox.js';
import { MIN_SCANNED_CHARACTERS } from '../../json/json-outline.js';
import { MAX_BODY_BYTES } from '../../connections/uploads/request-body.js';
import { BodyUpload } from '../../connections/uploads/body-upload.js';
import type { UploadPool } from '../../connections/uploads/upload-pool.js';
import { LargePacket } from './checking-decoder.js';
import { queryOf } from './engine-gate.js';

/** The time that Nest takes for an event, after this turn's callbacks. */
const EVENT_COST_MS = 0.15;
const CHARACTERS_PER_MS = 16 * 1024;
/**
 * The most packets in one polling request, whose body Engine.IO splits in one go. It is twice what a connection may
 * have pending.
 */
export const MAX_POLLED_PACKETS = 32_768;
const PACKET_SEPARATOR = '\x1e';

/** Puts an `Inbox` between Engine.IO and Socket.IO, whose decoder has to finish each packet in the turn in which it arrives. */
export function paceInput({ engine }: Server, poolOf: (connection: Socket['conn']) => UploadPool): void {
  const inboxes = new Map<string | null, Inbox<string | Buffer>>();
  // Socket.IO's own listener came first, and has subscribed by now.
  engine.on('connection', (connection: Socket['conn']) => {
    const { sid } = connection.transport;
    inboxes.set(sid, takeOver(connection));
    connection.once('close', () => inboxes.delete(sid));
  });
  engine.use((request: IncomingMessage, response: ServerResponse, next: () => void) => {
    const inbox = request.method === 'POST' ? inboxes.get(queryOf(request).get('sid')) : undefined;
    if (inbox === undefined) return next();
    const read = (): void => {
      const upload = new BodyUpload(request, poolOf(inbox.connection), MAX_BODY_BYTES);
      upload.follow(() => request.destroy());
      response.once('close', () => Inbox.whenEmpty(inbox.connection, () => upload.release()));
      limitPackets(request);
      next();
    };
    // The body flows from the next tick on, and Engine.IO subscribes some microtasks after `next`. Only within a microtask does that come first.
    inbox.whenRoom(() => queueMicrotask(read));
  });
}

function takeOver(connection: Socket['conn']): Inbox<string | Buffer> {
  const passOn = divertInput(connection, (packet) => inbox.push(packet ?? ''));
  const decode = (packet: unknown, costMs: number): void => {
    eventLoopScheduler.charge(costMs);
    if (connection.readyState !== 'closed') passOn(packet);
  };
  function* decodeLarge(encoded: string): Steps {
    decode(yield* LargePacket.parse(encoded), encoded.length / CHARACTERS_PER_MS);
  }
  const inbox = new Inbox<string | Buffer>(connection, (packet) => {
    if (typeof packet === 'string' && packet.length >= MIN_SCANNED_CHARACTERS) return decodeLarge(packet);
    decode(packet, EVENT_COST_MS + packet.length / CHARACTERS_PER_MS);
    return undefined;
  });
  return inbox;
}

/** Cuts off a polling request with too many packets, which makes Engine.IO close its session. */
function limitPackets(request: IncomingMessage): void {
  let count = 1;
  request.on('data', (chunk: string | Buffer) => {
    for (let index = chunk.indexOf(PACKET_SEPARATOR); index >= 0; index = chunk.indexOf(PACKET_SEPARATOR, index + 1))
      count += 1;
    if (count > MAX_POLLED_PACKETS) request.destroy();
  });
}
