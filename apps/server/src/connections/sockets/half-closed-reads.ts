import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { keepWritableAfterEnd } from './node-internals.js';

/** A client that has gone looks the same, so its watch or long poll must not go on. */
const GRACE_MS = 1_000;

type LastResponses = { read?: ServerResponse; write?: ServerResponse | null };
const lastResponses = new WeakMap<Socket, LastResponses>();

/**
 * Node drops the responses of a client that has ended its side, as `nc -N` does. A read gets a moment to finish, because it may have to wait for
 * the store. A write gets none: a lock must not be granted to a client that has gone.
 */
export function finishReadsAfterEnd({ socket, method }: IncomingMessage, response: ServerResponse): void {
  const last = lastResponses.get(socket) ?? follow(socket);
  // A finished write would keep its request in memory for as long as the connection goes on reading.
  if (last.write?.writableEnded === true) last.write = null;
  if (method === 'GET' || method === 'HEAD') last.read = response;
  else last.write = response;
}

function follow(socket: Socket): LastResponses {
  const last: LastResponses = {};
  lastResponses.set(socket, last);
  keepWritableAfterEnd(socket, () => {
    if (last.read?.headersSent !== false || last.write?.writableEnded === false) return false;
    // Not cancelled on close: it does nothing then, and Node would warn of an eleventh listener on a TLS socket.
    setTimeout(() => socket.end(), GRACE_MS).unref();
    return true;
  });
  return last;
}
